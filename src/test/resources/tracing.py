"""The programs of TracingIT. usage: tracing.py PROGRAM MOUNT..."""
import errno
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor


def exec_with_an_ended_file(mount):
    """execve closes the descriptor, and waits for FLUSH while it holds the lock of /proc/PID/syscall."""
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as owner:
        file = open(f"{mount}/ending", "wb", buffering=0)
        file.write(bytes(1 << 17))
        os.setxattr(file.name, "user.regionfs.lifetime", f"owner:{owner.pid}".encode())
    try:
        while file.write(b"."):
            time.sleep(0.1)
    except OSError as error:
        assert error.errno == errno.ESTALE, error
    os.execvp("true", ["true"])


def racing_renames(*mounts):
    """Each task has one winner. The loser gets ENOENT."""
    tasks, start = range(30), threading.Barrier(len(mounts), timeout=120)

    def wins(mount, task):
        os.stat(f"{mount}/{task}")
        start.wait()
        try:
            os.rename(f"{mount}/{task}", f"{mount}/{task}.taken")
            return True
        except FileNotFoundError:
            return False

    with ThreadPoolExecutor(len(mounts)) as pool:
        for task in tasks:
            os.mknod(f"{mounts[0]}/{task}")
            assert sum(pool.map(wins, mounts, [task] * len(mounts))) == 1, task


globals()[sys.argv[1]](*sys.argv[2:])
