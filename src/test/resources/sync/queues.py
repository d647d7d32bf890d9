"""Both kinds of queues. See support.py."""
import collections
import fcntl
import io
import itertools
import os
import queue
import random
import signal
import stat
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from unittest import mock

from regionfs import BatchError, Counter, Event, Queue, Word
from regionfs._calls import FOREVER
from regionfs._files import Descriptor
from regionfs._layout import CHUNK_BYTES, ITEM_NUMBERS, LAPS, RECORD_NUMBERS, RING, Head, Layout
from regionfs._lock import WordLock
from regionfs._slots import Slots
from support import IS_LOCAL, PATIENCE, SEED, InDirectory, before_step, main, until


def drain(shared: Queue) -> list[object]:
    items = []
    with suppress(queue.Empty):
        while True:
            items += shared.get_many(1000, block=False)
    return items


def finish_task(shared: Queue, work: Callable[[object], object] = id, timeout: float = PATIENCE) -> object:
    with shared.task(timeout=timeout) as item:
        work(item)
    return item


class OnQueues(InDirectory):
    def by_path(self, maxsize: int) -> tuple[Queue, Queue]:
        return Queue(self.here, maxsize), Queue(self.there, maxsize=maxsize)

    def by_descriptor(self, maxsize: int, offset: int = 0) -> tuple[Queue, Queue]:
        here, there = self.descriptors(offset + Queue.size(maxsize, 16))
        return Queue(here, offset, maxsize, 16), Queue(fd=there, offset=offset, maxsize=maxsize, item_bytes=16)

    def kinds(self, maxsize: int) -> Iterator[tuple[Queue, Queue]]:
        for kind in self.by_path, self.by_descriptor:
            self.use_new_file()
            yield kind(maxsize)

    def waiting_consumer(self, shared: Queue, results: Queue, name: object) -> int:
        """Returns once the consumer has asked for its turn."""
        asked, request = Event(f"{self.here}-{name}"), WordLock.request

        def ask(lock: WordLock) -> object:
            mock.patch.stopall()
            try:
                return request(lock)
            finally:
                asked.set()

        def consume() -> None:
            if isinstance(shared._store, Slots):
                shared._store._turns.on_other_user()
            mock.patch.object(WordLock, "request", ask).start()
            results.put((name, shared.get()))

        child = self.fork(consume)
        self.assertTrue(asked.wait(PATIENCE))
        tasks = Path(f"/proc/{child}/task")
        until(lambda: all(") S " in (task / "stat").read_text() for task in tasks.iterdir()))
        return child


class Both(OnQueues):
    def test_batches_are_put_whole_and_in_order(self) -> None:
        for here, there in self.kinds(5):
            for _ in range(3):
                here.put_many([b"a", b"", b"ccc"])
                self.assertRaises(queue.Full, there.put_many, [b"x"] * 3, timeout=0.01)
                there.put_many(iter([b"d", b"e"]), block=False)
                self.assertEqual([there.qsize(), here.full()], [5, True])
                producer = self.threads.submit(here.put_many, [b"f", b"g"])
                self.assertEqual([there.get(), here.get_many(3), producer.result(PATIENCE)], [b"a", [b"", b"ccc", b"d"], None])
                self.assertEqual([there.get_many(9), here.empty()], [[b"e", b"f", b"g"], True])
                self.assertRaises(queue.Empty, here.get_many, 9, timeout=0.01)
            self.assertRaises(ValueError, here.put_many, [b"x"] * 6)
            self.assertRaises(ValueError, here.get_many, 0)

    def test_no_write_in_a_mount_may_be_buffered(self) -> None:
        flags, pwrite = [], os.pwrite

        def noted(fd: int, data: bytes, offset: int) -> int:
            flags.append(fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_DSYNC)
            return pwrite(fd, data, offset)

        with mock.patch("os.pwrite", noted):
            for _, there in self.kinds(2):
                there.put(b"item")
        self.assertEqual(set(flags), {0 if IS_LOCAL else os.O_DSYNC})

    def test_waiters_are_served_in_turn_and_the_dead_lose_no_item(self) -> None:
        for here, there in self.kinds(4):
            results = Queue(f"{self.here}r")
            children = [self.waiting_consumer((here, there)[number % 2], results, number) for number in range(5)]
            self.assertRaises(queue.Empty, there.get, timeout=0.01)
            self.kill(children[2])
            self.kill(children[0])
            served = []
            for item in b"a", b"b", b"c":
                here.put(item)
                served.append(results.get(timeout=PATIENCE))
            names, items = zip(*served)
            # Linux promises no order for local locks.
            self.assertEqual([sorted(names) if IS_LOCAL else list(names), items], [[1, 3, 4], (b"a", b"b", b"c")])

    def test_only_the_consumer_that_gets_an_item_reads_it(self) -> None:
        for here, there in self.kinds(4):
            reads, results, read = Counter(f"{self.here}c"), Queue(f"{self.here}r"), Descriptor.read

            def counted(file: Descriptor, offset: int, length: int) -> bytes:
                data = read(file, offset, length)
                reads.add(b"the item" in data and os.path.samestat(os.fstat(file.fileno()), self.there.stat()))
                return data

            with mock.patch.object(Descriptor, "read", counted):
                for number in range(4):
                    self.waiting_consumer(there, results, number)
            here.put(b"the item")
            self.assertEqual([results.get(timeout=PATIENCE)[1], reads.value], [b"the item", 1])

    def test_a_stopped_waiter_keeps_no_item_from_the_others(self) -> None:
        consumers = []
        for here, there in self.kinds(4):
            self.stop(self.waiting_consumer(there, Queue(f"{self.here}r"), 0))
            here.put_many([b"a", b"b", b"c"])
            self.assertEqual(here.get_nowait(), b"a")
            consumers.append(self.threads.submit(lambda shared: [shared.get(), shared.get()], here))
        self.assertEqual([consumer.result(PATIENCE) for consumer in consumers], [[b"b", b"c"]] * 2)

    def test_a_signal_handler_may_interrupt_any_step(self) -> None:
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, lambda *_: None))
        for here, there in self.kinds(8):
            for step in itertools.count():
                got: list[bytes] = []
                here.put_many([b"1", b"2"])
                before_step(step, lambda: (there.put_nowait(b"4"), got.append(there.get_nowait())))
                there.put(b"3")
                first = there.get()
                sys.setprofile(None)
                self.assertEqual(sorted([first, *got, *drain(here)]), [b"1", b"2", b"3", b"4"][:3 + len(got)])
                if not got:
                    break
            self.assertGreater(step, 3)

    def test_a_signal_handler_may_raise_at_any_step(self) -> None:
        def interrupt() -> None:
            raise KeyboardInterrupt

        for here, there in self.kinds(8):
            for step in itertools.count():
                before_step(step, interrupt)
                try:
                    there.put(b"1")
                    there.get()
                    break
                except KeyboardInterrupt:
                    here.put(b"2", timeout=PATIENCE)
                    there.put(b"3", timeout=PATIENCE)
                    self.assertIn(drain(here), [[b"1", b"2", b"3"], [b"2", b"3"]])
                finally:
                    sys.setprofile(None)
            self.assertGreater(step, 3)

    def test_a_signal_handler_may_put_during_a_put(self) -> None:
        for here, there in self.kinds(1000):
            handled, count = [], 100

            def handle(*_: object) -> None:
                handled.append(b"h%d" % len(handled))
                there.put(handled[-1], timeout=PATIENCE)
                if len(handled) < count:
                    signal.setitimer(signal.ITIMER_REAL, 0.001)

            signal.signal(signal.SIGALRM, handle)
            signal.setitimer(signal.ITIMER_REAL, 0.001)
            for number in range(count):
                there.put(b"%d" % number)
            signal.signal(signal.SIGALRM, signal.SIG_IGN)
            self.assertEqual(sorted(drain(here)), sorted([*handled, *(b"%d" % number for number in range(count))]))
            self.assertTrue(handled)


class InsideFiles(OnQueues):
    def test_it_reads_what_0_10_has_stored(self) -> None:
        words = [3, 1, 2 << 32 | 5, 1, ord("c"), 2, ord("b") * 0x101]
        self.here.write_bytes(b"".join(word.to_bytes(8, "little") for word in words))
        with self.there.open("r+b") as file:
            shared = Queue(file, 0, 2, 5)
            self.assertEqual(shared.get_many(5), [b"bb", b"c"])
            self.assertRaises(io.UnsupportedOperation, finish_task, shared)

    def test_a_lone_consumer_takes_no_lock_and_a_lone_producer_no_thread(self) -> None:
        here, there = self.by_descriptor(64)
        with mock.patch("_thread.start_new_thread", side_effect=AssertionError):
            for number in range(40):
                here.put(b"%d" % number)
        with mock.patch.object(WordLock, "request", side_effect=AssertionError):
            self.assertEqual([there.get() for _ in range(20)], [b"%d" % number for number in range(20)])
            with self.there.open("r+b") as file:
                later = Queue(file, 0, 64, 16)
                self.assertEqual([later.get() for _ in range(20)], [b"%d" % number for number in range(20, 40)])
                self.assertRaises(queue.Empty, later.get, timeout=0.01)

    def test_a_lone_consumer_notices_who_has_the_turn(self) -> None:
        here, there = self.by_descriptor(64)
        here.put_many([b"x"] * 17)
        here.get()
        turn = there._store._turns._lock.request()
        self.assertTrue(turn.wait(FOREVER))
        time.sleep(0.1)
        with mock.patch.object(WordLock, "request", side_effect=InterruptedError):
            self.assertRaises(InterruptedError, lambda: [here.get() for _ in range(16)])

    def test_a_slow_consumer_that_is_overtaken_still_gets_a_turn(self) -> None:
        here, there = self.by_descriptor(2)
        here.put_many([b"a", b"b"])
        read, turns = there._store._read, there._store._turns

        def overtaken(number: int, count: int) -> list[bytes]:
            if number == 0:
                here.get_nowait()
                time.sleep(0.5)
            return read(number, count)

        with mock.patch.object(there._store, "_read", overtaken), mock.patch.object(turns, "_await_turn") as await_turn:
            self.assertEqual([there.get(timeout=0.5), await_turn.call_count], [b"b", 1])

    def test_a_put_times_out_behind_a_stopped_producer(self) -> None:
        here, there = self.by_descriptor(2)
        with self.here.open("r+b") as file:
            fcntl.lockf(file, fcntl.LOCK_EX, 8, 0)
            self.assertRaises(queue.Full, there.put, b"late", timeout=0.01)
        there.put(b"next", timeout=PATIENCE)
        self.assertEqual(drain(here), [b"next"])

    def test_the_program_can_lock_its_file_while_a_consumer_sleeps(self) -> None:
        here, there = self.by_descriptor(2, offset=8)
        results = Queue(f"{self.here}r")
        self.waiting_consumer(there, results, 0)
        with self.here.open("r+b") as file:
            fcntl.lockf(file, fcntl.LOCK_EX)
        here.put_many([b"a", b"b"])
        self.assertEqual(results.get(timeout=PATIENCE), (0, b"a"))
        with self.here.open("r+b") as file:
            fcntl.lockf(file, fcntl.LOCK_EX)
            self.assertEqual(here.get(), b"b")


class ByPath(OnQueues):
    def heap_chunks(self, maxsize: int) -> float:
        return (self.here.stat().st_size - Layout(maxsize).heap) / CHUNK_BYTES

    def test_items_have_any_size_and_their_room_is_used_again(self) -> None:
        here, there = self.by_path(2)
        sizes = random.Random(SEED)
        for number in range(30):
            item = {"number": number, "data": sizes.randbytes(sizes.choice((0, 5000, CHUNK_BYTES, 9 * CHUNK_BYTES)))}
            there.put(item)
            self.assertEqual(here.get(), item)
        self.assertLess(self.heap_chunks(2), 30)

    def test_the_room_of_departed_producers_is_used_again(self) -> None:
        here = Queue(self.here, 2)
        for number in range(20):
            Queue(self.there, 2).put(number)
            self.assertEqual(here.get(), number)
        self.assertLess(self.heap_chunks(2), 5)

    def test_a_small_item_takes_few_calls(self) -> None:
        (here, there), calls, count = self.by_path(0), collections.Counter(), 300

        def counted(name: str, work: Callable[[], object]) -> object:
            sys.setprofile(lambda frame, event, _: calls.update([name] * (
                event == "call" and frame.f_code.co_name in ("_attempt", "read", "write", "_lock"))))
            try:
                return work()
            finally:
                sys.setprofile(None)

        counted("put", lambda: [there.put(number) for number in range(count)])
        self.assertEqual(counted("get", lambda: [here.get() for _ in range(count - 64)]), list(range(count - 64)))
        self.assertEqual(counted("get_many", lambda: there.get_many(99)), list(range(count - 64, count)))
        self.assertLess(calls["put"], 2.6 * count)
        self.assertLess(calls["get"], 1.6 * count)
        self.assertLess(calls["get_many"], 20)

    def test_all_numbers_wrap(self) -> None:
        for record in RECORD_NUMBERS - 3, (LAPS - 1) * 4096 - 3:
            self.use_new_file()
            Queue(self.here, 2)
            lap = Layout(2).lap(record)
            with self.here.open("r+b", 0) as file:
                Word(file, 0).swap(Head(record, ITEM_NUMBERS - 4).word())
                links = [lap << 56] * (4096 - 3) + [(lap - 1) % LAPS << 56] * 3
                os.pwrite(file.fileno(), b"".join(link.to_bytes(8, sys.byteorder) for link in links), RING)
            here, there = self.by_path(2)
            for number in range(6):
                self.assertRaises(queue.Empty, here.get_nowait)
                there.put_many([number, -number])
                self.assertEqual([here.full(), finish_task(here), there.get()], [True, number, -number])

    def test_a_file_that_others_can_write_is_refused(self) -> None:
        Queue(self.here)
        self.assertEqual(stat.S_IMODE(self.there.stat().st_mode), 0o600)
        self.here.chmod(0o620)
        self.assertRaisesRegex(PermissionError, "trust_others", Queue, self.there)
        Queue(self.there, trust_others=True).put(1)
        self.here.chmod(0o600)
        with mock.patch("os.geteuid", return_value=os.geteuid() + 1):
            self.assertRaisesRegex(PermissionError, "trust_others", Queue, self.there)

    def test_a_failed_task_returns_although_the_queue_has_moved_on(self) -> None:
        here, there = self.by_path(1)
        here.put(b"t" * 2 * CHUNK_BYTES)
        with self.assertRaises(KeyError), there.task():
            for _ in range(12):
                here.put(bytes(2 * CHUNK_BYTES))
                self.assertEqual(here.get(), bytes(2 * CHUNK_BYTES))
            self.assertTrue(here.empty())
            raise KeyError
        self.assertEqual([here.qsize(), finish_task(here), drain(there)], [1, b"t" * 2 * CHUNK_BYTES, []])
        self.assertRaises(queue.Empty, finish_task, here, timeout=0.01)

    def test_a_task_that_always_fails_lets_the_others_run(self) -> None:
        (tasks, _), done = self.by_path(4), []
        tasks.put_many(["bad", "first", "second"])
        for _ in range(50):
            with suppress(KeyError), tasks.task(block=False) as item:
                done.append({"first": 1, "second": 2}[item])
        self.assertEqual([done, drain(tasks)], [[1, 2], ["bad"]])

    def test_an_item_that_cannot_be_unpickled_takes_no_other_with_it(self) -> None:
        class Bad:
            def __reduce__(self):
                return int, ("no number",)

        here, there = self.by_path(8)
        here.put_many([1, Bad(), 3, Bad(), 5])
        with self.assertRaisesRegex(BatchError, "1 of 3 items") as raised:
            there.get_many(3)
        self.assertEqual(raised.exception.items, [1, 3])
        self.assertEqual([type(error) for error in raised.exception.errors], [ValueError])
        self.assertRaisesRegex(ValueError, "no number", there.get)
        self.assertEqual(drain(there), [5])

    def test_a_waiter_gets_the_task_of_a_killed_consumer(self) -> None:
        (here, there), working = self.by_path(1), Event(f"{self.here}e")
        here.put("task")
        worker = self.fork(lambda: finish_task(there, lambda _: (working.set(), time.sleep(PATIENCE))))
        self.assertTrue(working.wait(PATIENCE))
        waiter = self.threads.submit(here.get)
        self.assertRaises(queue.Empty, there.get, timeout=0.01)
        self.kill(worker)
        self.assertEqual(waiter.result(PATIENCE), "task")

    def test_a_producer_may_be_killed_at_any_step(self) -> None:
        for step in self.each_step():
            here, there = self.by_path(4)
            self.killed_at(step, lambda: there.put_many([1, 2]))
            here.put(3)
            self.assertIn(drain(here), [[1, 2, 3]] + ([] if self.has_finished else [[3]]))

    def test_a_task_may_be_killed_at_any_step(self) -> None:
        for step in self.each_step():
            (here, there), done = self.by_path(4), Path(f"{self.here}d")
            here.put_many([1, 2, 3])
            self.killed_at(step, lambda: finish_task(there, lambda _: done.touch()))
            rest = sorted([here.get(), *drain(here)])
            self.assertIn(rest, ([] if self.has_finished else [[1, 2, 3]]) + ([[2, 3]] if done.exists() else []))


class Race(OnQueues):
    """Producers, consumers and tasks race, and are killed."""

    def test_nothing_is_lost_or_repeated(self) -> None:
        seeds, queues, programs = random.Random(SEED), self.by_path(8), itertools.count()
        file = tempfile.TemporaryFile()
        self.addCleanup(file.close)
        ledger = file.fileno()
        fcntl.fcntl(ledger, fcntl.F_SETFL, os.O_APPEND)

        def item_of(program: int, number: int) -> tuple[int, int, bytes]:
            return program, number, b"%7d," % number * random.Random(program + number).choice((0, 5, 600, 600, 20_000))

        def note(event: str, item: tuple[int, int, bytes], program: int) -> None:
            assert item == item_of(*item[:2]), "an item is torn"
            os.write(ledger, f"{event} {item[0]} {item[1]} {program}".encode().ljust(32))

        def produce(shared: Queue, program: int, choices: random.Random) -> None:
            numbers = itertools.count()
            while True:
                items = [item_of(program, next(numbers)) for _ in range(choices.choice((1, 1, 3)))]
                shared.put_many(items)
                for item in items:
                    note("put", item, program)

        def consume(shared: Queue, program: int, choices: random.Random) -> None:
            while True:
                with suppress(queue.Empty):
                    for item in shared.get_many(choices.choice((1, 2)), timeout=choices.choice((None, 0, 0.002))):
                        note("got", item, program)

        def work(shared: Queue, program: int, choices: random.Random) -> None:
            while True:
                with suppress(ZeroDivisionError):
                    note("ack", finish_task(shared, lambda item: (1 / choices.randrange(5), note("did", item, program))), program)

        def start(role: Callable[[Queue, int, random.Random], None]) -> tuple[object, int]:
            return role, self.fork(partial(role, seeds.choice(queues), next(programs), random.Random(seeds.random())))

        for roles in (produce, produce, work, work), (produce, produce, consume, consume, work):
            os.ftruncate(ledger, 0)
            running, kills = list(map(start, roles)), collections.Counter(roles)
            for _ in range(int(os.environ.get("KILLS", 15))):
                size = os.fstat(ledger).st_size + 32 * seeds.randint(5, 60)
                until(lambda: os.fstat(ledger).st_size > size)
                role, child = running.pop(seeds.randrange(len(running)))
                self.assertEqual(self.kill(child), -signal.SIGKILL)
                kills[role] += 1
                running.append(start(role))
            self.assertEqual({self.kill(child) for _, child in running}, {-signal.SIGKILL})
            for item in drain(queues[0]):
                note("got", item, -1)
            self.check(os.pread(ledger, 1 << 30, 0), 2 * kills[consume], kills[work])

    def test_a_lone_consumer_and_a_rare_one_get_each_item_once_and_in_order(self) -> None:
        (here, there), count = self.by_path(50), int(os.environ.get("ITEMS", 5000 if IS_LOCAL else 500))
        producers = [self.fork(lambda: [shared.put((name, number, b"%9d" % number * (number % 40))) for number in range(count)])
                     for name, shared in enumerate((here, there))]
        rare, choices, got = Queue(self.here, 50), random.Random(SEED), []
        while len(got) < 2 * count:
            got += (there if choices.randrange(100) else rare).get_many(choices.choice((1, 1, 1, 7)), timeout=PATIENCE)
        self.assertEqual([list(map(self.join, producers)), here.empty()], [[0, 0], True])
        self.assertTrue(sorted(got, key=lambda item: item[0]) == [
            (name, number, b"%9d" % number * (number % 40)) for name in range(2) for number in range(count)])

    def check(self, ledger: bytes, most_lost: int, most_repeated: int) -> None:
        events = collections.defaultdict(list)
        for event, producer, number, _ in (ledger[at:at + 32].decode().split() for at in range(0, len(ledger), 32)):
            events[event].append((producer, number))
        self.assertEqual([item for item, count in collections.Counter(events["got"] + events["ack"]).items() if count > 1], [])
        delivered = events["got"] + events["did"]
        self.assertLessEqual(len(set(events["put"]) - set(delivered)), most_lost)
        self.assertLessEqual(len(delivered) - len(set(delivered)), most_repeated)


if __name__ == "__main__":
    main()
