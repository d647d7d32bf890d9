// The twin of racer.py, which describes the commands.
#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <regionfs.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <unistd.h>

enum { COUNTER = 0, STOP = 8, BARRIER = 16, ARRIVALS = 24, LAST_ROUND = 32, RISKY = 40, SAFE = 48 };

static int fd, parties;

static int checked(int result) {
  if (result < 0) errx(1, "%s", regionfs_strerror(fd, errno));
  return result;
}

static uint64_t load(uint64_t offset) {
  uint64_t word = 0;
  checked(regionfs_load(fd, offset, &word));
  return word;
}

static int meet(uint64_t offset) { return checked(regionfs_barrier_wait(fd, offset, parties, REGIONFS_FOREVER)); }

static int passes(uint64_t offset, double seconds) {
  int index = regionfs_barrier_wait(fd, offset, parties, regionfs_deadline(seconds));
  return index < 0 && (errno == ETIMEDOUT || errno == ECANCELED) ? 0 : checked(index) >= 0;
}

static void count(void) {
  while (!load(STOP)) {
    uint64_t ticket = 0, found = 0;
    for (int i = 0; i < 10; i++) {
      checked(regionfs_add(fd, COUNTER, 1, &ticket));
      printf("%" PRIu64 "\n", ticket);
    }
    checked(regionfs_compare_and_swap(fd, COUNTER, ticket + 1, ticket + 2, &found));
    if (found == ticket + 1) printf("%" PRIu64 "\n", found);
  }
}

static void rounds(void) {
  for (uint64_t round = 1;; round++) {
    if (load(STOP)) checked(regionfs_compare_and_swap(fd, LAST_ROUND, 0, round, NULL));
    checked(regionfs_add(fd, ARRIVALS, 1, NULL));
    printf("%d\n", meet(BARRIER));
    if (load(ARRIVALS) < round * parties) errx(1, "round %" PRIu64 " has passed too early", round);
    if (load(LAST_ROUND) == round) return;
  }
}

static void verdicts(int trials) {
  srand(getpid());
  for (int trial = 0; trial < trials; trial++) {
    meet(SAFE);
    usleep(rand() % 5000);
    int passed = passes(RISKY, rand() % 200 / 1e4);
    puts(passed ? "passed" : "broken");
    if (passed) checked(regionfs_barrier_abort(fd, RISKY, parties));
    if (passed && rand() % 2) checked(regionfs_barrier_reset(fd, RISKY, parties));
    if (meet(SAFE) == 0) checked(regionfs_barrier_reset(fd, RISKY, parties));
  }
}

static void ignore(int signal) { (void)signal; }

int main(int argc, char **argv) {
  struct sigaction action = {.sa_handler = ignore};
  struct itimerval often = {{0, 7000}, {0, 7000}};
  if (argc < 4) errx(2, "usage: racer COMMAND FILE PARTIES [NUMBER]");
  fd = open(argv[2], O_RDWR);
  if (fd < 0) err(1, "%s", argv[2]);
  parties = atoi(argv[3]);
  if (sigaction(SIGALRM, &action, NULL) < 0 || setitimer(ITIMER_REAL, &often, NULL) < 0) err(1, "signals");
  if (strcmp(argv[1], "count") == 0) count();
  else if (strcmp(argv[1], "rounds") == 0) rounds();
  else if (strcmp(argv[1], "verdicts") == 0) verdicts(atoi(argv[4]));
  else if (strcmp(argv[1], "once") == 0) return passes(0, atof(argv[4])) ? 0 : 3;
  else if (strcmp(argv[1], "reset") == 0) checked(regionfs_barrier_reset(fd, 0, parties));
  else errx(2, "unknown command %s", argv[1]);
}
