/*
 * Atomic operations and waits on words of RegionFS files, for C and C++. There is nothing to link.
 * This header is the stable definition of the calls.
 */
#ifndef REGIONFS_H
#define REGIONFS_H

#include <stdint.h>
#include <sys/ioctl.h>

/* What a call does to its word. Words have 8 bytes in the host's order, and compare as unsigned. */
enum regionfs_operation {
  REGIONFS_LOAD = 1,
  REGIONFS_SWAP = 2,             /* stores `value` */
  REGIONFS_ADD = 3,              /* adds `value`, modulo 2^64 */
  REGIONFS_COMPARE_AND_SWAP = 4, /* stores `value` if the word equals `operand` */
  REGIONFS_WAIT_CHANGE = 5,      /* waits until the word differs from `operand` */
  REGIONFS_WAIT_AT_LEAST = 6,    /* waits until the word is at least `operand` */
  REGIONFS_ADD_AND_WAIT = 7      /* adds `value`, then waits until the word is at least `operand` */
};

/* Neither acquire nor release for this host's mappings of the file. */
#define REGIONFS_RELAXED 1u
/* For REGIONFS_ADD_AND_WAIT: wait for the sum rounded up to a multiple of `operand`, which must not be 0. */
#define REGIONFS_ROUND_UP 2u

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
 *   EBADF      a change through a descriptor that cannot write
 *   ETIMEDOUT  the deadline has passed; `current` is the last value seen
 *   EINTR      a signal has ended the wait
 *   EAGAIN     too many programs wait on this host; try again
 *   ENOTTY     the file is not in RegionFS
 * and the errors of write(). After the failure of REGIONFS_ADD_AND_WAIT, `outcome` and `old` say whether it has added.
 */
#define REGIONFS_CALL _IOWR('r', 0xA0, struct regionfs_call)

#endif
