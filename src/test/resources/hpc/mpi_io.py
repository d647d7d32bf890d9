"""MPI-IO and parallel HDF5: all ranks write one file, and each checks what the others have written."""

import h5py
import numpy
from cases import rank, ranks, run, world
from mpi4py import MPI

# A block is no multiple of a page, so that the ranks share pages.
BLOCK, BLOCKS = 250, 400
RECORDS = 100
WHOLE = numpy.arange(BLOCKS * ranks * BLOCK, dtype="i4").reshape(BLOCKS, ranks, BLOCK)


def create(path):
    return MPI.File.Open(world, path, MPI.MODE_CREATE | MPI.MODE_RDWR)


def view_blocks_of(file, owner):
    strided = MPI.INT.Create_vector(BLOCKS, BLOCK, BLOCK * ranks).Commit()
    file.Set_view(owner * BLOCK * 4, MPI.INT, strided)
    strided.Free()


def synchronise(file):
    """MPI promises that a rank sees the writes of others only after this sequence."""
    file.Sync()
    world.Barrier()
    file.Sync()


def strided(path, write, read):
    file = create(path)
    view_blocks_of(file, rank)
    write(file, WHOLE[:, rank].copy())
    synchronise(file)
    other = (rank + 1) % ranks
    view_blocks_of(file, other)
    found = numpy.zeros((BLOCKS, BLOCK), "i4")
    read(file, found)
    file.Close()
    if not numpy.array_equal(found, WHOLE[:, other]):
        return "wrong blocks of another rank"
    return None if numpy.array_equal(numpy.fromfile(path, "i4"), WHOLE.ravel()) else "wrong file"


def collective(path):
    return strided(path, MPI.File.Write_all, MPI.File.Read_all)


def independent(path):
    return strided(path, MPI.File.Write, MPI.File.Read)


def shared_pointer(path):
    file = create(path)
    for record in range(RECORDS):
        file.Write_shared(numpy.full(BLOCK, record * ranks + rank, "i4"))
    world.Barrier()
    file.Write_ordered(numpy.full(BLOCK, RECORDS * ranks + rank, "i4"))
    file.Close()
    world.Barrier()
    records = numpy.fromfile(path, "i4").reshape(-1, BLOCK)
    numbers = list(records[:, 0])
    if (records != records[:, :1]).any() or sorted(numbers) != list(range((RECORDS + 1) * ranks)):
        return "records are torn, lost or repeated"
    return None if numbers[-ranks:] == sorted(numbers)[-ranks:] else "ordered records are out of order"


def atomic_mode(path):
    """All ranks overwrite and read the same strided blocks at once."""
    file = create(path)
    file.Set_atomicity(True)
    view_blocks_of(file, 0)
    found, mixed = numpy.zeros(BLOCKS * BLOCK, "i4"), False
    for turn in range(20):
        world.Barrier()
        file.Write_at(0, numpy.full(found.size, turn * ranks + rank, "i4"))
        file.Read_at(0, found)
        mixed |= (found != found[0]).any() or found[0] // ranks != turn
    file.Close()
    return "a read has mixed several writes" if mixed else None


def parallel_hdf5(path):
    with h5py.File(path, "w", driver="mpio", comm=world) as file:
        file.create_dataset("independent", WHOLE.shape, "i4")[:, rank] = WHOLE[:, rank]
        for name, options in ("collective", {}), ("compressed", {"chunks": (50, ranks, BLOCK), "compression": "gzip"}):
            dataset = file.create_dataset(name, WHOLE.shape, "i4", **options)
            with dataset.collective:
                dataset[:, rank] = WHOLE[:, rank]
    with h5py.File(path, "r", driver="mpio", comm=world) as file:
        wrong = [name for name in ("independent", "collective", "compressed") if not numpy.array_equal(file[name], WHOLE)]
    return f"wrong datasets {wrong}" if wrong else None


run(collective, independent, shared_pointer, atomic_mode, parallel_hdf5)
