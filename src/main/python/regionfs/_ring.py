"""Reads the ring of Queue(path), whose links name the records in the order of the puts."""

from __future__ import annotations

import errno
import itertools
from typing import NamedTuple

from ._files import File, SharedDescriptor
from ._layout import HEAD, ITEM_NUMBERS, LAPS, RECORD_NUMBERS, Head, Layout, Link, RecordReader

_LINKS_PER_READ = 512
_MOST_AHEAD_BYTES, _RECORD_BYTES = 32768, 1024


class Ahead(NamedTuple):
    """Records that have been put, and bytes of the heap that were read afterwards. Both hold until the head has passed them."""

    first: int = 0
    links: tuple[Link, ...] = ()
    offset: int = 0
    data: bytes = b""

    def link(self, record: int) -> Link | None:
        index = (record - self.first) % RECORD_NUMBERS
        return self.links[index] if index < len(self.links) else None

    def start_of(self, record: int) -> bytes:
        link = self.link(record)
        at = link.offset - self.offset if link else -1
        return self.data[at:at + _RECORD_BYTES] if at >= 0 else b""


class Tail(NamedTuple):
    """Where a producer expects the next put."""

    record: int
    item: int
    # A head from before.
    head: int
    # The words of the next links.
    links: list[int]


class Ring:
    def __init__(self, file: File, reader: SharedDescriptor, layout: Layout, maxsize: int) -> None:
        self._file, self._reader, self._layout, self._maxsize = file, reader, layout, maxsize
        self.tail: Tail | None = None

    def damaged(self) -> OSError:
        return self._file.failure(errno.EBADMSG, "the queue is damaged: another program has written into its bytes")

    @staticmethod
    def count(tail: Tail) -> int:
        return (tail.item - Head.of(tail.head).item) % ITEM_NUMBERS

    def await_link(self, record: int, deadline: int) -> Link | None:
        """Returns None if the record is not put in time. A link of another lap tells that the record was delivered long ago."""
        offset, lap = self._layout.link(record), self._layout.lap(record)
        if lap:
            word = self._file.wait_at_least(offset, lap << 56, deadline)
        elif Link.of(word := self._file.load(offset)).lap == LAPS - 1:
            word = self._file.wait_change(offset, word, deadline)
        link = Link.of(word)
        return None if link.lap == (lap - 1) % LAPS or link.lap < lap else link

    def read_ahead(self, record: int) -> Ahead:
        """Finds nothing unless that saves calls."""
        layout, reader = self._layout, self._reader()
        words = reader.read_words(layout.link(record), min(_LINKS_PER_READ // 2, layout.links - record % layout.links))
        words = list(itertools.takewhile(lambda word: word >> 56 == layout.lap(record), words))
        if len(words) < 3:
            return Ahead()
        # The first read may have torn a link that was being put.
        links = tuple(map(Link.of, reader.read_words(layout.link(record), len(words))))
        if any(link.lap != layout.lap(record) for link in links):
            return Ahead()
        near = [link.offset for link in links if 0 <= link.offset - links[0].offset < _MOST_AHEAD_BYTES]
        is_small = len(near) > 1 and (max(near) - near[0]) / (len(near) - 1) <= _RECORD_BYTES
        return Ahead(record, links, near[0], reader.read(near[0], max(near) - near[0] + _RECORD_BYTES) if is_small else b"")

    def find_tail(self) -> Tail:
        known = self.tail
        while True:
            word = self._file.load(HEAD)
            head = Head.of(word)
            is_ahead = known is not None and (known.record - head.record) % RECORD_NUMBERS <= self._layout.links
            record, links = self._scan(known.record if known and is_ahead else head.record)
            # A read can tear a word, but not its lap.
            last = Link.of(self._file.load(self._layout.link(record - 1))) if record != head.record else None
            if links and (not last or last.lap == self._layout.lap(record - 1)):
                self.tail = tail = Tail(record, last.end if last else head.item, word, links)
                return tail
            if not known and self._file.load(HEAD) == word:
                raise self.damaged()
            known = None

    def _scan(self, record: int) -> tuple[int, list[int]]:
        """The first record from here on that is not put, and the next links. Without any, the ring has moved on meanwhile."""
        layout, wanted = self._layout, _LINKS_PER_READ
        while True:
            lap = layout.lap(record)
            words = self._reader().read_words(layout.link(record), min(wanted, layout.links - record % layout.links))
            filled = next((index for index, word in enumerate(words) if word >> 56 != lap), len(words))
            record = (record + filled) % RECORD_NUMBERS
            if filled < len(words):
                is_next = words[filled] >> 56 == (lap - 1) % LAPS
                return record, words[filled:filled + _LINKS_PER_READ] if is_next else []
            wanted *= 2

    def progress_of_consumers(self) -> tuple[int, int] | None:
        head = Head.of(self._file.load(HEAD))
        if (link := self.await_link(head.record, 0)) is None:
            return None
        left = (link.end - head.item) % ITEM_NUMBERS
        bounds = RecordReader(self._reader(), link.offset, b"").bounds(left, left)
        return head.word(), bounds[-1] - bounds[0] if bounds else 0

    def progress_of_producers(self) -> tuple[int, int] | None:
        tail = self.find_tail()
        return (tail.record, 0) if self.count(tail) < self._maxsize else None
