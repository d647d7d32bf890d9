"""large_array.py fill|add|check ARRAY [TABLE]: changes each page of a mapped array, or checks what 'fill' and 'add' have left.

With a table, another process scans that file meanwhile. It keeps the job at its memory limit, with pages that need no twins.
"""
import mmap
import os
import random
import signal
import sys

MIB = 1 << 20
step, block = sys.argv[1], random.Random(1).randbytes(2 * MIB)
array = mmap.mmap(os.open(sys.argv[2], os.O_RDWR), 0)


def scan(path):
    table = mmap.mmap(os.open(path, os.O_RDONLY), 0, prot=mmap.PROT_READ)
    parent = os.getppid()
    while os.getppid() == parent:
        table[::mmap.PAGESIZE]
    os._exit(0)


def marked(data):
    changed = bytearray(data)
    changed[::512] = bytes(255 - byte for byte in changed[::512])
    return changed


scanner = sys.argv[3:] and (os.fork() or scan(sys.argv[3]))
for number in range(len(array) // MIB):
    part, filling = slice(number * MIB, (number + 1) * MIB), block[number:number + MIB]
    if step == "check":
        assert array[part] == marked(filling), f"MiB {number} is wrong"
    else:
        array[part] = filling if step == "fill" else marked(array[part])
array.flush()
if scanner:
    os.kill(scanner, signal.SIGTERM)
    assert os.waitpid(scanner, 0)[1] == signal.SIGTERM, "the scan has failed"
