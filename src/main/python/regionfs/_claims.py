"""The claims of Queue(path), by which an item returns if its task does not finish.

A consumer locks a claim's word, writes the item's place into it, and moves the head with the claim's index. Whoever moves the
head next first makes that claim firm. So after a death at any point, the claim and the head tell whether the item was taken.
A claim that is not 0 and has no lock is a returned item. Whoever locks it has taken the item.
"""

from __future__ import annotations

import errno
from collections.abc import Iterator

from ._calls import WORD_BYTES
from ._files import Descriptor, File
from ._heap import sample
from ._layout import CLAIM_COUNT, CLAIMS, HEAD, Claim, Head


def _offset(index: int) -> int:
    return CLAIMS + index * WORD_BYTES


def _used(reader: Descriptor) -> list[int]:
    return [index for index, word in enumerate(reader.read_words(CLAIMS, CLAIM_COUNT)) if word]


def make_firm(file: File, head: Head) -> None:
    """Comes before each change of the head."""
    if head.claim:
        word = file.load(_offset(head.claim - 1))
        claim = Claim.of(word)
        # The word may be in use for a later item already.
        if word and not claim.is_firm and claim.item == (head.item - 1) % 256 and file.load(HEAD) == head.word():
            file.compare_and_swap(_offset(head.claim - 1), word, claim._replace(is_firm=True).word())


class Claimant(Descriptor):
    """Holds the lock of one claim. Its calls fail if the host has lost that."""

    index: int

    @classmethod
    def of_free_claim(cls, file: File) -> Claimant:
        claimant = cls(file)
        for claimant.index in sample(list(range(CLAIM_COUNT)), CLAIM_COUNT):
            if claimant.try_lock(_offset(claimant.index)):
                if claimant.load(_offset(claimant.index)) == 0:
                    return claimant
                claimant.unlock(_offset(claimant.index))
        raise file.failure(errno.ENOLCK, f"a queue can have {CLAIM_COUNT} tasks at a time")

    def set(self, claim: Claim | None) -> None:
        self.swap(_offset(self.index), claim.word() if claim else 0)

    def leave(self) -> None:
        """Returns the item, if it has one. A close alone would unlock only a moment later."""
        try:
            self.unlock(_offset(self.index))
        finally:
            self.close()


def _without_lock(reader: Descriptor, most_checks: int) -> Iterator[int]:
    return (index for index in sample(_used(reader), most_checks) if reader.other_lock(_offset(index)) is None)


def count_returned(reader: Descriptor) -> int:
    count = 0
    for index in _without_lock(reader, CLAIM_COUNT):
        make_firm(reader, Head.of(reader.load(HEAD)))
        count += Claim.of(reader.load(_offset(index))).is_firm
    return count


def take_returned(reader: Descriptor, most_checks: int) -> tuple[Claimant, Claim] | None:
    for index in _without_lock(reader, most_checks):
        claimant = Claimant(reader)
        claimant.index = index
        if claimant.try_lock(_offset(index)):
            make_firm(claimant, Head.of(claimant.load(HEAD)))
            if (claim := Claim.of(claimant.load(_offset(index)))).is_firm:
                return claimant, claim
            claimant.set(None)
            claimant.leave()
    return None
