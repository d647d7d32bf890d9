"""The queue's methods, which are the same for both of its layouts."""

from __future__ import annotations

import io
import operator
import pickle
import queue
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any, Generic, TypeVar, cast, overload

from . import _slots
from ._calls import deadline_in, within
from ._files import File, HasFileno
from ._layout import MOST_ITEMS
from ._paths import Kind, ObjectFile, Shared, StrPath, is_path
from ._records import Records
from ._words import checked_offset

T = TypeVar("T")
_PICKLE_PROTOCOL = 5  # the hosts may have different versions of Python


class BatchError(pickle.UnpicklingError):
    """Queue.get_many() could not unpickle its whole batch. This has the good items, and an error for each bad one."""

    def __init__(self, items: list[Any], errors: list[Exception]) -> None:
        super().__init__(items, errors)
        self.items, self.errors = items, errors

    def __str__(self) -> str:
        return f"{len(self.errors)} of {len(self.items + self.errors)} items cannot be unpickled; the others are in .items"


class Queue(Shared, Generic[T]):
    """As multiprocessing.Queue. A killed program blocks nobody: its last put or get has happened completely or not at all.

    Queue(path, maxsize=0) takes any object that can be pickled. A maxsize of 0 means 1,048,576. Unpickling runs code, so the
    file has mode 0600. One that another user owns or can write is refused, unless trust_others is true.

    Queue(fd, offset, maxsize, item_bytes=4096) takes bytes, and lives in Queue.size(maxsize, item_bytes) bytes of that file.
    It opens the file again for its own use. As any close of the file does, closing it ends the process's lockf() locks.

    Items are delivered in the order of the puts, and waiting consumers are served in turn.
    """

    @overload
    def __init__(self: Queue[Any], path: StrPath, /, maxsize: int = 0, *, trust_others: bool = False) -> None: ...

    @overload
    def __init__(self: Queue[bytes], fd: int | HasFileno, offset: int, maxsize: int, item_bytes: int = 4096) -> None: ...

    def __init__(self, fd: StrPath | int | HasFileno, offset: int | None = None,  # type: ignore[misc]
                 maxsize: int | None = None, item_bytes: int | None = None, *, trust_others: bool = False) -> None:
        if is_path(fd) and item_bytes is None and None in (offset, maxsize):
            maxsize = within("maxsize", max(offset or maxsize or 0, 0), 0, MOST_ITEMS) % MOST_ITEMS
            self._attach(ObjectFile(cast(StrPath, fd), Kind.QUEUE, maxsize, private=not trust_others), maxsize)
        elif maxsize is None:
            raise TypeError("give a path, or a descriptor, an offset and maxsize")
        else:
            item_bytes = operator.index(4096 if item_bytes is None else item_bytes)
            self._attach(File(cast(int, fd)), operator.index(maxsize), (checked_offset(offset), item_bytes))

    def _attach(self, file: File, maxsize: int, slots: tuple[int, int] | None = None) -> None:
        self._file, self._arguments = file, (file, maxsize, slots)
        self._store: _slots.Slots | Records = (
            _slots.Slots(file, slots[0], maxsize, slots[1]) if slots else Records(file, maxsize or MOST_ITEMS))
        self._pickles = slots is None
        self._closed = False

    @classmethod
    def size(cls, maxsize: int, item_bytes: int = 4096) -> int:
        """The bytes that Queue(fd, …) takes in its file. That is a multiple of 8."""
        return _slots.size(maxsize, item_bytes)

    def put(self, obj: T, block: bool = True, timeout: float | None = None) -> None:
        """Raises queue.Full if there is no room in time."""
        self.put_many([obj], block, timeout)

    def put_many(self, objs: Iterable[T], block: bool = True, timeout: float | None = None) -> None:
        """Puts all in one step, or none. Raises queue.Full if there is no room for all in time."""
        self._check_open()
        deadline = deadline_in(timeout if block else 0)
        items = [pickle.dumps(obj, _PICKLE_PROTOCOL) if self._pickles else memoryview(cast(bytes, obj)).tobytes() for obj in objs]
        if len(items) > self._store.maxsize:
            raise ValueError(f"{len(items)} items never fit, because the queue's maxsize is {self._store.maxsize}")
        if items and not self._store.put(items, deadline):
            raise queue.Full

    def get(self, block: bool = True, timeout: float | None = None) -> T:
        """Raises queue.Empty if there is no item in time. The item is gone if this program then dies."""
        return self._load(self._take(1, block, timeout)[0])

    def get_many(self, max_items: int, block: bool = True, timeout: float | None = None) -> list[T]:
        """Waits for one item as get() does, and takes up to max_items of those that are there.

        If some of them cannot be unpickled, it raises BatchError, which has the others.
        """
        objects, errors = [], []
        for item in self._take(within("max_items", max_items, 1), block, timeout):
            try:
                objects.append(self._load(item))
            except Exception as error:
                errors.append(error)
        if errors:
            raise BatchError(objects, errors) from errors[0]
        return objects

    def _take(self, max_items: int, block: bool, timeout: float | None) -> list[bytes]:
        self._check_open()
        items = self._store.get(max_items, deadline_in(timeout if block else 0))
        if items is None:
            raise queue.Empty
        return items

    def _load(self, item: bytes) -> T:
        return cast(T, pickle.loads(item) if self._pickles else item)

    @contextmanager
    def task(self, block: bool = True, timeout: float | None = None) -> Iterator[T]:
        """As get(), but the item returns to the queue if the block raises, or if this program or its host dies in it.

        The end of the block raises OSError if this host has lost the item meanwhile. Another consumer may then get it too.
        """
        self._check_open()
        if not isinstance(self._store, Records):
            raise io.UnsupportedOperation("a queue inside another file has no room for tasks: use Queue(path)")
        with self._store.task(deadline_in(timeout if block else 0)) as item:
            if item is None:
                raise queue.Empty
            yield pickle.loads(item)

    def put_nowait(self, obj: T) -> None:
        self.put(obj, block=False)

    def get_nowait(self) -> T:
        return self.get(block=False)

    def qsize(self) -> int:
        """Approximate while others use the queue, as are empty() and full(). Running tasks do not count."""
        return self._store.count()

    def empty(self) -> bool:
        return self.qsize() == 0

    def full(self) -> bool:
        return self._store.is_full()

    def close(self) -> None:
        """Ends this process's use of the queue. The items stay, and so does the caller's descriptor."""
        self._closed = True
        self._store.close()
        super().close()

    def _check_open(self) -> None:
        if self._closed:
            raise ValueError("the queue is closed")
