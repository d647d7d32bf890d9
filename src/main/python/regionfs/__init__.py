"""Counters, barriers, events, locks and queues for programs on several hosts. They follow those of multiprocessing.

    rank = regionfs.Counter("/mnt/regions/ranks").add(1)
    regionfs.Queue("/mnt/regions/results").put({"rank": rank})
    regionfs.Barrier("/mnt/regions/step", parties=4).wait()

Each object lives in a file, which the first program creates. The file is in a RegionFS mount, or on a local filesystem for the
programs of one machine. Threads, forked children and signal handlers may use an object, and pickle sends it to other processes.

Word, Barrier, Event and Queue can also live inside a file of your own: give a descriptor or a file object, which you keep open,
and an offset that is a multiple of 8. Set the file's size first. Zeros are the initial state. Never write to an object's bytes
through a mapping. A process that sees an update of an object also sees what the updating process wrote to that file before.

publish() makes a directory appear whole, such as new weights, and follow() waits for each such version.

Timeouts are in seconds, and None waits forever. A wait releases the GIL, and lets signal handlers run. Failures are OSErrors.
The manual's page python.md is the reference. The header regionfs.h defines the calls, and the layout of a barrier.
"""

from threading import BrokenBarrierError

from ._barrier import Barrier
from ._lock import Lock
from ._queue import BatchError, Queue
from ._versions import Follower, Version, follow, publish, wait_for_followers
from ._words import Counter, Event, Word

__all__ = [
    "Barrier", "BatchError", "BrokenBarrierError", "Counter", "Event", "Follower", "Lock", "Queue", "Version", "Word", "follow",
    "publish", "wait_for_followers"]
