"""Descriptors that one call at a time uses."""

from __future__ import annotations

import errno
from collections.abc import Callable
from typing import Generic, TypeVar

from ._calls import deadline_in, has_passed
from ._files import Descriptor

D = TypeVar("D", bound=Descriptor)

# A host loses its locks after 10 s without the metadata service.
_TRUSTED_SECONDS = 2


def _has_kept_locks(descriptor: Descriptor) -> bool:
    try:
        descriptor.load(0)
    except OSError as error:
        if error.errno != errno.EIO:
            raise
        return False
    return True


class Pool(Generic[D]):
    """Gives each thread and each signal handler a descriptor of its own, without a lock for which a handler could wait."""

    def __init__(self, make: Callable[[], D]) -> None:
        self._make = make
        self._idle: list[tuple[D, int]] = []
        self._closed = False

    def take(self) -> D:
        while True:
            try:
                descriptor, trusted_until = self._idle.pop()
            except IndexError:
                return self._make()
            if not descriptor.closed and (not has_passed(trusted_until) or _has_kept_locks(descriptor)):
                return descriptor

    def give(self, descriptor: D) -> None:
        self._idle.append((descriptor, deadline_in(_TRUSTED_SECONDS)))
        if self._closed:
            self.close()

    def close(self) -> None:
        self._closed = True
        self._idle.clear()  # which closes them
