"""The barrier of regionfs.h, which explains the fields of its word."""

from __future__ import annotations

import errno
from contextlib import suppress
from threading import BrokenBarrierError
from typing import cast, overload

from ._calls import (
    ADD_AND_WAIT, FOREVER, PARTY, RELAXED, ROUND_UP, WAIT_AT_LEAST, WORD_VALUES, deadline_in, has_passed, round_up, within)
from ._files import File, HasFileno
from ._paths import Kind, ObjectFile, Shared, StrPath, is_path
from ._seats import MOST_PARTIES, Seat, Seats
from ._words import checked_offset


class Barrier(Shared):
    """As multiprocessing.Barrier. It is the same barrier as that of regionfs.h, and of `regionfs barrier`.

    All who use it give the same number of parties. A party that dies before its round is complete breaks the barrier.
    """

    _GENERATION_SHIFT, _MARK_SHIFT, _ROUNDS = 48, 42, 64
    # An arrival learns only from the answer that the barrier was broken. So the first wait is short.
    _FIRST_WAIT_SECONDS = 0.1
    _WATCH_SECONDS = 0.5

    @overload
    def __init__(self, path: StrPath, /, parties: int) -> None: ...

    @overload
    def __init__(self, fd: int | HasFileno, offset: int, parties: int) -> None: ...

    def __init__(self, fd: StrPath | int | HasFileno, offset: int | None = None,  # type: ignore[misc]
                 parties: int | None = None) -> None:
        if is_path(fd) and (offset is None) != (parties is None):
            parties = within("parties", cast(int, offset if parties is None else parties), 1, MOST_PARTIES)
            self._attach(ObjectFile(cast(StrPath, fd), Kind.BARRIER, parties), 0, parties)
        elif parties is None:
            raise TypeError("give a path and the number of parties, or a descriptor, an offset and that number")
        else:
            self._attach(File(cast(int, fd)), checked_offset(offset), within("parties", parties, 1, 2**31 - 1))

    def _attach(self, file: File, offset: int, parties: int) -> None:
        self._file, self._offset, self._parties = self._arguments = file, offset, parties
        self._seats = Seats(file, parties) if isinstance(file, ObjectFile) else None
        if self._seats:
            # The word comes first. Once anybody can arrive, the file no longer counts as a copy.
            word = file.load(offset)
            self._seats.if_copied(lambda: file.compare_and_swap(offset, word, self._emptied(word)))

    @property
    def parties(self) -> int:
        return self._parties

    @property
    def n_waiting(self) -> int:
        word = self._load()
        return 0 if self._is_broken(word) else word % self._parties

    @property
    def broken(self) -> bool:
        return self._is_broken(self._load())

    def wait(self, timeout: float | None = None) -> int:
        """Waits until all parties have arrived, and returns this one's index from 0 to parties - 1.

        Afterwards each party sees what all parties wrote to this file before. All parties of a round pass, or all get
        BrokenBarrierError. A timeout breaks the barrier for all, and so does an exception such as KeyboardInterrupt.
        """
        deadline = deadline_in(timeout)
        try:
            seat = self._seats.take(self._break_before) if self._seats else None
            ticket, word = self._meet(seat, deadline)
            if self._seats and seat:
                self._seats.give(seat, word)
        except BaseException:
            with suppress(OSError, ValueError):  # the first failure says more
                self.abort()
            raise
        if self._is_broken(ticket) or (
                self._generation(word) != self._generation(ticket) and self._mark(word) == self._round(ticket)):
            raise BrokenBarrierError("a party has died or timed out, or has aborted or reset the barrier")
        return ticket % self._parties

    def abort(self) -> None:
        """Breaks the barrier: all who wait, and all who come before a reset, get BrokenBarrierError."""
        self._break_before(WORD_VALUES)

    def reset(self) -> None:
        """Makes the barrier empty and usable. All who wait get BrokenBarrierError."""
        word = self._load()
        while self._is_broken(word) or word % self._parties:
            expected, word = word, self._file.compare_and_swap(self._offset, word, self._emptied(word))
            if word == expected:
                return

    def close(self) -> None:
        if self._seats:
            self._seats.close()
        super().close()

    def _load(self) -> int:
        """The word, after the round of a dead party is broken."""
        word = self._file.load(self._offset)
        end = round_up(word + 1, self._parties)
        return self._break_before(end) if self._seats and self._seats.has_dead(end) else word

    def _meet(self, seat: Seat | None, deadline: int) -> tuple[int, int]:
        """Returns the word before this arrival, and a word after the end of its round."""
        soon = min(deadline, deadline_in(self._FIRST_WAIT_SECONDS))
        call = self._file.perform(ADD_AND_WAIT, self._offset, 1, self._parties, soon, ROUND_UP | PARTY)
        ticket, word = call.old, call.current
        end = round_up(ticket + 1, self._parties)
        while word < end and not self._is_broken(ticket):
            if seat and seat.next_is_dead(end):
                return ticket, self._break_before(end)
            until = min(deadline, deadline_in(self._WATCH_SECONDS) if seat else FOREVER)
            word = self._file.perform(WAIT_AT_LEAST, self._offset, self._parties, end, until, PARTY).current
            if word < end and has_passed(deadline):
                word = self._break_before(end)
        return ticket, word

    def _break_before(self, end: int) -> int:
        """Breaks the barrier unless its word has reached the end. Returns the word."""
        word = self._file.load(self._offset)
        while word < end and not self._is_broken(word):
            broken = self._broken(word)
            # No release, so that a party whose stores were lost can still end the others' waits.
            if self._file.compare_and_swap(self._offset, word, broken, RELAXED) == word:
                return broken
            word = self._file.load(self._offset)
        return word

    def _emptied(self, word: int) -> int:
        broken = self._broken(word)
        mark = self._mark(broken)
        first = (self._generation(broken) + 1) << self._GENERATION_SHIFT | mark << self._MARK_SHIFT
        if first >= WORD_VALUES:
            raise OSError(errno.EOVERFLOW, "the barrier has been reset 32,767 times: use another word")
        return round_up(first, self._ROUNDS * self._parties) + mark * self._parties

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
