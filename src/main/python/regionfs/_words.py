"""The objects that are just one word."""

from __future__ import annotations

import errno
from typing import cast, overload

from ._calls import ADD, WORD_BYTES, WORD_VALUES, deadline_in, within
from ._files import File, HasFileno
from ._paths import Kind, ObjectFile, Shared, StrPath, is_path


def checked_offset(offset: int | None) -> int:
    if offset is None:
        raise TypeError("a descriptor needs an offset")
    if within("offset", offset, most=2**63 - WORD_BYTES) % WORD_BYTES:
        raise ValueError(f"offset must be a multiple of {WORD_BYTES}, not {offset}")
    return int(offset)


class _InWord(Shared):
    def _attach(self, file: File, offset: int) -> None:
        self._file, self._offset = self._arguments = file, offset


class Word(_InWord):
    """An unsigned 64-bit integer in a file. Its operations are atomic across hosts, also with those of C, the shell and Java.

    A wait can miss a value that the word has only briefly, so use values that only increase.
    """

    def __init__(self, fd: int | HasFileno, offset: int) -> None:
        self._attach(File(fd), checked_offset(offset))

    def load(self) -> int:
        return self._file.load(self._offset)

    def swap(self, v: int) -> int:
        """Sets the word to v, and returns the old value."""
        return self._file.swap(self._offset, within("v", v))

    def add(self, n: int = 1) -> int:
        """Adds n, which may be negative, modulo 2**64. Returns the old value."""
        return self._file.perform(ADD, self._offset, within("n", n, 1 - WORD_VALUES) % WORD_VALUES).old

    def compare_and_swap(self, old: int, new: int) -> int:
        """Sets the word to new if it equals old. Returns the previous value, which equals old if the word was set."""
        return self._file.compare_and_swap(self._offset, within("old", old), within("new", new))

    def wait_change(self, known: int, timeout: float | None = None) -> int:
        """Sleeps until the word differs from known, and returns it. Raises TimeoutError after the timeout."""
        if (word := self._file.wait_change(self._offset, within("known", known), deadline_in(timeout))) == known:
            raise self._file.failure(errno.ETIMEDOUT)
        return word

    def wait_at_least(self, v: int, timeout: float | None = None) -> int:
        """Sleeps until the word is at least v, and returns it. Raises TimeoutError after the timeout."""
        if (word := self._file.wait_at_least(self._offset, within("v", v), deadline_in(timeout))) < v:
            raise self._file.failure(errno.ETIMEDOUT)
        return word


class Counter(Word):
    """A Word in a file of its own, which begins at 0. It is the same counter as that of `regionfs counter` and `wait`."""

    def __init__(self, path: StrPath) -> None:
        self._attach(ObjectFile(path, Kind.COUNTER), 0)

    @property
    def value(self) -> int:
        """It cannot be assigned, because `value += 1` would not be atomic."""
        return self.load()


class Event(_InWord):
    """As multiprocessing.Event, in one word. The word counts the changes, and is odd while the event is set."""

    @overload
    def __init__(self, path: StrPath, /) -> None: ...

    @overload
    def __init__(self, fd: int | HasFileno, offset: int) -> None: ...

    def __init__(self, fd: StrPath | int | HasFileno, offset: int | None = None) -> None:
        if is_path(fd) and offset is None:
            self._attach(ObjectFile(cast(StrPath, fd), Kind.EVENT), 0)
        else:
            self._attach(File(cast(int, fd)), checked_offset(offset))

    def is_set(self) -> bool:
        return self._file.load(self._offset) % 2 == 1

    def set(self) -> None:
        self._become(1)

    def clear(self) -> None:
        self._become(0)

    def wait(self, timeout: float | None = None) -> bool:
        """Returns True once the event is set, even if it is cleared again at once. Returns False after the timeout."""
        deadline, word = deadline_in(timeout), self._file.load(self._offset)
        return word % 2 == 1 or self._file.wait_at_least(self._offset, word + 1, deadline) > word

    def _become(self, parity: int) -> None:
        # This begins with a change and not with a load, so that it is a release even if the event has that state already.
        expected = 1 - parity
        while (word := self._file.compare_and_swap(self._offset, expected, expected + 1)) != expected and word % 2 != parity:
            expected = word
