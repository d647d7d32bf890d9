"""What FrameworksIT's programs share. They save after every third step, and at a signal."""
import os
import select
import signal
import sys
import time

DIRECTORY = sys.argv[1]
STEPS, EVERY = 10, 3


def say(text):
    os.write(1, f"\nrank {os.environ['RANK']} {text}\n".encode())


def after_step(step):
    """One step of each run lasts until a signal comes, so that all ranks get it in the same step."""
    if step != 4 * (int(os.getenv("SLURM_RESTART_COUNT", 0)) + 1):
        return
    woken, wake = os.pipe2(os.O_NONBLOCK)
    signal.set_wakeup_fd(wake)
    say(f"waits in step {step}")
    select.select([woken], [], [])
    time.sleep(5)  # Trainer lets 3 s pass before it asks for a checkpoint
