/*
 * Atomic operations and waits on words of RegionFS files, for C and C++. There is nothing to link.
 * This header is the stable definition of the calls.
 *
 *   uint64_t ticket;
 *   if (regionfs_add(fd, 0, 1, &ticket) < 0) errx(1, "%s", regionfs_strerror(fd, errno));
 *
 * A word is an aligned 64-bit integer in a file. It is named by a descriptor and an offset, which is a multiple of 8 within the
 * file: set the file's size first. The calls are atomic across hosts, also with those of Python, the shell and Java. Never write to
 * a word through a mapping.
 *
 * Each call is an acquire for this host's mappings of the file, and each change is also a release. So a process that sees a change
 * of a word also sees what the changing process wrote to that file before.
 *
 * Writes through a mapping can be lost, for example in a full cluster. Reads of the file then fail, and changes of its words fail
 * with the error of the lost writes and are not made. To repair the file, call msync(), which fails once, write the data again, and
 * repeat the change. The next change by each other writing process still fails once, and that process has to write its data again too.
 *
 * The functions return -1 and set errno if they fail. They are thread-safe, and continue after a signal handler has returned.
 * To end a wait at a signal, use the ioctl itself. Each pointer to a result may be NULL.
 */
#ifndef REGIONFS_H
#define REGIONFS_H

#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/xattr.h>
#include <time.h>

/* What a call does to its word. Words have 8 bytes in the host's order, and compare as unsigned. */
enum regionfs_operation {
  REGIONFS_LOAD = 1,
  REGIONFS_SWAP = 2,             /* sets the word to `value` */
  REGIONFS_ADD = 3,              /* adds `value`, modulo 2^64 */
  REGIONFS_COMPARE_AND_SWAP = 4, /* sets the word to `value` if it equals `operand` */
  REGIONFS_WAIT_CHANGE = 5,      /* waits until the word differs from `operand` */
  REGIONFS_WAIT_AT_LEAST = 6,    /* waits until the word is at least `operand` */
  REGIONFS_ADD_AND_WAIT = 7      /* adds `value`, then waits until the word is at least `operand` */
};

/* Neither acquire nor release for this host's mappings of the file. */
#define REGIONFS_RELAXED 1u
/* For REGIONFS_ADD_AND_WAIT: wait for the sum rounded up to a multiple of `operand`, which must not be 0. */
#define REGIONFS_ROUND_UP 2u
/* For a wait: `deadline` counts from the start of the ioctl, so it also holds in a time namespace. Since 0.11.0. */
#define REGIONFS_RELATIVE 4u
/*
 * The caller is a party of the barrier in this word. If it dies, closes the file or loses its host before its round is complete, the
 * barrier breaks. For REGIONFS_ADD_AND_WAIT of 1 with REGIONFS_ROUND_UP, and for REGIONFS_WAIT_AT_LEAST with the number of parties in
 * `value`. Since 0.11.0.
 */
#define REGIONFS_PARTY 8u

/* Set in `outcome` if the call has changed the word, also if its wait then fails. */
#define REGIONFS_CHANGED 1u

/* A deadline that never comes. */
#define REGIONFS_FOREVER INT64_MAX

struct regionfs_call {
  uint32_t operation; /* enum regionfs_operation */
  uint32_t flags;
  uint64_t offset; /* of the word: a multiple of 8, within the file */
  uint64_t value;
  uint64_t operand;
  int64_t deadline;  /* of a wait, in nanoseconds of CLOCK_MONOTONIC; a wait looks at the word once even if it has passed */
  uint64_t old;      /* result: the word before the operation */
  uint64_t current;  /* result: the word after it, or the value that has ended the wait */
  uint32_t outcome;  /* result */
  uint32_t reserved; /* must be 0 */
};

/*
 * ioctl(fd, REGIONFS_CALL, &call) returns 0, or -1 with errno:
 *   EINVAL     an unknown operation or flag, or a word that is unaligned or beyond the end
 *   EBADF      a change through a descriptor that cannot write, or a load or wait through one that cannot read
 *   ETIMEDOUT  the deadline has passed; `current` is the last value seen
 *   EINTR      a signal has ended the wait
 *   EAGAIN     too many programs wait on this host, or the wait nears the kernel's limit for FUSE requests; try again
 *   ENOTTY     the file is not in RegionFS, or its mount is older than 0.10.0
 *   EOPNOTSUPP a change of a replicated file, while a host of the cluster runs 0.10.0
 *   EPERM      the file is sealed or in a read-only cache, so the wait could never end
 * and the errors of write(). After the failure of REGIONFS_ADD_AND_WAIT, `outcome` and `old` say whether it has added.
 */
#define REGIONFS_CALL _IOWR('r', 0xA0, struct regionfs_call)

/* Names that end with an underscore are internal. */

#ifdef CLOCK_MONOTONIC
static inline int64_t regionfs_now_(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}
#else
/* With -std=c99 or -std=c11, the C library has this function but does not declare it. Linux's CLOCK_MONOTONIC is 1. */
extern int regionfs_clock_gettime_(int clock_id, long *seconds_and_nanoseconds) __asm__("clock_gettime");
static inline int64_t regionfs_now_(void) {
  long now[2];
  regionfs_clock_gettime_(1, now);
  return now[0] * INT64_C(1000000000) + now[1];
}
#endif

/* The deadline that is so many seconds from now. */
static inline int64_t regionfs_deadline(double seconds) {
  if (seconds > 4e9) return REGIONFS_FOREVER;
  return regionfs_now_() + (seconds > 0 ? (int64_t)(seconds * 1e9) : 0);
}

/* Describes an errno of these functions for the descriptor that they were given. The caller does not free the text. */
static inline const char *regionfs_strerror(int fd, int error) {
  int refused = error == ENOTTY || error == EINVAL || error == ENOSYS || error == EOPNOTSUPP;
  if (refused && fgetxattr(fd, "user.regionfs.home", NULL, 0) < 0 && (errno == ENODATA || errno == EOPNOTSUPP))
    return "the file is not a regular file in a RegionFS mount";
  switch (error) {
    case ENOTTY: return "the file's mount runs a RegionFS before 0.10.0: upgrade it";
    case EOPNOTSUPP: return "the file is replicated, and a host still runs 0.10.0: upgrade it, or set user.regionfs.replicas to 1";
    case EINVAL: return "invalid argument: a word's offset must be a multiple of 8, and the file must reach beyond the word";
    case EBADF: return "the descriptor is closed, or is not open for reading and writing";
    case EPERM: return "the file is sealed or in a read-only cache, so the wait could never end: use another file";
    case ETIMEDOUT: return "the deadline has passed";
    case ECANCELED: return "the barrier is broken: a party has died or timed out, or has aborted or reset it";
    default: return strerror(error);
  }
}

static inline struct regionfs_call regionfs_call_(uint32_t operation, uint64_t offset, uint64_t value, uint64_t operand, int64_t deadline) {
  struct regionfs_call call = {operation, 0, offset, value, operand, deadline, 0, 0, 0, 0};
  return call;
}

static inline uint64_t regionfs_round_up_(uint64_t value, uint64_t unit) { return value + (unit - value % unit) % unit; }

/*
 * The ioctl, repeated after EINTR and EAGAIN. It changes the word at most once: a REGIONFS_ADD_AND_WAIT that has added goes on as
 * a wait. It sets only the results of `call`, also if it fails. Each repetition begins a REGIONFS_RELATIVE deadline again.
 */
static inline int regionfs_perform(int fd, struct regionfs_call *call) {
  struct regionfs_call next = *call;
  int pause_ms = 1;
  call->outcome = 0;
  for (;;) {
    int result;
    next.outcome = 0;
    result = ioctl(fd, REGIONFS_CALL, &next);
    call->current = next.current;
    if (!(call->outcome & REGIONFS_CHANGED)) {
      call->old = next.old;
      call->outcome = next.outcome;
    }
    if (result == 0) return 0;
    if (errno == EINVAL && (next.flags & REGIONFS_PARTY) && !(next.outcome & REGIONFS_CHANGED)) { /* a mount of 0.10.0 */
      next.flags &= ~REGIONFS_PARTY;
      continue;
    }
    if (errno != EINTR && errno != EAGAIN) return -1;
    if (next.outcome & REGIONFS_CHANGED) {
      if (next.operation != REGIONFS_ADD_AND_WAIT) return 0;
      if (next.flags & REGIONFS_ROUND_UP) next.operand = regionfs_round_up_(next.old + next.value, next.operand);
      next.operation = REGIONFS_WAIT_AT_LEAST;
      next.flags &= ~REGIONFS_ROUND_UP;
      next.value = next.flags & REGIONFS_PARTY ? call->operand : 0;
    }
    if (errno == EAGAIN) {
      poll(NULL, 0, pause_ms);
      if (pause_ms < 32) pause_ms *= 2;
    }
  }
}

static inline int regionfs_change_(int fd, struct regionfs_call call, uint64_t *old) {
  if (regionfs_perform(fd, &call) < 0) return -1;
  if (old) *old = call.old;
  return 0;
}

static inline int regionfs_look_(int fd, struct regionfs_call call, uint64_t *current) {
  if (regionfs_perform(fd, &call) < 0) return -1;
  if (current) *current = call.current;
  return 0;
}

static inline int regionfs_load(int fd, uint64_t offset, uint64_t *current) {
  return regionfs_look_(fd, regionfs_call_(REGIONFS_LOAD, offset, 0, 0, 0), current);
}

static inline int regionfs_swap(int fd, uint64_t offset, uint64_t value, uint64_t *old) {
  return regionfs_change_(fd, regionfs_call_(REGIONFS_SWAP, offset, value, 0, 0), old);
}

/* Adds modulo 2^64, so (uint64_t)-1 subtracts one. */
static inline int regionfs_add(int fd, uint64_t offset, uint64_t value, uint64_t *old) {
  return regionfs_change_(fd, regionfs_call_(REGIONFS_ADD, offset, value, 0, 0), old);
}

/* Returns 0 whether or not it has set the word to `value`. It has done so if *old equals `expected`. */
static inline int regionfs_compare_and_swap(int fd, uint64_t offset, uint64_t expected, uint64_t value, uint64_t *old) {
  return regionfs_change_(fd, regionfs_call_(REGIONFS_COMPARE_AND_SWAP, offset, value, expected, 0), old);
}

/*
 * Sleeps until the word differs from `known`. The deadline is from regionfs_deadline(), or REGIONFS_FOREVER. After it, the wait fails
 * with ETIMEDOUT. A wait can miss a value that the word has only briefly, so use values that only increase.
 */
static inline int regionfs_wait_change(int fd, uint64_t offset, uint64_t known, int64_t deadline, uint64_t *current) {
  return regionfs_look_(fd, regionfs_call_(REGIONFS_WAIT_CHANGE, offset, 0, known, deadline), current);
}

/* The same, until the word is at least `least`. */
static inline int regionfs_wait_at_least(int fd, uint64_t offset, uint64_t least, int64_t deadline, uint64_t *current) {
  return regionfs_look_(fd, regionfs_call_(REGIONFS_WAIT_AT_LEAST, offset, 0, least, deadline), current);
}

/*
 * A barrier is one word that is 0 at first. All who use it give the same number of parties. It is the same barrier as Python's
 * regionfs.Barrier, and at offset 0 as that of `regionfs barrier`.
 *
 *   bits 63-48  the generation. Breaking makes it odd, and a reset makes it even again
 *   bits 47-42  the mark: the number of the round that was broken last
 *   bits 41-0   arrivals
 *
 * An arrival adds 1 and waits for the next multiple of `parties`. Its round has the number word / parties % 64. Breaking and
 * resetting make the word larger, so they end all waits. A party that wakes in a later generation has passed unless the mark names
 * its round. Arrivals at a broken barrier do not reach the mark, and a reset begins the marked round again. So the mark cannot move
 * past a round while one of its parties sleeps, unless that round was complete or another program takes that party's place.
 */
#define REGIONFS_GENERATION_SHIFT_ 48
#define REGIONFS_MARK_SHIFT_ 42
#define REGIONFS_ROUNDS_ UINT64_C(64)

static inline uint64_t regionfs_generation_(uint64_t word) { return word >> REGIONFS_GENERATION_SHIFT_; }
static inline uint64_t regionfs_mark_(uint64_t word) { return (word >> REGIONFS_MARK_SHIFT_) % REGIONFS_ROUNDS_; }
static inline uint64_t regionfs_round_(uint64_t word, int parties) { return word / (uint64_t)parties % REGIONFS_ROUNDS_; }
static inline int regionfs_is_broken_(uint64_t word) { return regionfs_generation_(word) % 2 == 1; }

static inline uint64_t regionfs_broken_(uint64_t word, int parties) {
  if (regionfs_is_broken_(word)) return word;
  return (regionfs_generation_(word) + 1) << REGIONFS_GENERATION_SHIFT_ | regionfs_round_(word, parties) << REGIONFS_MARK_SHIFT_;
}

static inline int regionfs_fail_(int error) {
  errno = error;
  return -1;
}

/* Breaks the barrier unless its word has reached `end`. Returns 1 if it has broken it, else 0; *word is what it has found. */
static inline int regionfs_break_before_(int fd, uint64_t offset, int parties, uint64_t end, uint64_t *word) {
  if (regionfs_load(fd, offset, word) < 0) return -1;
  while (*word < end && !regionfs_is_broken_(*word)) {
    struct regionfs_call call = regionfs_call_(REGIONFS_COMPARE_AND_SWAP, offset, regionfs_broken_(*word, parties), *word, 0);
    call.flags = REGIONFS_RELAXED; /* so that a party whose stores were lost can still end the others' waits */
    if (regionfs_perform(fd, &call) < 0) return -1;
    if (call.old == *word) return 1;
    if (regionfs_load(fd, offset, word) < 0) return -1;
  }
  return 0;
}

/*
 * Waits until `parties` callers have arrived, and returns this one's index from 0 to parties - 1. Afterwards each party sees what all
 * parties wrote to this file before. The barrier is then ready for the next round.
 *
 * At its deadline, a caller breaks the barrier and fails with ETIMEDOUT. The others, and all who come later, fail with ECANCELED.
 * All parties of a round pass, or none does. A party that dies before its round is complete breaks the barrier, even by SIGKILL.
 * One whose host is lost does so when that host's lease ends. It still counts if its mount runs 0.10.0.
 * In a new copy of the file, such as one that `run --persist` has restored, the first arrival finds the barrier empty.
 */
static inline int regionfs_barrier_wait(int fd, uint64_t offset, int parties, int64_t deadline) {
  /* An arrival learns only from the answer that the barrier was broken. So the first wait is short. */
  int64_t soon = regionfs_deadline(0.1);
  struct regionfs_call call = regionfs_call_(REGIONFS_ADD_AND_WAIT, offset, 1, (uint64_t)parties, soon < deadline ? soon : deadline);
  struct regionfs_call rest = regionfs_call_(REGIONFS_WAIT_AT_LEAST, offset, (uint64_t)parties, 0, deadline);
  uint64_t word;
  int waits;
  if (parties < 1) return regionfs_fail_(EINVAL);
  call.flags = REGIONFS_ROUND_UP | REGIONFS_PARTY;
  waits = regionfs_perform(fd, &call) < 0;
  if (waits && (errno != ETIMEDOUT || !(call.outcome & REGIONFS_CHANGED))) return -1;
  if (regionfs_is_broken_(call.old)) return regionfs_fail_(ECANCELED);
  word = call.current;
  rest.flags = REGIONFS_PARTY;
  rest.operand = regionfs_round_up_(call.old + 1, (uint64_t)parties);
  if (waits && regionfs_look_(fd, rest, &word) < 0) {
    int broke = errno == ETIMEDOUT ? regionfs_break_before_(fd, offset, parties, rest.operand, &word) : -1;
    if (broke != 0) return broke < 0 ? -1 : regionfs_fail_(ETIMEDOUT);
  }
  if (regionfs_generation_(word) != regionfs_generation_(call.old) && regionfs_mark_(word) == regionfs_round_(call.old, parties))
    return regionfs_fail_(ECANCELED);
  return (int)(call.old % (uint64_t)parties);
}

/* Breaks the barrier: all who wait, and all who come before a reset, fail with ECANCELED. */
static inline int regionfs_barrier_abort(int fd, uint64_t offset, int parties) {
  uint64_t word = 0;
  if (parties < 1) return regionfs_fail_(EINVAL);
  return regionfs_break_before_(fd, offset, parties, UINT64_MAX, &word) < 0 ? -1 : 0;
}

/* Makes the barrier empty and usable. All who wait fail with ECANCELED. After 32,767 broken rounds it fails with EOVERFLOW. */
static inline int regionfs_barrier_reset(int fd, uint64_t offset, int parties) {
  uint64_t word = 0, size = (uint64_t)parties;
  if (parties < 1) return regionfs_fail_(EINVAL);
  if (regionfs_load(fd, offset, &word) < 0) return -1;
  while (regionfs_is_broken_(word) || word % size != 0) {
    uint64_t expected = word, broken = regionfs_broken_(word, parties), mark = regionfs_mark_(broken);
    uint64_t first = (regionfs_generation_(broken) + 1) << REGIONFS_GENERATION_SHIFT_ | mark << REGIONFS_MARK_SHIFT_;
    if (first < broken) return regionfs_fail_(EOVERFLOW);
    if (regionfs_compare_and_swap(fd, offset, expected, regionfs_round_up_(first, REGIONFS_ROUNDS_ * size) + mark * size, &word) < 0) return -1;
    if (word == expected) break;
  }
  return 0;
}

#endif
