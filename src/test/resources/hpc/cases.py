"""Runs the cases of an MPI program that the command line names, in a plain directory and on RegionFS."""

import sys
from pathlib import Path

from mpi4py import MPI

world = MPI.COMM_WORLD
rank, ranks = world.rank, world.size


def run(*cases):
    """Prints a line for each case and directory. A case returns what its rank has found wrong, if anything."""
    hosts = len(set(world.allgather(MPI.Get_processor_name())))
    for directory in Path("plain").resolve(), Path("regions").resolve():
        for case in (case for case in cases if case.__name__ in sys.argv[1:]):
            path = directory / case.__name__
            faults = [fault for fault in world.allgather(case(str(path))) if fault]
            if rank == 0:
                print(f"{directory.name}: {case.__name__} on {hosts} hosts: {faults[0] if faults else 'correct'}", flush=True)
                path.unlink()
            world.Barrier()
