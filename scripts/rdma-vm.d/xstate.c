/*
 * Preloaded into User Mode Linux, so that it boots on processors with AMX. Before 6.13 it saves and restores the first
 * 2,696 bytes of a process's XSAVE area, but the host's ptrace takes only the whole area. The guest then panics with
 * "ptrace set fp regs failed". This wrapper pads a short area: the registers beyond it get their initial state.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/types.h>
#include <sys/uio.h>

/* XSTATE_BV has a bit for each set of registers that is not in its initial state. The guest knows sets 0 to 9. */
#define XSTATE_BV_WORD (512 / sizeof(uint64_t))
#define KNOWN_SETS 0x3ff

static long (*real_ptrace)(enum __ptrace_request, ...);

/* Not on the stack, which is small in the guest's kernel. That kernel has one processor. */
static uint64_t area[8192];
static size_t host_bytes;

__attribute__((constructor)) static void find_ptrace(void) { real_ptrace = dlsym(RTLD_NEXT, "ptrace"); }

static long set_xstate(pid_t process, const struct iovec *given) {
  struct iovec whole = {area, sizeof area};
  if (host_bytes == 0) {
    if (real_ptrace(PTRACE_GETREGSET, process, (void *)NT_X86_XSTATE, &whole) != 0) return -1;
    host_bytes = whole.iov_len;
  }
  if (given->iov_len >= host_bytes) return real_ptrace(PTRACE_SETREGSET, process, (void *)NT_X86_XSTATE, given);
  memcpy(area, given->iov_base, given->iov_len);
  memset((char *)area + given->iov_len, 0, host_bytes - given->iov_len);
  area[XSTATE_BV_WORD] &= KNOWN_SETS;
  whole.iov_len = host_bytes;
  return real_ptrace(PTRACE_SETREGSET, process, (void *)NT_X86_XSTATE, &whole);
}

long ptrace(enum __ptrace_request request, ...) {
  va_list arguments;
  va_start(arguments, request);
  pid_t process = va_arg(arguments, pid_t);
  void *address = va_arg(arguments, void *);
  void *data = va_arg(arguments, void *);
  va_end(arguments);
  if (request == PTRACE_SETREGSET && address == (void *)NT_X86_XSTATE) return set_xstate(process, data);
  return real_ptrace(request, process, address, data);
}
