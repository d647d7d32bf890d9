"""Counters, barriers, events and locks, and what all objects have in common. See support.py."""
import ctypes
import errno
import multiprocessing
import os
import pickle
import queue
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from unittest import mock

from regionfs import Barrier, BrokenBarrierError, Counter, Event, Lock, Queue, Word, _local
from support import IS_LOCAL, PATIENCE, InDirectory, main, until

KINDS = [Counter, partial(Barrier, parties=2), partial(Barrier, parties=3), Event, Lock, Queue, partial(Queue, maxsize=5)]


def use_all(counter: Counter, word: Word, event: Event, lock: Lock, barrier: Barrier, objects: Queue, slots: Queue) -> None:
    with lock:
        objects.put({"ticket": counter.add(1)})
    slots.put(b"%d" % word.add(1))
    event.set()
    barrier.wait(PATIENCE)


class Files(InDirectory):
    def test_racing_ranks_create_one_object(self) -> None:
        ranks, rounds = 6, 4
        start = multiprocessing.Barrier(ranks)

        def rank(path: str) -> None:
            for number in range(rounds):
                start.wait(PATIENCE)
                Queue(f"{path}-queue{number}").put(Counter(f"{path}-counter{number}").add())
                Barrier(f"{path}-barrier{number}", ranks).wait(PATIENCE)

        children = [self.fork(partial(rank, (self.here, self.there)[number % 2])) for number in range(ranks)]
        self.assertEqual(list(map(self.join, children)), [0] * ranks)
        for number in range(rounds):
            self.assertEqual(sorted(Queue(f"{self.here}-queue{number}").get_many(99)), list(range(ranks)))

    def test_a_creator_may_be_killed_at_any_step(self) -> None:
        for step in self.each_step():
            self.killed_at(step, lambda: Queue(self.there))
            Queue(self.here).put(step)
            self.assertEqual(Queue(self.there).get_nowait(), step)

    def test_another_kind_or_parameter_is_refused(self) -> None:
        for first in KINDS:
            self.use_new_file()
            first(self.here)
            for second in KINDS:
                if second is not first:
                    self.assertRaisesRegex(ValueError, "holds an? [a-z]+.*, not an? ", partial(second, self.there))
        for data in b"text", b"x" * 64, bytes(4096):
            self.here.write_bytes(data)
            self.assertRaisesRegex(ValueError, "holds other data", Counter, self.there)
            self.assertEqual(self.here.read_bytes(), data)

    def test_the_file_of_a_command_is_adopted(self) -> None:
        self.here.write_bytes((7).to_bytes(8, sys.byteorder))
        self.assertRaises(ValueError, Event, self.there)
        self.assertEqual([Counter(self.there).add(2), Counter(self.here).value], [7, 9])

    def test_a_filesystem_that_may_be_shared_is_refused(self) -> None:
        with open("/proc/self/comm", "rb") as file:
            self.assertRaisesRegex(OSError, "in a RegionFS mount or on a local filesystem", Word(file, 0).load)

    def test_no_descriptor_outlives_its_object(self) -> None:
        before = os.listdir("/proc/self/fd")
        barrier, lock, objects = Barrier(f"{self.there}b", 1), Lock(f"{self.there}l"), Queue(self.there)
        with lock:
            objects.put(barrier.wait())
        with objects.task():
            barrier.close()
        self.assertRaises(ValueError, barrier.wait)
        del lock, objects
        self.assertEqual(os.listdir("/proc/self/fd"), before)


class Pickling(InDirectory):
    def test_all_objects_reach_a_spawned_process(self) -> None:
        _, fd = self.descriptors(4096)
        objects = (Counter(f"{self.there}c"), Word(fd, 0), Event(fd, 8), Lock(f"{self.there}l"), Barrier(f"{self.there}b", 2),
                   Queue(f"{self.there}q"), Queue(fd, 16, 2, 8))
        child = multiprocessing.get_context("spawn").Process(target=use_all, args=objects)
        child.start()
        self.assertTrue(objects[2].wait(PATIENCE))
        use_all(*objects)
        child.join()
        self.assertEqual([child.exitcode, objects[5].get_many(9), objects[6].get_many(9)],
                         [0, [{"ticket": 0}, {"ticket": 1}], [b"0", b"1"]])

    def test_unpickling_opens_only_the_same_file(self) -> None:
        for kind in KINDS:
            self.use_new_file()
            pickled = pickle.dumps(kind(self.there))
            self.here.unlink()
            self.assertRaises(FileNotFoundError, pickle.loads, pickled)
            self.assertFalse(self.here.exists())
            kind(self.here)
            self.assertRaisesRegex(OSError, "another file has taken the name", pickle.loads, pickled)

    def test_a_descriptor_keeps_its_mode_and_needs_a_name(self) -> None:
        self.here.write_bytes(bytes(8))
        with self.there.open("rb") as file:
            pickled = pickle.dumps(Word(file, 0))
            self.assertEqual(pickle.loads(pickled).load(), 0)
            self.assertRaisesRegex(OSError, "not open for reading and writing", pickle.loads(pickled).add, 1)
            self.here.unlink()
            self.here.write_bytes(bytes(8))
            self.assertRaisesRegex(OSError, "lost its name", pickle.dumps, Word(file, 0))
            self.assertRaisesRegex(OSError, "another file", pickle.loads, pickled)


class Waits(InDirectory):
    def test_racing_changes_lose_nothing(self) -> None:
        def add(path: str, by_library: bool) -> None:
            if not by_library and os.uname().machine == "x86_64":
                mock.patch.object(_local, "_compare_and_swap", return_value=_local._instruction()).start()
            counter = Counter(path)
            for _ in range(count):
                counter.add(2**32 + 1)

        count = 3000 if IS_LOCAL else 100
        children = [self.fork(partial(add, *arguments)) for arguments in ((self.here, True), (self.there, False))]
        self.assertEqual(Counter(self.here).wait_at_least(2 * count * (2**32 + 1), PATIENCE), 2 * count * (2**32 + 1))
        self.assertEqual(list(map(self.join, children)), [0, 0])

    def test_a_truncation_fails_a_word(self) -> None:
        word = Word(self.descriptors(8)[1], 0)
        word.add(1)
        os.truncate(self.here, 0)
        self.assertRaisesRegex(OSError, "beyond the end", word.load)

    def test_the_calls_of_a_signal_handler_do_not_end_a_wait(self) -> None:
        event, orders, calls = Event(self.there), Queue(f"{self.there}q"), []

        def handle(*_: object) -> None:
            self.assertRaises(queue.Empty, orders.get_nowait)
            ctypes.set_errno(errno.ETIMEDOUT)
            calls.append(1)
            if len(calls) < 3:
                signal.setitimer(signal.ITIMER_REAL, 0.05)
            else:
                Event(self.here).set()

        signal.signal(signal.SIGALRM, handle)
        signal.setitimer(signal.ITIMER_REAL, 0.05)
        self.assertEqual([event.wait(), len(calls)], [True, 3])

    def test_the_timeout_of_a_signal_handler_reaches_the_program(self) -> None:
        def handle(*_: object) -> None:
            raise TimeoutError("of the handler")

        signal.signal(signal.SIGALRM, handle)
        for wait in Event(self.there).wait, Queue(f"{self.there}q").get, Barrier(f"{self.there}b", 2).wait:
            with self.assertRaisesRegex(TimeoutError, "of the handler"):
                signal.setitimer(signal.ITIMER_REAL, 0.05)
                wait()

    def test_a_timeout_holds_in_a_time_namespace(self) -> None:
        shifted = ["unshare", "--time", "--monotonic", "86400", "--fork", "--kill-child"]
        if subprocess.run([*shifted, "true"], capture_output=True).returncode:
            self.skipTest("no time namespaces")
        program = "import regionfs, sys; assert not regionfs.Event(sys.argv[1]).wait(0.1)"
        subprocess.run([*shifted, sys.executable, "-Bc", program, self.there], check=True, timeout=PATIENCE)


class Locks(InDirectory):
    def test_it_excludes_threads_and_processes(self) -> None:
        counter, locks = Counter(f"{self.here}c"), [Lock(self.here), Lock(self.there)]

        def count(lock: Lock) -> None:
            for number in range(20):
                while not lock.acquire(timeout=None if number % 2 else 0.001):
                    pass
                counter.swap(counter.load() + 1)
                lock.release()

        children = [self.fork(partial(count, lock)) for lock in locks]
        list(self.threads.map(count, locks * 2))
        self.assertEqual([*map(self.join, children), counter.value], [0, 0, 120])
        self.assertRaises(ValueError, locks[0].release)

    def test_it_ends_with_its_holder_and_not_with_that_ones_child(self) -> None:
        lock, held, (ends, end) = Lock(self.there), Event(f"{self.here}e"), os.pipe()

        def hold() -> None:
            os.close(end)
            lock.acquire()
            if os.fork() == 0:
                self.assertRaises(ValueError, lock.release)
                held.set()
            os.read(ends, 1)

        holder, own = self.fork(hold), Lock(self.here)
        self.addCleanup(os.close, end)
        self.assertTrue(held.wait(PATIENCE))
        self.assertEqual([own.locked(), own.acquire(False), own.acquire(timeout=0.01), own.acquire(timeout=0.01)],
                         [True, False, False, False])
        self.kill(holder)
        self.assertTrue(lock.acquire(timeout=PATIENCE), "a wait that has timed out has kept the lock")


class Barriers(InDirectory):
    def waiter(self, barrier: Barrier, program: Callable[[], object]) -> int:
        """Asks through a descriptor, because the object by path would look for the dead."""
        with self.here.open("r+b") as file:
            plain = Barrier(file, 0, barrier.parties)
            count, child = plain.n_waiting, self.fork(program)
            until(lambda: plain.n_waiting > count)
        return child

    def test_rounds_have_all_indexes(self) -> None:
        barriers = [Barrier(self.here, 3), Barrier(self.there, parties=3)]
        rounds = self.threads.map(lambda barrier: [barrier.wait(PATIENCE) for _ in range(20)], [*barriers, barriers[0]])
        self.assertEqual([sorted(indexes) for indexes in zip(*rounds)], [[0, 1, 2]] * 20)

    def test_a_party_may_be_killed_at_any_step(self) -> None:
        for step in self.each_step():
            barrier = Barrier(self.here, 2)
            self.killed_at(step, lambda: self.assertRaises(BrokenBarrierError, Barrier(self.there, 2).wait, 0))
            self.assertRaises(BrokenBarrierError, barrier.wait, 0)
            barrier.reset()
            self.assertEqual(sorted(self.threads.map(barrier.wait, [PATIENCE] * 2)), [0, 1])

    def test_a_death_wakes_the_waiters(self) -> None:
        barrier = Barrier(self.here, 3)
        victim = self.waiter(barrier, Barrier(self.there, 3).wait)
        survivor = self.waiter(barrier, lambda: self.assertRaises(BrokenBarrierError, barrier.wait))
        self.kill(victim)
        self.assertEqual(self.join(survivor), 0)

    def test_a_party_that_has_passed_may_die(self) -> None:
        barrier = Barrier(self.here, 2)
        for _ in range(3):
            child = self.waiter(barrier, Barrier(self.there, 2).wait)
            self.stop(child)
            self.assertEqual(barrier.wait(PATIENCE), 1)
            self.kill(child)
        self.assertFalse(barrier.broken)

    def test_a_party_without_a_seat_is_not_taken_for_dead(self) -> None:
        barrier = Barrier(self.here, 2)
        child = self.waiter(barrier, lambda: Barrier(os.open(self.there, os.O_RDWR), 0, 2).wait())
        self.assertEqual([barrier.broken, barrier.wait(PATIENCE), self.join(child)], [False, 1, 0])

    def test_a_restored_barrier_starts_afresh(self) -> None:
        barrier = Barrier(self.here, 2)
        self.waiter(barrier, lambda: self.assertRaises(BrokenBarrierError, barrier.wait))
        for is_broken in False, True:
            shutil.copy(self.here, f"{self.here}{is_broken}")
            copies = [f"{path}{is_broken}" for path in (self.here, self.there)]
            self.assertEqual(sorted(self.threads.map(lambda path: Barrier(path, 2).wait(PATIENCE), copies)), [0, 1])
            barrier.abort()
        self.assertTrue(Barrier(self.there, 2).broken)


if __name__ == "__main__":
    main()
