"""The call of regionfs.h, its deadlines, and calls of the C library."""

from __future__ import annotations

import ctypes
import itertools
import operator
import time
from collections.abc import Callable

LOAD, SWAP, ADD, COMPARE_AND_SWAP, WAIT_CHANGE, WAIT_AT_LEAST, ADD_AND_WAIT = range(1, 8)
RELAXED, ROUND_UP, RELATIVE, PARTY = 1, 2, 4, 8
CHANGED = 1
FOREVER = 2**63 - 1
WORD_BYTES = 8
WORD_VALUES = 2**64

libc = ctypes.CDLL(None, use_errno=True)


class Call(ctypes.Structure):
    _fields_ = [
        ("operation", ctypes.c_uint32), ("flags", ctypes.c_uint32), ("offset", ctypes.c_uint64), ("value", ctypes.c_uint64),
        ("operand", ctypes.c_uint64), ("deadline", ctypes.c_int64), ("old", ctypes.c_uint64), ("current", ctypes.c_uint64),
        ("outcome", ctypes.c_uint32), ("reserved", ctypes.c_uint32)]

    operation: int
    flags: int
    offset: int
    value: int
    operand: int
    deadline: int
    old: int
    current: int
    outcome: int


_REGIONFS_CALL = 3 << 30 | ctypes.sizeof(Call) << 16 | ord("r") << 8 | 0xA0

# Not fcntl.ioctl: from Python 3.14 on it repeats an interrupted call, which would add twice.
libc.ioctl.argtypes = [ctypes.c_int, ctypes.c_ulong, ctypes.POINTER(Call)]


def with_errno(function: Callable[..., int], *arguments: object) -> tuple[int, int]:
    """Returns the result and errno. No bytecode runs between the two, so no signal handler can change errno."""
    return next(zip(itertools.starmap(function, [arguments]), iter(ctypes.get_errno, None)))


def ioctl(fd: int, call: Call) -> int:
    """Returns 0 or the errno."""
    result, code = with_errno(libc.ioctl, fd, _REGIONFS_CALL, call)
    return code if result < 0 else 0


def deadline_in(timeout: float | None) -> int:
    if timeout is None or timeout > 4e9:
        return FOREVER
    return time.monotonic_ns() + int(max(timeout, 0) * 1e9)


def has_passed(deadline: int) -> bool:
    return time.monotonic_ns() >= deadline


def seconds_until(deadline: int) -> float:
    """For the acquire() of a thread's lock."""
    return -1 if deadline == FOREVER else max(deadline - time.monotonic_ns(), 0) / 1e9


def within(name: str, number: int, least: int = 0, most: int = WORD_VALUES - 1) -> int:
    number = operator.index(number)
    if not least <= number <= most:
        raise ValueError(f"{name} must be from {least} to {most}, not {number}")
    return number


def round_up(value: int, unit: int) -> int:
    return value + -value % unit
