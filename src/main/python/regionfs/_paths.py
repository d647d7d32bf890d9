"""Files that hold one object each.

    offset  0  the word of a counter, a barrier or an event, where C and the shell find it
            8  the label: "RFS" and the kind in the upper half, and the parameter in the lower
           16  a random number, which tells this file from a later one of its name
           24  four words of the kind's own
           56  unused
           64  further data of the kind

Each step of the creation is atomic, and any program may repeat it. So programs may race, and may be killed at any point.
"""

from __future__ import annotations

import enum
import errno
import os
import stat
from collections.abc import Callable
from typing import TypeVar, Union

from ._calls import WORD_BYTES
from ._files import Descriptor, File, OwnedFile, replaced

StrPath = Union[str, bytes, "os.PathLike[str]", "os.PathLike[bytes]"]
OWN_WORDS, HEAD_BYTES = 24, 64
_LABEL, _IDENTITY = 8, 16
_MAGIC = int.from_bytes(b"RFS", "big")


class Kind(enum.IntEnum):
    """The numbers are stored. A new layout of a kind needs a new number."""

    COUNTER = 1
    BARRIER = 2
    EVENT = 3
    LOCK = 4
    QUEUE = 5
    VERSIONS = 6


def is_path(place: object) -> bool:
    return isinstance(place, (str, bytes, os.PathLike))


def _describe(label: int) -> str:
    kind, parameter = label >> 32 & 0xFF, label % 2**32
    if label >> 40 != _MAGIC:
        return "other data"
    if kind not in list(Kind):
        return "an object of a later RegionFS"
    return {Kind.COUNTER: "a counter", Kind.BARRIER: f"a barrier of {parameter} parties", Kind.EVENT: "an event",
            Kind.LOCK: "a lock", Kind.QUEUE: f"a queue with maxsize {parameter}", Kind.VERSIONS: "a list of versions"}[Kind(kind)]


class ObjectFile(OwnedFile):
    def __init__(self, path: StrPath, kind: Kind, parameter: int = 0, private: bool = False, creates: bool = True,
                 identity: int = 0) -> None:
        """A private file may be writable by this user only. With an identity, this opens only that file, and changes nothing."""
        self._path = os.path.join(os.getcwd(), os.fsdecode(path)) if not os.path.isabs(path) else os.fsdecode(path)
        self._arguments = kind, parameter, private
        mode = 0o600 if kind == Kind.QUEUE else 0o666
        super().__init__(os.open(self._path, os.O_RDWR | (os.O_CREAT if creates else 0), mode))
        try:
            status = os.fstat(self.fileno())
            if not stat.S_ISREG(status.st_mode):
                raise self.failure(errno.EINVAL, "the file is not a regular file")
            self.check_filesystem()
            if private and (status.st_uid != os.geteuid() or status.st_mode & (stat.S_IWGRP | stat.S_IWOTH)):
                raise self.failure(errno.EACCES, "another user owns the file or can write it, and unpickling its items would "
                                                 "run that user's code: pass trust_others=True to accept that")
            if identity and (status.st_size < HEAD_BYTES or self.load(_IDENTITY) != identity):
                raise replaced(self)
            self.identity = identity or self._set_up(kind, (_MAGIC << 8 | kind) << 32 | parameter)
        except BaseException:
            self.close()
            raise

    def _set_up(self, kind: Kind, label: int) -> int:
        # The commands `counter`, `wait` and `barrier` make files of one word.
        sizes = (0, WORD_BYTES) if kind in (Kind.COUNTER, Kind.BARRIER) else (0,)
        direct = Descriptor(self)
        if self.size() in sizes:
            direct.write(HEAD_BYTES - 1, b"\0")  # unlike a truncation, this cannot undo a faster program's work
        # Others change the rest only after the label, so the label is read last.
        head = direct.read(0, HEAD_BYTES + 1)
        is_blank = len(head) == HEAD_BYTES and not any(head[sizes[-1]:_LABEL] + head[_IDENTITY:])
        found = self.load(_LABEL) if len(head) >= HEAD_BYTES else 0
        if found == 0 and is_blank:
            found = self.compare_and_swap(_LABEL, 0, label) or label
        if found != label:
            raise ValueError(f"{self._path} holds {_describe(found)}, not {_describe(label)}")
        own = int.from_bytes(os.urandom(WORD_BYTES), "big") | 1
        return self.load(_IDENTITY) or self.compare_and_swap(_IDENTITY, 0, own) or own

    def __reduce__(self) -> tuple[Callable[..., File], tuple[object, ...]]:
        return ObjectFile, (self._path, *self._arguments, False, self.identity)


S = TypeVar("S", bound="Shared")


def _attached(kind: type[S], *arguments: object) -> S:
    shared = kind.__new__(kind)
    shared._attach(*arguments)
    return shared


class Shared:
    """An object in a file. Pickling passes the arguments of _attach() on, and each process has its own further state."""

    _file: File
    _arguments: tuple[object, ...]
    _attach: Callable[..., None]

    def close(self) -> None:
        """Closes the descriptors that the object has opened. The file and its content stay."""
        self._file.close()

    def __reduce__(self) -> tuple[Callable[..., Shared], tuple[object, ...]]:
        return _attached, (type(self), *self._arguments)
