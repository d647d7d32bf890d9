"""Directories that appear whole, such as a model's weights, and the programs that follow them.

The versions are numbered subdirectories. Beside them is the file .versions. Its first word has the newest number, and in its low
bits how many followers have got that version. A user of a version names it in a seat (_seats.py), and then reads the floor.
A publisher raises the floor, and then reads the seats. So it never removes a version that somebody has got.
"""

from __future__ import annotations

import errno
import os
import re
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NoReturn

from ._calls import ADD, FOREVER, WORD_BYTES, deadline_in, has_passed, within
from ._files import Descriptor
from ._lock import WordLock
from ._paths import OWN_WORDS, Kind, ObjectFile, StrPath
from ._seats import Seat, is_named

_STATE = ".versions"
_NEWEST, _FLOOR = 0, OWN_WORDS
_COUNT_BITS = 24
# A publisher locks the word of its draft's number, far behind the file's end.
_DRAFT_LOCKS = 2**32
_DRAFT, _REMOVED, _VERSION = re.compile(r"\.new-([0-9]{1,15})"), re.compile(r"\.old-.*"), re.compile(r"[1-9][0-9]{0,11}")
_SEALED = "user.regionfs.sealed"
_USUAL_FOLLOWERS = 128
_POLL_SECONDS = 0.05


def _directory(path: StrPath) -> Path:
    return Path(os.fsdecode(path)).absolute()


@contextmanager
def publish(path: StrPath, keep: int = 2) -> Iterator[Path]:
    """Gives an empty directory. When the block ends, its files are sealed, and it becomes the newest version in `path`.

    If the block raises or the program dies, no version appears. Versions before the last `keep` are removed, unless they are in
    use. The directory `path` is created if it is missing. Keep nothing else in it.
    """
    keep, root = within("keep", keep, 1), _directory(path)
    root.mkdir(parents=True, exist_ok=True)
    if not (root / _STATE).exists():
        with suppress(OSError):  # it was not set
            os.removexattr(root, _SEALED)
    state = ObjectFile(root / _STATE, Kind.VERSIONS)
    own, number = Descriptor(state), int.from_bytes(os.urandom(6), "big")
    draft = root / f".new-{number}"
    try:
        _remove_drafts(root, own)
        if not own.try_lock(_DRAFT_LOCKS + number * WORD_BYTES):
            raise state.failure(errno.EBUSY, "another program has locked the file")
        draft.mkdir()
        try:
            yield draft
            if not state.local:
                _seal(draft)
            _commit(root, draft, state, own, keep)
        finally:
            if not own.closed:  # or this is a forked child
                _remove(draft)
                _empty_trash(root)
    finally:
        own.close()
        state.close()


def _seal(directory: Path) -> None:
    for entry in list(os.scandir(directory)):
        if entry.is_dir(follow_symlinks=False):
            _seal(Path(entry.path))
        elif entry.is_file(follow_symlinks=False):
            os.setxattr(entry.path, _SEALED, b"1")


def _commit(root: Path, draft: Path, state: ObjectFile, own: Descriptor, keep: int) -> None:
    lock = WordLock(state, _NEWEST)
    request = lock.request()
    try:
        request.wait(FOREVER)
        # This fails if the host has lost the draft's lock. Another publisher may then have removed a part of the draft.
        announced = own.load(_NEWEST) >> _COUNT_BITS
        numbers = sorted(int(name) for name in os.listdir(root) if _VERSION.fullmatch(name))
        numbers.append(max([announced, *numbers]) + 1)
        draft.rename(root / str(numbers[-1]))
        request.descriptor.swap(_NEWEST, numbers[-1] << _COUNT_BITS)
        if (old := numbers[:-keep]) and old[-1] >= own.load(_FLOOR):
            request.descriptor.swap(_FLOOR, old[-1] + 1)
        for number in old:
            if not is_named(own, number):
                _remove(root / str(number))
    finally:
        lock.leave(request)


def _remove(directory: Path) -> None:
    """Nobody sees a part of it."""
    with suppress(OSError):  # it is gone, or the next publisher tries again
        directory.rename(directory.with_name(f".old-{os.urandom(8).hex()}"))


def _remove_drafts(root: Path, own: Descriptor) -> None:
    for name in os.listdir(root):
        if (draft := _DRAFT.fullmatch(name)) and own.other_lock(_DRAFT_LOCKS + int(draft[1]) * WORD_BYTES) is None:
            _remove(root / name)
    _empty_trash(root)


def _empty_trash(root: Path) -> None:
    for name in filter(_REMOVED.fullmatch, os.listdir(root)):
        shutil.rmtree(root / name, ignore_errors=True)


def wait_for_followers(path: StrPath, count: int, timeout: float | None = None) -> bool:
    """Waits until so many followers have got the newest version. Returns False after the timeout."""
    deadline, count = deadline_in(timeout), within("count", count, 0, 2**_COUNT_BITS - 1)
    state = ObjectFile(_directory(path) / _STATE, Kind.VERSIONS, creates=False)
    newest = state.load(_NEWEST) >> _COUNT_BITS
    while (word := state.wait_at_least(_NEWEST, newest << _COUNT_BITS | count, deadline)) % 2**_COUNT_BITS < count:
        if has_passed(deadline):
            return False
        newest = word >> _COUNT_BITS
    return True


class Version:
    """A published directory. It is not removed until this object is closed or dropped, or its process has died."""

    def __init__(self, number: int, path: Path, seat: Seat) -> None:
        self.number, self.path, self._seat = number, path, seat

    def close(self) -> None:
        """Files that are open or mapped stay readable."""
        if not self._seat.closed:
            with suppress(OSError):  # the close is enough, but takes effect a moment later
                self._seat.unlock(self._seat.offset)
            self._seat.close()

    def __repr__(self) -> str:
        return f"Version({self.number}, {str(self.path)!r})"

    def __reduce__(self) -> NoReturn:
        raise TypeError("a version belongs to its process: send its path, or call follow() there")


class Follower(Iterator[Version]):
    """What follow() returns. One thread at a time may use it."""

    def __init__(self, root: Path, timeout: float | None, after: int = 0) -> None:
        self._root, self._timeout, self._number = root, timeout, after
        self._state: ObjectFile | None = None
        self._current: Version | None = None

    def __next__(self) -> Version:
        if version := self.poll(self._timeout):
            return version
        raise TimeoutError(errno.ETIMEDOUT, "no new version has been published in time", str(self._root))

    def poll(self, timeout: float | None = 0) -> Version | None:
        """Returns the newest version, or None if there is no new one in time."""
        deadline = deadline_in(timeout)
        if not (state := self._open(deadline)):
            return None
        number = state.wait_at_least(_NEWEST, (self._number + 1) << _COUNT_BITS, deadline) >> _COUNT_BITS
        if number <= self._number:
            return None
        seat, counted = Seat(state, _USUAL_FOLLOWERS), 0
        while True:
            seat.announce(number)
            if number < seat.load(_FLOOR):
                number = seat.load(_NEWEST) >> _COUNT_BITS
            elif counted == number or (counted := seat.perform(ADD, _NEWEST, 1).old >> _COUNT_BITS) == number:
                break
            else:  # it has counted for a newer version
                number = counted
        self._number, self._current = number, Version(number, self._root / str(number), seat)
        return self._current

    def _open(self, deadline: int) -> ObjectFile | None:
        """Only a publisher creates the file, so that a follower's host does not become its home."""
        while not self._state:
            try:
                self._state = ObjectFile(self._root / _STATE, Kind.VERSIONS, creates=False)
            except FileNotFoundError:
                if has_passed(deadline):
                    return None
                time.sleep(_POLL_SECONDS)
        return self._state

    def __reduce__(self) -> tuple[type[Follower], tuple[object, ...]]:
        return Follower, (self._root, self._timeout, self._number)


def follow(path: StrPath, timeout: float | None = None) -> Follower:
    """Iterates over the versions in `path`, from the newest on, and waits for each next one. A slow follower skips versions.

    If none comes within the timeout, the iterator raises TimeoutError.
    """
    return Follower(_directory(path), timeout)
