"""Moves a file between two hosts, alone and while it is read. Prints, in JSON, bytes per second; 'new_memory' is how fast
this machine gives a program memory.

    moving.py REGIONFS FILE HOST OTHER-HOST
"""
import json
import mmap
import os
import subprocess
import sys
import threading
import time

regionfs, path, first, second = sys.argv[1:]
size = os.path.getsize(path)
BLOCK = 1 << 20


def have_memory():
    """Has the machine's memory ready. A virtual machine gets memory from its host when it first uses it, and soon gives
    back what is free."""
    with mmap.mmap(-1, size * 5 // 4, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS) as memory:
        memory.madvise(mmap.MADV_HUGEPAGE)
        began = time.monotonic()
        for at in range(0, len(memory), mmap.PAGESIZE):
            memory[at] = 1
        return len(memory) / (time.monotonic() - began)


def move(target):
    began = time.monotonic()
    subprocess.run([regionfs, "move", "--to", target, path], check=True, stdout=subprocess.DEVNULL)
    return size / (time.monotonic() - began)


class Reader(threading.Thread):
    bytes, stopped = 0, False

    def run(self):
        descriptor = os.open(path, os.O_RDONLY | os.O_DIRECT)  # the page cache would hide the move
        block = mmap.mmap(-1, BLOCK)
        while not self.stopped:
            self.bytes += os.preadv(descriptor, [block], self.bytes % (size - BLOCK))
        os.close(descriptor)

    def rate_during(self, work):
        began, before = time.monotonic(), self.bytes
        result = work()
        return (self.bytes - before) / (time.monotonic() - began), result


if subprocess.run([regionfs, "region", "--json", path], check=True, capture_output=True, text=True).stdout.count(f'"{first}"'):
    first, second = second, first
new_memory = have_memory()
alone = move(first)
reader = Reader(daemon=True)
reader.start()
read_alone, _ = reader.rate_during(lambda: time.sleep(2))
have_memory()
read_during, moved = reader.rate_during(lambda: move(second))
reader.stopped = True
reader.join()
print(json.dumps({
    "new_memory": new_memory, "move": alone, "move_beside_reader": moved, "read": read_alone, "read_during": read_during}))
