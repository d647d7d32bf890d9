/*
 * The origin of scripts/bench: a read-only filesystem that takes 5 ms for each request, as a server far away does. Many requests
 * may wait at once. The kernel keeps names and attributes for a second, and no bytes from one open to the next.
 *
 *   slowfs FILES BYTES MOUNT-POINT
 *
 * The directories 0 to 7 have FILES files each, named 0, 1 and so on, of BYTES bytes.
 */
#define FUSE_USE_VERSION 312
#include <errno.h>
#include <fuse_lowlevel.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DIRECTORIES = 8, FIRST_DIRECTORY = 2, FIRST_FILE = FIRST_DIRECTORY + DIRECTORIES, LATENCY_MICROS = 5000 };

static long files, bytes;
static char *content;

static long children(fuse_ino_t directory) { return directory == FUSE_ROOT_ID ? DIRECTORIES : files; }

static fuse_ino_t child(fuse_ino_t directory, long number) {
  return directory == FUSE_ROOT_ID ? FIRST_DIRECTORY + number : FIRST_FILE + (directory - FIRST_DIRECTORY) * files + number;
}

static struct stat attributes(fuse_ino_t inode) {
  struct stat out = {.st_ino = inode, .st_nlink = 1, .st_mode = S_IFDIR | 0755};
  if (inode >= FIRST_FILE) {
    out.st_mode = S_IFREG | 0644;
    out.st_size = bytes;
  }
  out.st_mtim.tv_sec = out.st_ctim.tv_sec = 1700000000;
  return out;
}

static void lookup(fuse_req_t request, fuse_ino_t parent, const char *name) {
  usleep(LATENCY_MICROS);
  char *end;
  long number = strtol(name, &end, 10);
  if (*end || number < 0 || number >= children(parent)) {
    fuse_reply_err(request, ENOENT);
    return;
  }
  fuse_ino_t inode = child(parent, number);
  struct fuse_entry_param entry = {.ino = inode, .attr = attributes(inode), .attr_timeout = 1, .entry_timeout = 1};
  fuse_reply_entry(request, &entry);
}

static void getattr(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  usleep(LATENCY_MICROS);
  struct stat found = attributes(inode);
  fuse_reply_attr(request, &found, 1);
}

static void open_file(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  usleep(LATENCY_MICROS);
  fuse_reply_open(request, file);
}

static void read_file(fuse_req_t request, fuse_ino_t inode, size_t size, off_t offset, struct fuse_file_info *file) {
  usleep(LATENCY_MICROS);
  size_t left = offset < bytes ? bytes - offset : 0;
  fuse_reply_buf(request, content + bytes - left, size < left ? size : left);
}

static void list(fuse_req_t request, fuse_ino_t directory, size_t size, off_t offset, struct fuse_file_info *file) {
  usleep(LATENCY_MICROS);
  char *buffer = malloc(size);
  size_t used = 0;
  for (long number = offset; buffer && number < children(directory); number++) {
    char name[24];
    snprintf(name, sizeof name, "%ld", number);
    struct stat found = attributes(child(directory, number));
    size_t length = fuse_add_direntry(request, buffer + used, size - used, name, &found, number + 1);
    if (length > size - used) break;
    used += length;
  }
  fuse_reply_buf(request, buffer, used);
  free(buffer);
}

int main(int count, char **arguments) {
  if (count != 4) {
    fputs("usage: slowfs FILES BYTES MOUNT-POINT\n", stderr);
    return 2;
  }
  files = atol(arguments[1]);
  bytes = atol(arguments[2]);
  if (!(content = malloc(bytes))) return 1;
  memset(content, 'x', bytes);
  static const struct fuse_lowlevel_ops operations = {
      .lookup = lookup, .getattr = getattr, .open = open_file, .read = read_file, .readdir = list};
  struct fuse_args options = FUSE_ARGS_INIT(2, ((char *[]){arguments[0], "-oro", NULL}));
  struct fuse_session *session = fuse_session_new(&options, &operations, sizeof operations, NULL);
  if (!session || fuse_set_signal_handlers(session) || fuse_session_mount(session, arguments[3])) return 1;
  struct fuse_loop_config *threads = fuse_loop_cfg_create();
  fuse_loop_cfg_set_max_threads(threads, 256);
  fuse_session_loop_mt(session, threads);
  fuse_session_unmount(session);
  return 0;
}
