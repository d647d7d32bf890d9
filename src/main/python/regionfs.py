"""Atomic words, barriers, events and queues for programs on several hosts that share a RegionFS file.

    fd = os.open("/mnt/regions/shared", os.O_RDWR | os.O_CREAT)
    os.ftruncate(fd, 4096)
    ticket = regionfs.Word(fd, 0).add(1)
    regionfs.Barrier(fd, 8, parties=4).wait()

Each object lives in the file, at an offset that is a multiple of 8. Set the file's size first. Zeros are the initial state, so
all programs construct an object in the same way. Never store into its bytes through a mapping.

`fd` is a descriptor or a file object, which the caller keeps open. Threads and forked children may share an object. Other
processes open the file and construct their own.

Each call is an acquire for this host's mappings of the file, and each change is also a release. So whoever sees a change of a
word also sees what its author has stored into that file before. Flush a buffered file object yourself.

If such stores are lost, for example in a full cluster, reads of the file fail, and changes fail and are not made. To repair the
file, flush the mapping, which fails once, store the data again, and repeat the change. Each other writing process's next change
then still fails once, and it has to store again too. A barrier can always be aborted.

Timeouts are in seconds, and None waits forever. A wait releases the GIL, and lets signal handlers run.
Failures are OSErrors. The header regionfs.h defines the calls, and the layout of a barrier.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import operator
import os
import queue
import struct
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from threading import BrokenBarrierError
from typing import NoReturn, Protocol

__all__ = ["Barrier", "BrokenBarrierError", "Event", "Queue", "Word"]

_LOAD, _SWAP, _ADD, _COMPARE_AND_SWAP, _WAIT_CHANGE, _WAIT_AT_LEAST, _ADD_AND_WAIT = range(1, 8)
_RELAXED, _ROUND_UP = 1, 2
_CHANGED = 1
_FOREVER = 2**63 - 1
_WORD_BYTES = 8
_WORD_VALUES = 2**64


class _File(Protocol):
    def fileno(self) -> int: ...


class _Call(ctypes.Structure):
    _fields_ = [
        ("operation", ctypes.c_uint32), ("flags", ctypes.c_uint32), ("offset", ctypes.c_uint64), ("value", ctypes.c_uint64),
        ("operand", ctypes.c_uint64), ("deadline", ctypes.c_int64), ("old", ctypes.c_uint64), ("current", ctypes.c_uint64),
        ("outcome", ctypes.c_uint32), ("reserved", ctypes.c_uint32)]

    old: int
    current: int
    outcome: int


_REGIONFS_CALL = 3 << 30 | ctypes.sizeof(_Call) << 16 | ord("r") << 8 | 0xA0

# Not fcntl.ioctl: from Python 3.14 on it repeats an interrupted call, which would add twice.
_ioctl = ctypes.CDLL(None, use_errno=True).ioctl
_ioctl.argtypes = [ctypes.c_int, ctypes.c_ulong, ctypes.POINTER(_Call)]

_CAUSES = {
    errno.ENOTTY: "the file's mount runs a RegionFS before 0.10.0: upgrade it",
    errno.EOPNOTSUPP: "the file is replicated: set user.regionfs.replicas to 1",
    errno.EINVAL: "the word is beyond the end of the file: set the file's size first",
    errno.EBADF: "the descriptor is closed, or is not open for reading and writing",
    errno.EPERM: "the file is sealed or in a read-only cache, so the wait could never end: use another file",
    errno.ETIMEDOUT: "the timeout has passed"}


def _is_foreign(fd: int) -> bool:
    try:
        os.getxattr(fd, "user.regionfs.home")
    except OSError as error:
        return error.errno in (errno.ENODATA, errno.EOPNOTSUPP)
    return False


def _failure(fd: int, code: int) -> OSError:
    cause = _CAUSES.get(code) or os.strerror(code)
    if code in (errno.ENOTTY, errno.EINVAL, errno.ENOSYS, errno.EOPNOTSUPP) and _is_foreign(fd):
        cause = "the file is not a regular file in a RegionFS mount"
    try:
        return OSError(code, cause, os.readlink(f"/proc/self/fd/{fd}"))
    except OSError:
        return OSError(code, cause)


def _deadline(timeout: float | None) -> int:
    if timeout is None or timeout > 4e9:
        return _FOREVER
    return time.monotonic_ns() + int(max(timeout, 0) * 1e9)


def _within(name: str, number: int, least: int = 0, most: int = _WORD_VALUES - 1) -> int:
    number = operator.index(number)
    if not least <= number <= most:
        raise ValueError(f"{name} must be from {least} to {most}, not {number}")
    return number


def _round_up(value: int, unit: int) -> int:
    return value + -value % unit


class Word:
    """An unsigned number of 8 bytes. Its operations are atomic across hosts, also with those of C, the shell and Java.

    A wait can miss a value that the word has only briefly, so let words grow.
    """

    def __init__(self, fd: int | _File, offset: int) -> None:
        self._file = fd
        self._offset = _within("offset", offset, most=2**63 - _WORD_BYTES)
        if self._offset % _WORD_BYTES:
            raise ValueError(f"offset must be a multiple of {_WORD_BYTES}, not {offset}")
        self._fileno()

    def load(self) -> int:
        return self._perform(_LOAD).current

    def swap(self, v: int) -> int:
        """Stores v, and returns the old value."""
        return self._perform(_SWAP, _within("v", v)).old

    def add(self, n: int) -> int:
        """Adds n, which may be negative, modulo 2**64. Returns the old value."""
        return self._perform(_ADD, _within("n", n, 1 - _WORD_VALUES) % _WORD_VALUES).old

    def compare_and_swap(self, old: int, new: int) -> int:
        """Stores new if the word equals old. Returns the value that it has found, which is old if it has stored."""
        return self._perform(_COMPARE_AND_SWAP, _within("new", new), _within("old", old)).old

    def wait_change(self, known: int, timeout: float | None = None) -> int:
        """Sleeps until the word differs from known, and returns it. Raises TimeoutError after the timeout."""
        return self._perform(_WAIT_CHANGE, 0, _within("known", known), _deadline(timeout)).current

    def wait_at_least(self, v: int, timeout: float | None = None) -> int:
        """Sleeps until the word is at least v, and returns it. Raises TimeoutError after the timeout."""
        return self._await(_within("v", v), _deadline(timeout))

    def __reduce__(self) -> NoReturn:
        raise TypeError("a descriptor means nothing to another process: open the file there, and construct the object again")

    def _fileno(self) -> int:
        if isinstance(self._file, int):
            return self._file
        if not hasattr(self._file, "fileno"):
            raise TypeError(f"fd must be a descriptor or an open file, not {type(self._file).__name__}")
        return self._file.fileno()

    def _await(self, least: int, deadline: int) -> int:
        return self._perform(_WAIT_AT_LEAST, 0, least, deadline).current

    def _perform(self, operation: int, value: int = 0, operand: int = 0, deadline: int = 0, flags: int = 0) -> _Call:
        """Makes the call, and changes the word at most once. An add-and-wait that has added but ends early has `current` 0."""
        call, pause = _Call(operation, flags, self._offset, value, operand, deadline), 0.001
        fd = self._fileno()
        while _ioctl(fd, _REGIONFS_CALL, call) < 0:
            code = ctypes.get_errno()
            if call.outcome & _CHANGED and code in (errno.EINTR, errno.EAGAIN, errno.ETIMEDOUT):
                call.current = 0
                break
            if code not in (errno.EINTR, errno.EAGAIN):
                raise _failure(fd, code)
            if code == errno.EAGAIN:
                time.sleep(pause)
                pause = min(2 * pause, 0.032)
        return call


class Barrier:
    """As multiprocessing.Barrier, in one word. It is the same barrier as that of regionfs.h, and of `regionfs barrier`.

    All who use it give the same number of parties. A party that is killed while it waits still counts for its round.
    """

    _GENERATION_SHIFT, _MARK_SHIFT, _ROUNDS = 48, 42, 64
    # An arrival learns only from the answer that the barrier was broken. So the first wait is short.
    _FIRST_WAIT_SECONDS = 0.1

    def __init__(self, fd: int | _File, offset: int, parties: int) -> None:
        self._word = Word(fd, offset)
        self._parties = _within("parties", parties, 1, 2**31 - 1)

    @property
    def parties(self) -> int:
        return self._parties

    @property
    def n_waiting(self) -> int:
        word = self._word.load()
        return 0 if self._is_broken(word) else word % self._parties

    @property
    def broken(self) -> bool:
        return self._is_broken(self._word.load())

    def wait(self, timeout: float | None = None) -> int:
        """Waits until all parties have arrived, and returns this one's index from 0 to parties - 1.

        Afterwards each party sees what all have stored into this file before. All parties of a round pass, or all get
        BrokenBarrierError. A timeout breaks the barrier for all, and so does an exception such as KeyboardInterrupt.
        """
        deadline = _deadline(timeout)
        try:
            index = self._arrive(deadline)
        except BaseException:
            with suppress(OSError):  # the first failure says more
                self.abort()
            raise
        if index is None:
            raise BrokenBarrierError("a party has timed out, or has aborted or reset the barrier")
        return index

    def abort(self) -> None:
        """Breaks the barrier: all who wait, and all who come before a reset, get BrokenBarrierError."""
        self._break_before(_WORD_VALUES)

    def reset(self) -> None:
        """Makes the barrier empty and usable. All who wait get BrokenBarrierError."""
        word = self._word.load()
        while self._is_broken(word) or word % self._parties:
            broken = self._broken(word)
            mark = self._mark(broken)
            first = (self._generation(broken) + 1) << self._GENERATION_SHIFT | mark << self._MARK_SHIFT
            if first >= _WORD_VALUES:
                raise OSError(errno.EOVERFLOW, "the barrier has been reset 32,767 times: use another word")
            empty = _round_up(first, self._ROUNDS * self._parties) + mark * self._parties
            expected, word = word, self._word.compare_and_swap(word, empty)
            if word == expected:
                return

    def _arrive(self, deadline: int) -> int | None:
        soon = min(deadline, _deadline(self._FIRST_WAIT_SECONDS))
        call = self._word._perform(_ADD_AND_WAIT, 1, self._parties, soon, _ROUND_UP)
        ticket, word = call.old, call.current
        if self._is_broken(ticket):
            return None
        end = _round_up(ticket + 1, self._parties)
        if word < end:
            try:
                word = self._word._await(end, deadline)
            except TimeoutError:
                word = self._break_before(end)
        if self._generation(word) != self._generation(ticket) and self._mark(word) == self._round(ticket):
            return None
        return ticket % self._parties

    def _break_before(self, end: int) -> int:
        """Breaks the barrier unless its word has reached the end. Returns the word."""
        word = self._word.load()
        while word < end and not self._is_broken(word):
            broken = self._broken(word)
            # No release, so that a party whose stores were lost can still end the others' waits.
            if self._word._perform(_COMPARE_AND_SWAP, broken, word, flags=_RELAXED).old == word:
                return broken
            word = self._word.load()
        return word

    def _generation(self, word: int) -> int:
        return word >> self._GENERATION_SHIFT

    def _mark(self, word: int) -> int:
        return (word >> self._MARK_SHIFT) % self._ROUNDS

    def _round(self, word: int) -> int:
        return word // self._parties % self._ROUNDS

    def _is_broken(self, word: int) -> bool:
        return self._generation(word) % 2 == 1

    def _broken(self, word: int) -> int:
        if self._is_broken(word):
            return word
        return (self._generation(word) + 1) << self._GENERATION_SHIFT | self._round(word) << self._MARK_SHIFT


class Event:
    """As multiprocessing.Event, in one word. The word counts the changes, and is odd while the event is set."""

    def __init__(self, fd: int | _File, offset: int) -> None:
        self._word = Word(fd, offset)

    def is_set(self) -> bool:
        return self._word.load() % 2 == 1

    def set(self) -> None:
        self._become(1)

    def clear(self) -> None:
        self._become(0)

    def wait(self, timeout: float | None = None) -> bool:
        """Returns True once the event is set, even if it is cleared again at once. Returns False after the timeout."""
        deadline, word = _deadline(timeout), self._word.load()
        if word % 2 == 0:
            try:
                self._word._await(word + 1, deadline)
            except TimeoutError:
                return False
        return True

    def _become(self, parity: int) -> None:
        # This begins with a change and not with a load, so that it is a release even if the event has that state already.
        expected = 1 - parity
        while (word := self._word.compare_and_swap(expected, expected + 1)) != expected and word % 2 != parity:
            expected = word


class _Descriptor:
    """A further open of a word's file, for one thread at a time. It is made at its first use, and anew in a forked child.

    It bypasses the page cache, which each call about a word would have to empty again.
    """

    _all: weakref.WeakSet[_Descriptor] = weakref.WeakSet()
    _no_fork = threading.RLock()

    def __init__(self, word: Word) -> None:
        self._word = word
        self._threads = threading.Lock()
        self._own: tuple[int, Callable[[], object]] | None = None
        with self._no_fork:
            self._all.add(self)

    def pread(self, length: int, offset: int) -> bytes:
        with self._threads:
            return os.pread(self._open(), length, offset)

    def close(self) -> None:
        with self._threads:
            if self._own:
                (_, close), self._own = self._own, None
                close()

    def _open(self) -> int:
        if not self._own:
            with self._no_fork:
                fd = os.open(f"/proc/self/fd/{self._word._fileno()}", os.O_RDWR | os.O_DIRECT)
                close = weakref.finalize(self, os.close, fd)
                close.atexit = False  # another handler of the exit may still use the descriptor
                self._own = fd, close
        return self._own[0]

    @classmethod
    def _forget_parent(cls) -> None:
        cls._no_fork.release()
        for one in list(cls._all):
            one._threads = threading.Lock()
            with suppress(OSError):  # the descriptor is closed anyway, and the parent gets its own errors
                one.close()


os.register_at_fork(
    before=_Descriptor._no_fork.acquire, after_in_parent=_Descriptor._no_fork.release, after_in_child=_Descriptor._forget_parent)


class _FileLock(_Descriptor):
    """Excludes threads and processes from a word, also those that share a descriptor. It ends with its holder.

    A lock of lockf() would end when any thread closes the file. So this is a lock of an open file description, which is opened
    for this purpose. A forked child closes its copy, which would keep the lock of a killed parent.
    """

    @contextmanager
    def held(self) -> Iterator[int]:
        """Gives the descriptor that holds the lock. Its writes fail if this host has lost the lock."""
        with self._threads:
            fd = self._open()
            try:
                self._set(fd, fcntl.F_WRLCK)
                yield fd
            finally:
                self._set(fd, fcntl.F_UNLCK)

    def _set(self, fd: int, kind: int) -> None:
        fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack("hhqqi4x", kind, os.SEEK_SET, self._word._offset, _WORD_BYTES, 0))


class Queue:
    """As multiprocessing.Queue, for at most maxsize items of at most item_bytes each. Items are bytes: pickle other objects.

    The queue takes Queue.size(maxsize, item_bytes) bytes of the file. All who use it give the same two numbers.

    Each item is delivered once, in the order of the puts. A killed program blocks nobody: its last put or get has happened
    completely or not at all. The item that a killed consumer has taken is gone with it.

    The queue opens the file again for its own use. As any close of the file does, closing it ends the process's lockf() locks.
    """

    # Three words come first: the number of puts, the number of gets, and the two sizes. Each slot has a length and an item.
    # A producer fills the next slot under the lock, and then counts its put. A consumer reads the oldest slot, and then counts
    # its get by compare-and-swap. If that succeeds, no producer can have reused the slot, so consumers need no lock.
    _HEAD_BYTES = 3 * _WORD_BYTES
    _LENGTH = struct.Struct("Q")
    _FIRST_READ_BYTES = 16384

    def __init__(self, fd: int | _File, offset: int, maxsize: int, item_bytes: int = 4096) -> None:
        self._puts, self._gets, sizes = (Word(fd, offset + number * _WORD_BYTES) for number in range(3))
        self._maxsize, self._item_bytes = operator.index(maxsize), operator.index(item_bytes)
        end = offset + self.size(maxsize, item_bytes)
        if os.fstat(sizes._fileno()).st_size < end and not _is_foreign(sizes._fileno()):
            raise OSError(errno.EINVAL, f"the queue needs a file of {end} bytes: set the file's size first")
        own = self._maxsize << 32 | self._item_bytes
        if (found := sizes.compare_and_swap(0, own)) not in (0, own):
            raise ValueError(f"the queue in this file has maxsize {found >> 32} and item_bytes {found % 2**32}")
        self._slots = offset + self._HEAD_BYTES
        self._slot_bytes = self._LENGTH.size + _round_up(self._item_bytes, _WORD_BYTES)
        self._lock, self._reader = _FileLock(self._puts), _Descriptor(self._puts)
        self._closed = False
        # Both words only grow, so a value that any thread has seen is a lower bound.
        self._seen_puts = self._seen_gets = 0

    @classmethod
    def size(cls, maxsize: int, item_bytes: int = 4096) -> int:
        """The bytes that such a queue takes in its file. That is a multiple of 8."""
        slot = cls._LENGTH.size + _round_up(_within("item_bytes", item_bytes, 1, 2**30), _WORD_BYTES)
        return cls._HEAD_BYTES + _within("maxsize", maxsize, 1, 2**32 - 1) * slot

    def put(self, obj: bytes | bytearray | memoryview, block: bool = True, timeout: float | None = None) -> None:
        """Raises queue.Full if there is no room in time. The timeout does not cover the wait for another producer's copy."""
        self._check_open()
        item = memoryview(obj).tobytes()
        if len(item) > self._item_bytes:
            raise ValueError(f"the item has {len(item)} bytes, but the queue's item_bytes is {self._item_bytes}")
        deadline = _deadline(timeout if block else 0)
        while needed_gets := self._try_put(self._LENGTH.pack(len(item)) + item):
            try:
                self._seen_gets = self._gets._await(needed_gets, deadline)
            except TimeoutError:
                raise queue.Full from None

    def get(self, block: bool = True, timeout: float | None = None) -> bytes:
        """Raises queue.Empty if there is no item in time."""
        self._check_open()
        deadline, number = _deadline(timeout if block else 0), self._seen_gets
        while True:
            if self._seen_puts <= number:
                try:
                    self._seen_puts = self._puts._await(number + 1, deadline)
                except TimeoutError:
                    raise queue.Empty from None
            item = self._read(number)
            expected, number = number, self._gets.compare_and_swap(number, number + 1)
            if number == expected:
                self._seen_gets = number + 1
                if item is None:
                    raise OSError(errno.EBADMSG, "an item of the queue is damaged: another program has written into its bytes")
                return item
            self._seen_gets = number

    def put_nowait(self, obj: bytes | bytearray | memoryview) -> None:
        self.put(obj, block=False)

    def get_nowait(self) -> bytes:
        return self.get(block=False)

    def qsize(self) -> int:
        """Approximate while others use the queue, as are empty() and full()."""
        gets = self._gets.load()
        return min(self._puts.load() - gets, self._maxsize)

    def empty(self) -> bool:
        return self.qsize() == 0

    def full(self) -> bool:
        return self.qsize() == self._maxsize

    def close(self) -> None:
        """Ends this process's use of the queue. The items stay, and so does the caller's descriptor."""
        self._closed = True
        self._lock.close()
        self._reader.close()

    def _check_open(self) -> None:
        if self._closed:
            raise ValueError("the queue is closed")

    def _slot(self, number: int) -> int:
        return self._slots + number % self._maxsize * self._slot_bytes

    def _try_put(self, record: bytes) -> int:
        """Returns 0, or if the queue is full, the number of gets that makes room."""
        with self._lock.held() as fd:
            number = self._puts.load()
            needed_gets = number + 1 - self._maxsize
            if self._seen_gets < needed_gets:
                gets = self._seen_gets = self._gets.load()
                if gets < needed_gets:
                    return needed_gets
            written = 0
            while written < len(record):
                written += os.pwrite(fd, record[written:], self._slot(number) + written)
            if Word(fd, self._puts._offset).compare_and_swap(number, number + 1) != number:
                raise OSError(errno.EIO, "another producer has changed the queue, although this one held the lock")
            return 0

    def _read(self, number: int) -> bytes | None:
        """The slot may be in use again, and then has any bytes. Returns None if they are no item."""
        at = self._slot(number)
        record = self._reader.pread(min(self._slot_bytes, self._FIRST_READ_BYTES), at)
        if len(record) < self._LENGTH.size or (length := self._LENGTH.unpack_from(record)[0]) > self._item_bytes:
            return None
        end = self._LENGTH.size + length
        if len(record) < end:
            record += self._reader.pread(end - len(record), at + len(record))
        return record[self._LENGTH.size:end] if len(record) >= end else None
