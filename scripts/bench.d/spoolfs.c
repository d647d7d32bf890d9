/*
 * The baseline for checkpoints in 'scripts/bench uses': the least that a FUSE filesystem does to store a new file in a tmpfs.
 * It has one file, 'weights', which can only be written. As in RegionFS, writes pass by the page cache.
 *
 *   spoolfs BACKING-FILE MOUNT-POINT
 */
#define _GNU_SOURCE
#define FUSE_USE_VERSION 32
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <string.h>
#include <unistd.h>

enum { FILE_INODE = 2, VALID_SECONDS = 3600 };

static int backing;

static struct stat attributes(fuse_ino_t inode) {
  if (inode == FUSE_ROOT_ID) return (struct stat){.st_ino = inode, .st_mode = S_IFDIR | 0755, .st_nlink = 2};
  return (struct stat){.st_ino = inode, .st_mode = S_IFREG | 0644, .st_nlink = 1, .st_size = lseek(backing, 0, SEEK_END)};
}

static void lookup(fuse_req_t request, fuse_ino_t parent, const char *name) {
  (void)parent;
  struct fuse_entry_param entry = {.attr = attributes(FILE_INODE), .attr_timeout = VALID_SECONDS, .entry_timeout = VALID_SECONDS};
  entry.ino = strcmp(name, "weights") ? 0 : FILE_INODE;
  fuse_reply_entry(request, &entry);
}

static void get_attributes(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *info) {
  (void)info;
  struct stat found = attributes(inode);
  fuse_reply_attr(request, &found, VALID_SECONDS);
}

static void open_file(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *info) {
  (void)inode;
  info->direct_io = 1;
  fuse_reply_open(request, info);
}

static void write_file(fuse_req_t request, fuse_ino_t inode, const char *bytes, size_t size, off_t offset,
                       struct fuse_file_info *info) {
  (void)inode, (void)info;
  ssize_t written = pwrite(backing, bytes, size, offset);
  if (written < 0) fuse_reply_err(request, errno);
  else fuse_reply_write(request, (size_t)written);
}

int main(int argc, char **argv) {
  static const struct fuse_lowlevel_ops operations = {
      .lookup = lookup, .getattr = get_attributes, .open = open_file, .write = write_file};
  if (argc != 3) errx(2, "usage: spoolfs BACKING-FILE MOUNT-POINT");
  if ((backing = open(argv[1], O_WRONLY | O_CREAT, 0600)) < 0) err(1, "%s", argv[1]);
  struct fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  struct fuse_session *session = fuse_session_new(&arguments, &operations, sizeof operations, NULL);
  if (!session || fuse_session_mount(session, argv[2])) return 1;
  return fuse_session_loop(session) ? 1 : 0;
}
