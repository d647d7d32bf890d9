"""The queue inside a program's own file, as 0.10.0 has stored it.

Three words come first: the number of puts, the number of gets, and the two sizes. Each slot has a length and an item.
A producer fills the next slots under the lock of the first word, and then counts its puts. A consumer reads the oldest slots in
its turn, and then counts its gets by compare-and-swap. If that succeeds, no producer can have reused the slots.
"""

from __future__ import annotations

import _signal  # type: ignore[import]  # signal.getsignal is too slow for each put
import _thread
import errno
import struct
import threading
from collections.abc import Callable
from functools import partial

from ._calls import WORD_BYTES, has_passed, round_up, within
from ._files import Descriptor, File, SharedDescriptor
from ._lock import WordLock
from ._turns import Miss, Turns, with_grace

_HEAD_BYTES = 3 * WORD_BYTES
_LENGTH = struct.Struct("Q")
_FIRST_READ_BYTES = 16384


def size(maxsize: int, item_bytes: int) -> int:
    slot = _LENGTH.size + round_up(within("item_bytes", item_bytes, 1, 2**30), WORD_BYTES)
    return _HEAD_BYTES + within("maxsize", maxsize, 1, 2**32 - 1) * slot


def _has_handlers() -> bool:
    """Python's own handler of SIGINT only raises. Only the main thread can set another, so none appears during its call."""
    handlers = filter(callable, map(_signal.getsignal, range(1, _signal.NSIG)))
    return any(handler is not _signal.default_int_handler for handler in handlers)


def _without_handlers(work: Callable[[list[bool]], int]) -> int:
    """Runs the work where no signal handler interrupts it. Its argument gets an element when the caller has stopped waiting."""
    left: list[bool] = []
    if threading.get_ident() != threading.main_thread().ident or not _has_handlers():
        return work(left)
    outcome: list[int | BaseException] = []
    done = threading.Lock()

    def run() -> None:
        try:
            outcome.append(work(left))
        except BaseException as failure:
            outcome.append(failure)
        done.release()

    done.acquire()
    try:
        try:
            _thread.start_new_thread(run, ())
        except RuntimeError:  # the interpreter is exiting
            return work(left)
        done.acquire()
    finally:
        left.append(True)
    if isinstance(outcome[0], BaseException):
        raise outcome.pop()  # type: ignore[misc]
    return outcome[0]


def _progress(file: File, offset: int, item_bytes: int) -> tuple[int, int] | None:
    gets = file.load(offset + WORD_BYTES)
    return (gets, item_bytes) if file.load(offset) > gets else None


def _await_item(file: File, offset: int, deadline: int) -> None:
    puts = 0
    while puts <= (gets := file.load(offset + WORD_BYTES)) and not has_passed(deadline):
        puts = file.wait_at_least(offset, gets + 1, deadline)


class Slots:
    _PUT, _LOCKED = 0, -1

    def __init__(self, file: File, offset: int, maxsize: int, item_bytes: int) -> None:
        self._file, self.maxsize, self._item_bytes = file, maxsize, item_bytes
        self._puts, self._gets, sizes = range(offset, offset + _HEAD_BYTES, WORD_BYTES)
        end, file_bytes = offset + size(maxsize, item_bytes), file.size()
        if file_bytes < end and not file.is_foreign():
            raise OSError(errno.EINVAL, f"the queue needs a file of {end} bytes: set the file's size first")
        own = maxsize << 32 | item_bytes
        if (found := file.compare_and_swap(sizes, 0, own)) not in (0, own):
            raise ValueError(f"the queue in this file has maxsize {found >> 32} and item_bytes {found % 2**32}")
        self._slots = offset + _HEAD_BYTES
        self._slot_bytes = _LENGTH.size + round_up(item_bytes, WORD_BYTES)
        self._lock, self._reader = WordLock(file, self._puts), SharedDescriptor(file)
        # A program may lock all of a file that has other data too. A sleeping consumer's turn would block it.
        has_other_data = offset > 0 or file_bytes > end
        self._turns = Turns(file, self._gets, partial(_progress, file, offset, item_bytes),
                            partial(_await_item, file, offset) if has_other_data else None, is_lazy=True)
        # Both words only grow, so a value that any thread has seen is a lower bound.
        self._seen_puts = self._seen_gets = file.load(self._gets)

    def count(self) -> int:
        gets = self._file.load(self._gets)
        return min(self._file.load(self._puts) - gets, self.maxsize)

    def is_full(self) -> bool:
        return self.count() == self.maxsize

    def close(self) -> None:
        self._lock.close()
        self._reader.close()
        self._turns.close()

    def put(self, items: list[bytes], deadline: int) -> bool:
        for item in items:
            if len(item) > self._item_bytes:
                raise ValueError(f"the item has {len(item)} bytes, but the queue's item_bytes is {self._item_bytes}")
        while (needed_gets := _without_handlers(lambda left: self._try_put(items, deadline, left))) > 0:
            self._seen_gets = self._file.wait_at_least(self._gets, needed_gets, deadline)
            if self._seen_gets < needed_gets or has_passed(with_grace(deadline)):
                return False
        return needed_gets == self._PUT

    def get(self, most: int, deadline: int) -> list[bytes] | None:
        return self._turns.serve(lambda until, distrusts: self._try_get(most, until, distrusts), deadline)

    def _slot(self, number: int) -> int:
        return self._slots + number % self.maxsize * self._slot_bytes

    def _try_put(self, items: list[bytes], deadline: int, left: list[bool]) -> int:
        """Returns _PUT, _LOCKED after the deadline, or if the queue is full, the number of gets that makes room."""
        request = self._lock.request()
        try:
            if not request.wait(with_grace(deadline)) or left:
                return self._LOCKED
            writer = request.descriptor  # its writes fail if this host has lost the lock
            number = writer.load(self._puts)
            needed_gets = number + len(items) - self.maxsize
            if self._seen_gets < needed_gets:
                gets = self._seen_gets = writer.load(self._gets)
                if gets < needed_gets:
                    return needed_gets
            self._write(writer, number, items)
            if writer.compare_and_swap(self._puts, number, number + len(items)) != number:
                raise OSError(errno.EIO, "another producer has changed the queue, although this one held the lock")
            return self._PUT
        finally:
            self._lock.leave(request)

    def _write(self, writer: Descriptor, first: int, items: list[bytes]) -> None:
        """Writes adjacent small slots together."""
        run: list[bytes] = []
        for number, item in enumerate(items, first):
            run.append(_LENGTH.pack(len(item)) + item)
            if number + 1 == first + len(items) or (number + 1) % self.maxsize == 0 or self._slot_bytes > _FIRST_READ_BYTES:
                padded = [record.ljust(self._slot_bytes, b"\0") for record in run[:-1]]
                writer.write(self._slot(number + 1 - len(run)), b"".join([*padded, run[-1]]))
                run = []

    def _try_get(self, most: int, deadline: int, distrusts: bool) -> list[bytes] | Miss:
        number = self._file.load(self._gets) if distrusts else self._seen_gets
        if number != self._seen_gets:
            self._seen_gets = number
            self._turns.on_other_user()
        if (puts := self._seen_puts) < number + most:
            puts = self._seen_puts = self._file.wait_at_least(self._puts, number + 1, deadline)
        if puts <= number:
            return Miss.NOT_READY
        items = self._read(number, min(most, puts - number, self.maxsize))
        if self._file.compare_and_swap(self._gets, number, number + max(len(items), 1)) != number:
            return Miss.OVERTAKEN
        self._seen_gets = number + max(len(items), 1)
        if not items:
            raise OSError(errno.EBADMSG, "an item of the queue is damaged: another program has written into its bytes")
        return items

    def _read(self, number: int, count: int) -> list[bytes]:
        """The slots may be in use again, and then have any bytes. Stops at one that has no item."""
        items: list[bytes] = []
        reader, ahead, start = self._reader(), b"", 0
        for at in map(self._slot, range(number, number + count)):
            if not start <= at < start + len(ahead):
                slots = min(count - len(items), self.maxsize - (at - self._slots) // self._slot_bytes)
                start, ahead = at, reader.read(
                    at, _FIRST_READ_BYTES if self._slot_bytes > _FIRST_READ_BYTES else slots * self._slot_bytes)
            record = ahead[at - start:at - start + self._slot_bytes]
            if len(record) < _LENGTH.size or (length := _LENGTH.unpack_from(record)[0]) > self._item_bytes:
                break
            end = _LENGTH.size + length
            if len(record) < end:
                record += reader.read(at + len(record), end - len(record))
            if len(record) < end:
                break
            items.append(record[_LENGTH.size:end])
        return items
