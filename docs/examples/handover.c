// Hands buffers from one host to another: handover producer|consumer FILE ROUNDS
#include <err.h>
#include <fcntl.h>
#include <regionfs.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static struct layout { unsigned char buffer[1 << 20]; uint64_t filled, emptied; } *shared;
static int fd;

// Whoever sees the new count also sees all earlier stores into the buffer.
static void count(size_t word) {
  if (regionfs_add(fd, word, 1, NULL) < 0) errx(1, "add: %s", regionfs_strerror(fd, errno));
}

static void await(size_t word, int least) {
  if (regionfs_wait_at_least(fd, word, least, regionfs_deadline(60), NULL) < 0) errx(1, "wait: %s", regionfs_strerror(fd, errno));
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
      count(offsetof(struct layout, filled));
      await(offsetof(struct layout, emptied), round);
    } else {
      await(offsetof(struct layout, filled), round);
      for (size_t i = 0; i < sizeof shared->buffer; i++)
        if (shared->buffer[i] != round % 256) errx(1, "round %d: byte %zu is old", round, i);
      count(offsetof(struct layout, emptied));
    }
  }
}
