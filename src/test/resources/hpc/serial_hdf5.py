"""Serial HDF5 in one process per host. MPI only starts the processes and orders their steps."""

import importlib
import os
import time

import numpy
from cases import rank, ranks, run, world

# With this variable, Debian's h5py would load the parallel library.
del os.environ["OMPI_COMM_WORLD_SIZE"]
h5py = importlib.import_module("h5py")
assert not h5py.get_config().mpi

DATA = numpy.arange(500_000)
ROWS, COLUMNS = 300, 1000


def take_turns(path):
    """Each host in turn checks the datasets of the earlier ones, and adds its own."""
    wrong = []
    for turn in range(2 * ranks):
        if turn % ranks == rank:
            with h5py.File(path, "a") as file:
                wrong += [n for n in range(turn) if not numpy.array_equal(file[str(n)], DATA + n)]
                file.create_dataset(str(turn), data=DATA + turn, compression="gzip" if turn % 2 else None)
        world.Barrier()
    return f"wrong datasets {wrong}" if wrong else None


def opens(path, mode):
    try:
        h5py.File(path, mode).close()
        return True
    except BlockingIOError:
        return False


def locking(path):
    """A writer excludes everybody, and a reader excludes writers."""
    admitted = []
    for held in "w", "r":
        file = h5py.File(path, held) if rank == 0 else None
        world.Barrier()
        if rank == 1:
            admitted += [(held, mode) for mode in ("r", "r+") if opens(path, mode)]
        world.Barrier()
        if rank == 0:
            file.close()
    world.Barrier()
    return f"admitted {admitted}" if rank == 1 and (admitted != [("r", "r")] or not opens(path, "r+")) else None


def append_rows(path):
    with h5py.File(path, "w", libver="latest") as file:
        rows = file.create_dataset("rows", (0, COLUMNS), "i8", maxshape=(None, COLUMNS), chunks=(3, COLUMNS))
        file.swmr_mode = True
        world.Barrier()
        world.Barrier()
        for row in range(ROWS):
            rows.resize(row + 1, axis=0)
            rows[row] = row + 1
            rows.flush()
            time.sleep(0.002)
        world.Barrier()


def follow_rows(path):
    world.Barrier()
    with h5py.File(path, "r", libver="latest", swmr=True) as file:
        rows, seen, wrong = file["rows"], 0, []
        world.Barrier()
        while seen < ROWS:
            rows.refresh()
            wrong += [row for row in range(seen, len(rows)) if (rows[row] != row + 1).any()]
            seen = len(rows)
    world.Barrier()
    return f"wrong rows {wrong}" if wrong else None


def swmr(path):
    return append_rows(path) if rank == 0 else follow_rows(path)


def swmr_from_another_host(path):
    """The writer is not on the host that stores the file."""
    if rank == 1:
        open(path, "w").close()
    world.Barrier()
    return swmr(path)


run(take_turns, locking, swmr, swmr_from_another_host)
