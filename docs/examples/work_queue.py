"""Workers on several hosts take tasks from a queue: work_queue.py leader FILE WORKERS TASKS, and work_queue.py worker FILE"""
import os
import sys

import regionfs

SUM, FINISHED, TASKS = 0, 8, 16  # offsets in the file
SLOTS, TASK_BYTES = 32, 64
STOP = b""

fd = os.open(sys.argv[2], os.O_RDWR | os.O_CREAT, 0o666)
os.ftruncate(fd, TASKS + regionfs.Queue.size(SLOTS, TASK_BYTES))
total, finished = regionfs.Word(fd, SUM), regionfs.Word(fd, FINISHED)
tasks = regionfs.Queue(fd, TASKS, SLOTS, TASK_BYTES)

if sys.argv[1] == "leader":
    workers, count = int(sys.argv[3]), int(sys.argv[4])
    for number in range(1, count + 1):
        tasks.put(str(number).encode(), timeout=60)
    for _ in range(workers):
        tasks.put(STOP, timeout=60)
    finished.wait_at_least(workers, timeout=60)
    print("the sum of the squares is", total.load())
else:
    total.add(sum(int(task) ** 2 for task in iter(tasks.get, STOP)))
    finished.add(1)
