"""Appends numbered records, counts them in a mapping and holds a lock, until /tmp/stop exists. Then checks them all.

Prints each pause of more than a quarter of a second.
"""
import fcntl
import mmap
import os
import socket
import time

os.chdir("/v")
me = socket.gethostname()
lock = open(f"{me}.lock", "w")
fcntl.flock(lock, fcntl.LOCK_EX)
log = os.open("log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
counter = open(f"{me}.count", "w+b")
counter.truncate(4096)
memory = mmap.mmap(counter.fileno(), 0)
count, last = 0, time.monotonic()
print("running", flush=True)
while not os.path.exists("/tmp/stop"):
    os.write(log, f"{me} {count}\n".encode())
    assert int.from_bytes(memory[:8], "big") == count
    count += 1
    memory[:8] = count.to_bytes(8, "big")
    if count % 10 == 0:
        memory.flush()
        os.pwrite(lock.fileno(), b"held", 0)  # EIO if the lock were lost
        assert os.getcwd() == "/v"
    time.sleep(0.05)
    pause, last = time.monotonic() - last, time.monotonic()
    if pause > 0.25:
        print(f"pause {pause:.2f}", flush=True)
memory.flush()
assert int.from_bytes(counter.read(8), "big") == count
assert [line for line in open("log") if line.split()[0] == me] == [f"{me} {i}\n" for i in range(count)]
print("all records are there once")
