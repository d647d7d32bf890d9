// Ranks on several hosts fill a table in rounds, and each reads all of it: barrier RANK RANKS FILE ROUNDS
#include <err.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { CELLS = 1 << 16, MOST_RANKS = 4096 };

// Each rank counts its barriers in one byte, because a word may arrive in parts.
static struct { long table[CELLS]; volatile unsigned char reached[MOST_RANKS]; } *shared;
static int fd, rank, ranks;

static void refresh(void) {
  if (fgetxattr(fd, "user.regionfs.refresh", NULL, 0) < 0) err(1, "refresh");
}

// Afterwards, this rank sees what all ranks have stored before.
static void barrier(void) {
  unsigned char last = shared->reached[rank];
  if (msync(shared, sizeof *shared, MS_SYNC) < 0) err(1, "msync");
  shared->reached[rank] = last + 1;
  if (msync(shared, sizeof *shared, MS_SYNC) < 0) err(1, "msync");
  for (int other = 0; other < ranks; other++)
    while (shared->reached[other] == last) usleep(200), refresh();
  refresh(); // the page of the counts may be newer than the others
}

int main(int argc, char **argv) {
  if (argc != 5) errx(2, "usage: barrier RANK RANKS FILE ROUNDS");
  rank = atoi(argv[1]), ranks = atoi(argv[2]);
  if (rank < 0 || rank >= ranks || ranks > MOST_RANKS) errx(2, "ranks count from 0 to at most %d", MOST_RANKS - 1);
  fd = open(argv[3], O_RDWR | O_CREAT, 0666);
  if (fd < 0 || ftruncate(fd, sizeof *shared) < 0) err(1, "%s", argv[3]);
  shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (shared == MAP_FAILED) err(1, "mmap");
  for (int round = 1; round <= atoi(argv[4]); round++) {
    for (int cell = rank; cell < CELLS; cell += ranks) shared->table[cell] = round;
    barrier();
    for (int cell = 0; cell < CELLS; cell++)
      if (shared->table[cell] != round) errx(1, "round %d: cell %d is old", round, cell);
    barrier();
  }
}
