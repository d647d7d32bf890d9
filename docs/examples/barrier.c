// Ranks on several hosts fill a table in rounds, and each reads all of it: barrier RANK RANKS FILE ROUNDS
#include <err.h>
#include <fcntl.h>
#include <regionfs.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { CELLS = 1 << 16 };

static struct layout { int64_t table[CELLS]; uint64_t barrier; } *shared;
static int fd, ranks;

// Afterwards, this rank sees what all ranks have stored before.
static void meet(void) {
  if (regionfs_barrier_wait(fd, offsetof(struct layout, barrier), ranks, regionfs_deadline(60)) < 0)
    errx(1, "barrier: %s", regionfs_strerror(fd, errno));
}

int main(int argc, char **argv) {
  if (argc != 5) errx(2, "usage: barrier RANK RANKS FILE ROUNDS");
  int rank = atoi(argv[1]);
  ranks = atoi(argv[2]);
  if (rank < 0 || rank >= ranks) errx(2, "ranks count from 0 to RANKS - 1");
  fd = open(argv[3], O_RDWR | O_CREAT, 0666);
  if (fd < 0 || ftruncate(fd, sizeof *shared) < 0) err(1, "%s", argv[3]);
  shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (shared == MAP_FAILED) err(1, "mmap");
  for (int round = 1; round <= atoi(argv[4]); round++) {
    for (int cell = rank; cell < CELLS; cell += ranks) shared->table[cell] = round;
    meet();
    for (int cell = 0; cell < CELLS; cell++)
      if (shared->table[cell] != round) errx(1, "round %d: cell %d is old", round, cell);
    meet();
  }
}
