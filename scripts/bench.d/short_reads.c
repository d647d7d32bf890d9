/*
 * A library for LD_PRELOAD that gives a program the cached reads of Linux 5.14 to 6.18. These kernels read ahead by 128 KiB, however
 * much a program asks for, unless root has raised that. Later ones send a large read to a FUSE filesystem as one request, and no
 * setting undoes that for cached reads alone. So this splits large reads of regular files into calls of 128 KiB.
 *
 * Writes, and reads with O_DIRECT, stay as they are. So do readv(2), and the reads of a program that is linked statically.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PIECE_BYTES = 128 << 10 };

static size_t at_most_a_piece(size_t bytes) { return bytes < PIECE_BYTES ? bytes : PIECE_BYTES; }

/* Sends no request to the filesystem. */
static bool is_split(int file, size_t bytes) {
  struct statx status;
  return bytes > PIECE_BYTES && statx(file, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &status) == 0 &&
         S_ISREG(status.stx_mode) && !(fcntl(file, F_GETFL) & O_DIRECT);
}

/* CALL is SYS_pread64, or SYS_read, which ignores the offset. */
static ssize_t read_in_pieces(long call, int file, char *buffer, size_t bytes, off_t offset) {
  if (!is_split(file, bytes)) return syscall(call, file, buffer, bytes, offset);
  size_t done = 0;
  while (done < bytes) {
    size_t wanted = at_most_a_piece(bytes - done);
    ssize_t count = syscall(call, file, buffer + done, wanted, offset + done);
    if (count < 0) return done ? (ssize_t)done : -1;
    done += count;
    if ((size_t)count < wanted) break;
  }
  return done;
}

ssize_t read(int file, void *buffer, size_t bytes) { return read_in_pieces(SYS_read, file, buffer, bytes, 0); }

ssize_t pread(int file, void *buffer, size_t bytes, off_t offset) { return read_in_pieces(SYS_pread64, file, buffer, bytes, offset); }

ssize_t pread64(int file, void *buffer, size_t bytes, off64_t offset) { return pread(file, buffer, bytes, offset); }

/* The C library's own calls of read(2) do not come here. numpy reads an array with one fread(3). */
size_t fread(void *buffer, size_t size, size_t count, FILE *stream) {
  static size_t (*real)(void *, size_t, size_t, FILE *);
  if (!real) real = dlsym(RTLD_NEXT, "fread");
  size_t bytes = size * count, done = 0;
  if (!is_split(fileno(stream), bytes)) return real(buffer, size, count, stream);
  while (done < bytes) {
    size_t wanted = at_most_a_piece(bytes - done), got = real((char *)buffer + done, 1, wanted, stream);
    done += got;
    if (got < wanted) break;
  }
  return done / size;
}
