/*
 * The baseline of 'scripts/bench transfers': the least that a FUSE filesystem does to read and write another host's memory
 * over TCP. It has one file, 'file'. Each request of the kernel is one request and one answer on its thread's socket.
 *
 *   tcpfs ADDRESS MIB               keeps the file's bytes, in huge pages
 *   tcpfs ADDRESS MIB MOUNT-POINT   mounts it
 *
 * As in RegionFS, reads use the page cache, and a write returns when the other host has its bytes.
 */
#define _GNU_SOURCE
#define FUSE_USE_VERSION 32
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fuse_lowlevel.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { PORT = 7699, FILE_INODE = 2, MOST_BYTES = 1 << 20, VALID_SECONDS = 3600 };

struct call {
  uint64_t offset;
  uint32_t length, writes;
};

static struct sockaddr_in home = {.sin_family = AF_INET};
static uint64_t file_bytes;
static char *memory;

static int put(int link, const void *bytes, size_t length, int flags) {
  return send(link, bytes, length, flags | MSG_NOSIGNAL) == (ssize_t)length;
}

static int get(int link, void *bytes, size_t length) { return !length || recv(link, bytes, length, MSG_WAITALL) == (ssize_t)length; }

static int new_socket(void) {
  int link = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  setsockopt(link, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (setsockopt(link, IPPROTO_TCP, TCP_CONGESTION, "cubic", 5)) setsockopt(link, IPPROTO_TCP, TCP_CONGESTION, "reno", 4);
  return link;
}

static void *answer_calls(void *argument) {
  int link = (int)(intptr_t)argument;
  struct call call;
  while (get(link, &call, sizeof call) && call.offset <= file_bytes && call.length <= file_bytes - call.offset) {
    char *at = memory + call.offset;
    if (!(call.writes ? get(link, at, call.length) && put(link, "", 1, 0) : put(link, at, call.length, 0))) break;
  }
  close(link);
  return NULL;
}

static _Noreturn void serve(void) {
  memory = mmap(NULL, file_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) err(1, "mmap");
  madvise(memory, file_bytes, MADV_HUGEPAGE);
  int listener = new_socket();
  if (bind(listener, (struct sockaddr *)&home, sizeof home) || listen(listener, 16)) err(1, "listen");
  for (;;) {
    pthread_t thread;
    int link = accept(listener, NULL, NULL);
    if (link < 0 || pthread_create(&thread, NULL, answer_calls, (void *)(intptr_t)link)) err(1, "accept");
  }
}

static int own_link(void) {
  static _Thread_local int link = -1;
  if (link < 0 && connect(link = new_socket(), (struct sockaddr *)&home, sizeof home)) err(1, "connect");
  return link;
}

static struct stat attributes(fuse_ino_t inode) {
  return (struct stat){.st_ino = inode, .st_mode = inode == FILE_INODE ? S_IFREG | 0644 : S_IFDIR | 0755, .st_nlink = 1, .st_size = file_bytes};
}

static void lookup(fuse_req_t request, fuse_ino_t parent, const char *name) {
  struct fuse_entry_param entry = {
      .ino = strcmp(name, "file") ? 0 : FILE_INODE, .attr = attributes(FILE_INODE), .attr_timeout = VALID_SECONDS};
  fuse_reply_entry(request, &entry);
}

static void getattr(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *info) {
  struct stat stat = attributes(inode);
  fuse_reply_attr(request, &stat, VALID_SECONDS);
}

static void open_file(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *info) {
  info->direct_io = (info->flags & (O_ACCMODE | O_DIRECT)) != 0;
  fuse_reply_open(request, info);
}

static void read_file(fuse_req_t request, fuse_ino_t inode, size_t length, off_t offset, struct fuse_file_info *info) {
  static _Thread_local _Alignas(4096) char bytes[MOST_BYTES];
  uint64_t from = (uint64_t)offset < file_bytes ? (uint64_t)offset : file_bytes;
  struct call call = {from, length < file_bytes - from ? length : file_bytes - from, 0};
  if (length <= MOST_BYTES && put(own_link(), &call, sizeof call, 0) && get(own_link(), bytes, call.length)) {
    fuse_reply_buf(request, bytes, call.length);
  } else {
    fuse_reply_err(request, EIO);
  }
}

static void write_file(fuse_req_t request, fuse_ino_t inode, const char *bytes, size_t length, off_t offset, struct fuse_file_info *info) {
  struct call call = {offset, length, 1};
  char done;
  if (put(own_link(), &call, sizeof call, MSG_MORE) && put(own_link(), bytes, length, 0) && get(own_link(), &done, 1)) {
    fuse_reply_write(request, length);
  } else {
    fuse_reply_err(request, EIO);
  }
}

int main(int argc, char **argv) {
  if (argc < 3 || inet_pton(AF_INET, argv[1], &home.sin_addr) != 1) errx(2, "usage: tcpfs ADDRESS MIB [MOUNT-POINT]");
  home.sin_port = htons(PORT);
  file_bytes = strtoull(argv[2], NULL, 10) << 20;
  if (argc == 3) serve();
  const struct fuse_lowlevel_ops operations = {
      .lookup = lookup, .getattr = getattr, .open = open_file, .read = read_file, .write = write_file};
  struct fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  struct fuse_session *session = fuse_session_new(&arguments, &operations, sizeof operations, NULL);
  if (!session || fuse_set_signal_handlers(session) || fuse_session_mount(session, argv[3])) return 1;
  struct fuse_loop_config config = {.max_idle_threads = 10};
  int result = fuse_session_loop_mt(session, &config);
  fuse_session_unmount(session);
  return result < 0;
}
