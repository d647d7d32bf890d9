"""The call of regionfs.h on a local filesystem: the CPU's compare-and-swap on a shared mapping, and a futex for the wait.

No lock is involved, so a program that is killed or stopped delays nobody.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import functools
import mmap
import os
import stat
import time
import weakref
from collections.abc import Callable

from ._calls import (
    ADD_AND_WAIT, CHANGED, COMPARE_AND_SWAP, FOREVER, LOAD, ROUND_UP, SWAP, WAIT_AT_LEAST, WAIT_CHANGE, WORD_BYTES, WORD_VALUES,
    Call, libc, round_up, with_errno)

# Types of statfs(2). On any other filesystem, such as NFS, two hosts could change their own copies of a word.
_FILESYSTEMS = {
    0x01021994: "tmpfs", 0x858458F6: "ramfs", 0xEF53: "ext4", 0x58465342: "xfs", 0x9123683E: "btrfs", 0x2FC12FC1: "zfs",
    0xF2F52010: "f2fs", 0xCA451A4E: "bcachefs", 0x794C7630: "overlay"}
_FUTEX = {"x86_64": 202, "aarch64": 98}.get(os.uname().machine)
_FUTEX_WAIT, _FUTEX_WAKE = 0, 1
_WINDOW_BYTES = 16 << 20
# A futex compares only half of the word. And nobody wakes the waiters after a write(), or if the changer is killed first.
_LONGEST_SLEEP_NANOS = 40_000_000
# mov rax, rsi; lock cmpxchg [rdi], rdx; ret
_X86_COMPARE_AND_SWAP = bytes.fromhex("4889f0 f0480fb117 c3")
_FENCE = ctypes.c_uint64()

libc.mmap.restype = ctypes.c_ssize_t
libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_int64]
libc.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
libc.syscall.argtypes = [ctypes.c_long, ctypes.c_void_p, ctypes.c_long, ctypes.c_ulong, ctypes.c_void_p]


def is_local(fd: int) -> bool:
    statfs = (ctypes.c_ulong * 32)()
    return libc.fstatfs(fd, statfs) == 0 and statfs[0] in _FILESYSTEMS and stat.S_ISREG(os.fstat(fd).st_mode)


def _map(length: int, protection: int, flags: int, fd: int, offset: int) -> int:
    """Unlike the module mmap, this makes no duplicate of the descriptor, which would keep its locks."""
    address, code = with_errno(libc.mmap, None, length, protection, flags, fd, offset)
    if address == -1:
        raise OSError(code, os.strerror(code))
    return address


@functools.cache
def _compare_and_swap() -> Callable[[int, int, int], int]:
    """A function of the address, the expected value and the new one. It returns the value that it has found."""
    try:
        exchange = ctypes.CDLL("libatomic.so.1")["__atomic_compare_exchange_8"]
    except OSError:
        return _instruction()
    exchange.argtypes = [ctypes.c_void_p, ctypes.POINTER(ctypes.c_uint64), ctypes.c_uint64, ctypes.c_int, ctypes.c_int]
    sequentially_consistent = 5

    def by_library(address: int, expected: int, new: int) -> int:
        found = ctypes.c_uint64(expected)
        exchange(address, found, new, sequentially_consistent, sequentially_consistent)
        return found.value

    return by_library


def _instruction() -> Callable[[int, int, int], int]:
    """For small containers, which lack GCC's library."""
    if os.uname().machine != "x86_64" or ctypes.sizeof(ctypes.c_void_p) != WORD_BYTES:
        raise OSError(errno.ENOSYS, "a local filesystem needs libatomic.so.1 on this CPU: install libatomic")
    fd, failure = with_errno(libc.memfd_create, b"regionfs", 0)  # conda's Python has no os.memfd_create
    if fd < 0:
        raise OSError(failure, os.strerror(failure))
    with open(fd, "wb", buffering=0) as code:
        code.write(_X86_COMPARE_AND_SWAP)
        address = _map(mmap.PAGESIZE, mmap.PROT_READ | mmap.PROT_EXEC, mmap.MAP_PRIVATE, code.fileno(), 0)
    return ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_void_p, ctypes.c_uint64, ctypes.c_uint64)(address)


def _load(address: int) -> int:
    value = ctypes.c_uint64.from_address(address).value
    _compare_and_swap()(ctypes.addressof(_FENCE), 0, 0)  # keeps the program's later loads behind this one
    return value


class LocalWords:
    """The words of one file."""

    def __init__(self) -> None:
        self._windows: dict[int, int] = {}

    def perform(self, fd: int, call: Call) -> int:
        """As the ioctl with REGIONFS_RELATIVE. Returns 0 or the errno."""
        changes = call.operation not in (LOAD, WAIT_CHANGE, WAIT_AT_LEAST)
        mode = fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_ACCMODE
        if mode == os.O_WRONLY or (changes and mode == os.O_RDONLY):
            return errno.EBADF
        if call.offset + WORD_BYTES > os.fstat(fd).st_size:
            return errno.EINVAL
        address = self._address(fd, call.offset, mode)
        call.old = call.current = _load(address)
        if changes:
            self._change(address, call)
        return self._wait(fd, address, call) if call.operation >= WAIT_CHANGE else 0

    def _address(self, fd: int, offset: int, mode: int) -> int:
        start = offset - offset % _WINDOW_BYTES
        if start not in self._windows:
            protection = mmap.PROT_READ | (mmap.PROT_WRITE if mode == os.O_RDWR else 0)
            # A mapping keeps its open file description, and that description's locks. So it gets one of its own.
            with open(f"/proc/self/fd/{fd}", "r+b" if mode == os.O_RDWR else "rb", buffering=0) as own:
                self._windows[start] = address = _map(_WINDOW_BYTES, protection, mmap.MAP_SHARED, own.fileno(), start)
            weakref.finalize(self, libc.munmap, address, _WINDOW_BYTES).atexit = False
        return self._windows[start] + offset - start

    @staticmethod
    def _change(address: int, call: Call) -> None:
        compares = call.operation == COMPARE_AND_SWAP
        expected = call.operand if compares else call.old
        while True:
            new = call.value if compares or call.operation == SWAP else (expected + call.value) % WORD_VALUES
            call.old = call.current = found = _compare_and_swap()(address, expected, new)
            if found == expected:
                call.current, call.outcome = new, CHANGED
                if _FUTEX:
                    libc.syscall(_FUTEX, address, _FUTEX_WAKE, 2**31 - 1, None)
                return
            if compares:
                return
            expected = found

    def _wait(self, fd: int, address: int, call: Call) -> int:
        deadline = FOREVER if call.deadline == FOREVER else time.monotonic_ns() + call.deadline
        rounds_up = call.operation == ADD_AND_WAIT and call.flags & ROUND_UP
        least = round_up(call.current, call.operand) if rounds_up else call.operand
        while call.current == call.operand if call.operation == WAIT_CHANGE else call.current < least:
            nanos = min(deadline - time.monotonic_ns(), _LONGEST_SLEEP_NANOS)
            if nanos <= 0:
                return errno.ETIMEDOUT
            if _FUTEX:
                libc.syscall(_FUTEX, address, _FUTEX_WAIT, call.current % 2**32, (ctypes.c_long * 2)(0, nanos))
            else:
                time.sleep(0.001)
            if call.offset + WORD_BYTES > os.fstat(fd).st_size:
                return errno.EINVAL
            call.current = _load(address)
        return 0
