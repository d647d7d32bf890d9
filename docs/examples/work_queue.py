"""Workers on several hosts take tasks from a queue: work_queue.py leader FILE WORKERS TASKS, and work_queue.py worker FILE"""
import os
import sys
import time

import regionfs

role, path = sys.argv[1:3]
# The leader creates the files, so that its host is their home. A worker's host may then be lost.
while role == "worker" and not os.path.exists(f"{path}.results"):
    time.sleep(0.1)
tasks, results = regionfs.Queue(path), regionfs.Queue(f"{path}.results")

if role == "leader":
    workers, count = int(sys.argv[3]), int(sys.argv[4])
    tasks.put_many(range(1, count + 1))
    squares: dict[int, int] = {}  # by task, because a task can run twice
    while len(squares) < count:
        squares.update(results.get_many(64, timeout=60))
    tasks.put_many([None] * workers)
    print("the sum of the squares is", sum(squares.values()))
else:
    while True:
        with tasks.task() as number:  # if this worker dies here, another one gets the task
            if number is None:
                break
            results.put((number, number**2))
