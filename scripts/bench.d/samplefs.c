/*
 * The baseline of 'scripts/bench samples': the least that a FUSE filesystem does for the small files of a data set. One
 * thread serves the kernel. Names and attributes do not expire, pages stay, and a close sends no FLUSH.
 *
 *   samplefs ADDRESS FILES BYTES               keeps the files' bytes
 *   samplefs ADDRESS FILES BYTES MOUNT-POINT   mounts them twice, named by their numbers
 *
 * All files in 'far', and every second one in 'half', come from the other host: over TCP, at their first open.
 */
#define _GNU_SOURCE
#define FUSE_USE_VERSION 32
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fuse_lowlevel.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PORT = 7698, HALF = 2, FAR = 3, FIRST_FILE = 4, VALID_SECONDS = 3600 };

static struct sockaddr_in keeper = {.sin_family = AF_INET};
static uint64_t files, file_bytes;
static char *memory, *was_read;
static int keeper_link;

static int put(int link, const void *bytes, size_t length) { return send(link, bytes, length, MSG_NOSIGNAL) == (ssize_t)length; }

static int get(int link, void *bytes, size_t length) { return recv(link, bytes, length, MSG_WAITALL) == (ssize_t)length; }

static int new_socket(void) {
  int link = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  setsockopt(link, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  setsockopt(link, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (setsockopt(link, IPPROTO_TCP, TCP_CONGESTION, "cubic", 5)) setsockopt(link, IPPROTO_TCP, TCP_CONGESTION, "reno", 4);
  return link;
}

static _Noreturn void serve(void) {
  int listener = new_socket();
  if (bind(listener, (struct sockaddr *)&keeper, sizeof keeper) || listen(listener, 1)) err(1, "listen");
  for (;;) {
    uint64_t file;
    int link = accept(listener, NULL, NULL);
    if (link < 0) err(1, "accept");
    while (get(link, &file, sizeof file) && file < files && put(link, memory + file * file_bytes, file_bytes)) continue;
    close(link);
  }
}

static struct stat attributes(fuse_ino_t inode) {
  mode_t mode = inode < FIRST_FILE ? S_IFDIR | 0755 : S_IFREG | 0644;
  return (struct stat){.st_ino = inode, .st_mode = mode, .st_nlink = 1, .st_size = file_bytes};
}

static void lookup(fuse_req_t request, fuse_ino_t parent, const char *name) {
  uint64_t file = strtoull(name, NULL, 10);
  fuse_ino_t inode = file < files ? FIRST_FILE + file + (parent == FAR ? files : 0) : 0;
  if (parent == FUSE_ROOT_ID) inode = !strcmp(name, "half") ? HALF : !strcmp(name, "far") ? FAR : 0;
  struct fuse_entry_param entry = {
      .ino = inode, .attr = attributes(inode), .attr_timeout = VALID_SECONDS, .entry_timeout = VALID_SECONDS};
  fuse_reply_entry(request, &entry);
}

static void getattr(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *info) {
  struct stat stat = attributes(inode);
  fuse_reply_attr(request, &stat, VALID_SECONDS);
}

/* Returns memory that the caller frees, or NULL. */
static char *fetch(uint64_t file) {
  char *bytes = malloc(file_bytes);
  if (bytes && put(keeper_link, &file, sizeof file) && get(keeper_link, bytes, file_bytes)) return bytes;
  free(bytes);
  return NULL;
}

static int is_remote(uint64_t index) { return index >= files || index % 2; }

/* The handle is the address of the fetched bytes, or 0. */
static void open_file(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *info) {
  uint64_t index = inode - FIRST_FILE;
  info->fh = is_remote(index) && !was_read[index] ? (uintptr_t)fetch(index % files) : 0;
  info->keep_cache = info->noflush = 1;
  fuse_reply_open(request, info);
}

static void read_file(fuse_req_t request, fuse_ino_t inode, size_t length, off_t offset, struct fuse_file_info *info) {
  uint64_t index = inode - FIRST_FILE, from = (uint64_t)offset < file_bytes ? (uint64_t)offset : file_bytes;
  char *again = is_remote(index) && !info->fh ? fetch(index % files) : NULL;
  const char *bytes = !is_remote(index) ? memory + index * file_bytes : info->fh ? (char *)(uintptr_t)info->fh : again;
  was_read[index] = 1;
  if (bytes) {
    fuse_reply_buf(request, bytes + from, length < file_bytes - from ? length : file_bytes - from);
  } else {
    fuse_reply_err(request, EIO);
  }
  free(again);
}

static void release(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *info) {
  free((char *)(uintptr_t)info->fh);
  fuse_reply_err(request, 0);
}

int main(int argc, char **argv) {
  if (argc < 4 || inet_pton(AF_INET, argv[1], &keeper.sin_addr) != 1) errx(2, "usage: samplefs ADDRESS FILES BYTES [MOUNT-POINT]");
  keeper.sin_port = htons(PORT);
  files = strtoull(argv[2], NULL, 10);
  file_bytes = strtoull(argv[3], NULL, 10);
  if (!(memory = malloc(files * file_bytes)) || !(was_read = calloc(2, files))) err(1, "malloc");
  memset(memory, 1, files * file_bytes);
  if (argc == 4) serve();
  for (int tries = 100; connect(keeper_link = new_socket(), (struct sockaddr *)&keeper, sizeof keeper); usleep(100000)) {
    if (!--tries) err(1, "connect");
    close(keeper_link);
  }
  const struct fuse_lowlevel_ops operations = {
      .lookup = lookup, .getattr = getattr, .open = open_file, .read = read_file, .release = release};
  struct fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  struct fuse_session *session = fuse_session_new(&arguments, &operations, sizeof operations, NULL);
  if (!session || fuse_set_signal_handlers(session) || fuse_session_mount(session, argv[4])) return 1;
  int result = fuse_session_loop(session);
  fuse_session_unmount(session);
  return result < 0;
}
