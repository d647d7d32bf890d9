// Hands buffers from one host to another: handover producer|consumer FILE ROUNDS
#include <err.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/xattr.h>
#include <unistd.h>

// A flag is one byte, because a word may arrive in parts.
static struct { unsigned char buffer[1 << 20]; volatile unsigned char filled, emptied; } *shared;
static int fd;

static void refresh(void) {
  if (fgetxattr(fd, "user.regionfs.refresh", NULL, 0) < 0) err(1, "refresh");
}

// Whoever acquires this value of the flag also sees all earlier stores.
static void release(volatile unsigned char *flag, unsigned char value) {
  if (msync(shared, sizeof *shared, MS_SYNC) < 0) err(1, "msync");
  *flag = value;
  if (msync(shared, sizeof *shared, MS_SYNC) < 0) err(1, "msync");
}

static void acquire(volatile unsigned char *flag, unsigned char value) {
  while (*flag != value) usleep(200), refresh();
  refresh(); // the flag's page may be newer than the others
}

int main(int argc, char **argv) {
  if (argc != 4) errx(2, "usage: handover producer|consumer FILE ROUNDS");
  fd = open(argv[2], O_RDWR | O_CREAT, 0666);
  if (fd < 0 || ftruncate(fd, sizeof *shared) < 0) err(1, "%s", argv[2]);
  shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (shared == MAP_FAILED) err(1, "mmap");
  for (int round = 1; round <= atoi(argv[3]); round++) {
    if (strcmp(argv[1], "producer") == 0) {
      memset(shared->buffer, round, sizeof shared->buffer);
      release(&shared->filled, round);
      acquire(&shared->emptied, round);
    } else {
      acquire(&shared->filled, round);
      for (size_t i = 0; i < sizeof shared->buffer; i++)
        if (shared->buffer[i] != round % 256) errx(1, "round %d: byte %zu is old", round, i);
      release(&shared->emptied, round);
    }
  }
}
