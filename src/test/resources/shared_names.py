"""Programs of SharedNamesIT. Arguments: a function, a seed, its rounds, one directory as three hosts see it."""
import collections
import contextlib
import ctypes
import errno
import http.client
import itertools
import os
import random
import stat
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

NOREPLACE, EXCHANGE = 1, 2
libc = ctypes.CDLL(None, use_errno=True)


def rename(top, old, new, flags=0):
    if libc.renameat2(top, old.encode(), top, new.encode(), flags):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), old)


@contextlib.contextmanager
def opened(top, path, flags=os.O_RDONLY):
    fd = os.open(path, flags, 0o666, dir_fd=top)
    try:
        yield fd
    finally:
        os.close(fd)


def create(top, path):
    with opened(top, path, os.O_WRONLY | os.O_CREAT | os.O_EXCL):
        pass


def append(top, path, data):
    with opened(top, path, os.O_WRONLY | os.O_CREAT | os.O_APPEND) as fd:
        os.write(fd, data)


def read(top, path):
    with opened(top, path) as fd:
        return os.read(fd, 1 << 16)


def listing(top, path):
    with opened(top, path, os.O_DIRECTORY) as fd:
        return sorted(os.listdir(fd))


def look(top, path):
    found = os.lstat(path, dir_fd=top)
    return oct(found.st_mode), found.st_uid, found.st_gid, found.st_nlink, stat.S_ISDIR(found.st_mode) or found.st_size


def kind(top, path):
    return 'directory' if stat.S_ISDIR(os.lstat(path, dir_fd=top).st_mode) else 'file'


def mkdir(top, path):
    os.mkdir(path, dir_fd=top)


def rmdir(top, path):
    os.rmdir(path, dir_fd=top)


def unlink(top, path):
    os.unlink(path, dir_fd=top)


def link(top, old, new):
    os.link(old, new, src_dir_fd=top, dst_dir_fd=top, follow_symlinks=False)


def symlink(top, path, target):
    os.symlink(target, path, dir_fd=top)


def chmod(top, path, mode):
    os.chmod(path, mode, dir_fd=top)


def chown(top, path, user):
    os.chown(path, user, user, dir_fd=top)


def outcome(top, function, *arguments):
    try:
        return function(top, *arguments)
    except OSError as e:
        return errno.errorcode[e.errno]


@contextlib.contextmanager
def acting_as(user):
    os.setegid(user)
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


@contextlib.contextmanager
def repeating(step):
    """Another thread repeats the step meanwhile."""
    done = threading.Event()

    def repeat():
        while not done.is_set():
            step()

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            done.set()
            running.result()


def tree(top):
    return sorted(os.path.normpath(f'{at}/{name}') for at, directories, files, _ in os.fwalk(dir_fd=top)
                  for name in directories + files)


def any_call(model):
    """Chooses among the paths of the model, so that no host looks at them before the call."""
    paths = tree(model)
    parents = ['.'] + [path for path in paths if path.count('/') < 3 and kind(model, path) == 'directory']
    new = f'{dice.choice(parents)}/{dice.choice("abc")}'
    old, other = (dice.choice(paths + [new]) for _ in range(2))
    return dice.choice(4 * [(rename, old, new)] + 2 * [(mkdir, new)] + [
        (rename, old, other), (rename, old, new, NOREPLACE), (rename, old, other, EXCHANGE), (create, new),
        (append, old, b'x'), (read, old), (listing, old), (look, old), (look, new), (rmdir, old), (unlink, old),
        (link, old, new), (symlink, new, dice.choice('abc')), (chown, old, dice.choice([1001, 1002])),
        (chmod, old, dice.choice([0o777, 0o777, 0o1777, 0o755, 0o700]))])


def like_tmpfs():
    """Users and hosts take turns. Open directories keep outdated dentries in the kernels."""
    os.setgroups([])
    with tempfile.TemporaryDirectory(dir='/dev/shm') as directory, opened(None, directory) as model:
        for top in model, hosts[0]:
            os.chmod(top, 0o777)
        held, story = [], collections.deque(maxlen=20)
        for _ in range(rounds):
            host, user = dice.choice(hosts), dice.choice([0, 0, 1001, 1002])
            tops = dice.choice(held) if held and dice.random() < .2 else (model, host)
            call = any_call(tops[0])
            story.append(f'user {user} at {tops[1]}: {call[0].__name__}{call[1:]}')
            with acting_as(user):
                right, got = (outcome(top, *call) for top in tops)
            assert got == right, f'{got} instead of {right} after\n' + '\n'.join(story)
            if call[0] is listing and isinstance(right, list):
                held.append([os.open(call[1], os.O_DIRECTORY, dir_fd=top) for top in tops])
                story.append(f'it stays open as {held[-1][1]}')
            for pair in [pair for pair in held if os.fstat(pair[0]).st_nlink == 0] or held[:-8]:
                held.remove(pair)
                for fd in pair:
                    os.close(fd)
        right = {path: look(model, path) for path in tree(model)}
        for host in hosts:
            assert {path: look(host, path) for path in tree(host)} == right


Done = collections.namedtuple('Done', 'call began result ended')


def together(pool, plans):
    """Runs each list of calls on its host, all at about the same time. Returns what was done."""
    start = threading.Barrier(len(plans))

    def run(host, calls, pause):
        start.wait(60)
        time.sleep(pause)
        return [Done(call, time.monotonic(), outcome(host, *call), time.monotonic()) for call in calls]

    spread = dice.choice([.001, .004, .016])
    running = [pool.submit(run, host, calls, dice.random() * spread) for host, calls in plans]
    return [done for each in running for done in each.result()]


def apply(names, function, path, new=None, flags=0):
    """The model of race: changes the kinds of names, and returns the call's result. Directories stay empty."""
    found, there = names.get(path), names.get(new)
    if function in (create, mkdir):
        names.setdefault(path, 'file' if function is create else 'directory')
        return found and 'EEXIST'
    if not found or (flags == EXCHANGE and not there):
        return 'ENOENT'
    if function is kind:
        return found
    if function is read:
        return b'' if found == 'file' else 'EISDIR'
    if flags == EXCHANGE:
        names[path], names[new] = there, found
        return None
    if flags == NOREPLACE and there:
        return 'EEXIST'
    wanted, victim = {rename: (found, there), unlink: ('file', found), rmdir: ('directory', found)}[function]
    if victim not in (None, wanted):
        return 'EISDIR' if victim == 'directory' else 'ENOTDIR'
    del names[path]
    if new:
        names[new] = found
    return None


def fits(names, history, final):
    """Whether an order explains the results, in which no call comes before one that had returned when it began."""
    for first in history:
        after = dict(names)
        if (all(other.ended >= first.began for other in history) and apply(after, *first.call) == first.result
                and fits(after, [other for other in history if other is not first], final)):
            return True
    return not history and names == final


def is_refused_in_a_race(done, history):
    """The kernel may refuse a rename for its target, while another host changes the source."""
    return done.call[0] is rename and done.result in ('EEXIST', 'EISDIR', 'ENOTDIR') and any(
        other.result is None and done.call[1] in other.call[1:3] and other.began < done.ended and done.began < other.ended
        for other in history)


def untraced_race():
    race(traced=False)


def race(traced=True):
    paths, names = ['x/a', 'x/b', 'y/a', 'y/b'], {}

    def any_rename():
        old = dice.choice(sorted(names) or paths)
        return rename, old, dice.choice([path for path in paths if path != old]), dice.choice([0, 0, NOREPLACE, EXCHANGE])

    def any_other():
        return dice.choice([create, mkdir, unlink, rmdir, kind, read]), dice.choice(paths)

    for directory in 'xy':
        mkdir(hosts[0], directory)
    with ThreadPoolExecutor(len(hosts)) as pool:
        for _ in range(rounds):
            wanted = any_rename()
            history = together(pool, [
                (host, [dice.choice([wanted, wanted, any_other()]), dice.choice([any_rename(), any_other()])])
                for host in hosts])
            history = [done for done in history if traced or not is_refused_in_a_race(done, history)]
            witness = dice.choice(hosts)
            final = {path: found for path in paths if (found := outcome(witness, kind, path)) != 'ENOENT'}
            assert fits(names, history, final), f'no order leads from {names} to {final}:\n' + '\n'.join(map(str, history))
            names = final


def claim():
    """Two programs on each host. Their kernels have the old name, and ask only for the new one."""
    with ThreadPoolExecutor(2 * len(hosts)) as pool:
        for first in range(0, rounds, 20):
            tasks = range(first, min(rounds, first + 20))
            for task in tasks:
                mkdir(hosts[0], f'{task}')
                dice.choice([create, mkdir])(hosts[0], f'{task}/todo')
            for task in tasks:
                mkdir(hosts[1], f'{task}/doing')
            time.sleep(1.1)  # until the kernels may cache these names
            for task in tasks:
                for host in 2 * hosts:
                    look(host, f'{task}/todo')
                call = rename, f'{task}/todo', dice.choice([f'{task}/mine', f'{task}/doing/it'])
                results = collections.Counter(done.result for done in together(pool, [(host, [call]) for host in 2 * hosts]))
                assert results == {None: 1, 'ENOENT': 2 * len(hosts) - 1}, (call, kind(hosts[0], call[2]), results)


def same_inode():
    """A rename between two names of one inode needs no permission, also while the kernel has a name that the inode has lost."""
    here, there = hosts[:2]
    cases = list(itertools.product(
        [(create, 'it'), (create, 'link'), (mkdir, 'it')], ['old/it', 'new/was'], [0, EXCHANGE, NOREPLACE], [0, 2]))
    for case, ((make, _), lost, _, _) in enumerate(cases):
        for directory in '', 'old', 'new':
            os.mkdir(f'{case}/{directory}', 0o755, dir_fd=there)
        make(there, f'{case}/{lost}')
    tree(here)
    time.sleep(1.1)  # until the kernels may cache these names
    wrong = {}
    for case, ((_, target), lost, flags, looks) in enumerate(cases):
        for _ in range(2):
            look(here, f'{case}/{lost}')
        rename(there, f'{case}/{lost}', f'{case}/new/it')
        if target == 'link':
            link(there, f'{case}/new/it', f'{case}/new/link')
        for _ in range(looks):
            look(here, f'{case}/new/it')
        with acting_as(1001):
            got = outcome(here, rename, f'{case}/new/it', f'{case}/new/{target}', flags)
        if got != ('EEXIST' if flags == NOREPLACE else None):
            wrong[cases[case]] = got
    assert not wrong, wrong


def publish():
    def replace():
        append(hosts[0], 'own/next', b'version')
        rename(hosts[0], 'own/next', 'own/current')

    mkdir(hosts[0], 'own')
    replace()
    with repeating(replace):
        for _ in range(rounds):
            assert read(dice.choice(hosts[1:]), 'own/current') == b'version'
            assert kind(dice.choice(hosts[1:]), 'own/current') == 'file'


def moved():
    """The first host's kernel can hardly ever take its lock for renames."""
    here, there = hosts[:2]
    for directory in 'left', 'left/ball', 'right', 'right/ball', 'old', 'new':
        mkdir(here, directory)
    with repeating(lambda: rename(here, 'left/ball', 'right/ball', EXCHANGE)):
        for job in range(rounds):
            old, new = f'old/{job}', f'new/{job}'
            mkdir(here, old)
            mkdir(here, f'{old}/inner')
            with opened(here, old) as held:
                rename(there, old, new)
                call, right = dice.choice([
                    ((kind, f'{new}/inner'), 'directory'), ((listing, new), ['inner']), ((mkdir, new), 'EEXIST'),
                    ((rmdir, new), 'ENOTEMPTY'), ((create, f'{new}/inner/file'), None)])
                assert (got := outcome(here, *call)) == right, (call, got)
                assert os.stat(new, dir_fd=here).st_ino == os.fstat(held).st_ino
                for _ in range(3):  # both ways into the directory show the same
                    assert outcome(held, kind, 'file') == 'ENOENT'
                    create(here, f'{new}/file')
                    assert kind(held, 'file') == 'file'
                    unlink(here, f'{new}/file')
                rename(here, new, old)


def modes():
    """Other calls and recalls overtake the kernel's request for the new mode."""
    def churn(host):
        create(host, f'busy/{host}')
        unlink(host, f'busy/{host}')
        append(host, 'busy/log', b'x')

    def open_log(host):
        libc.setfsuid(1234)  # of this thread only
        try:
            os.close(os.open('busy/log', os.O_RDONLY, dir_fd=host))
        finally:
            libc.setfsuid(0)

    mkdir(hosts[0], 'busy')
    create(hosts[0], 'busy/log')
    with repeating(lambda: churn(hosts[1])), repeating(lambda: churn(hosts[2])):
        for _ in range(rounds):
            path = dice.choice(['busy', 'busy/log'])
            for mode, right in (0o700, 'EACCES'), (0o755, None):
                os.chmod(path, mode, dir_fd=hosts[0])
                for host in dice.sample(hosts[1:], 2):
                    assert (got := outcome(host, open_log)) == right, (path, oct(mode), got)


def own_modes():
    """As modes, for the owner, and below the top."""
    mkdir(hosts[0], 'top')
    mkdir(hosts[0], 'top/busy')
    with opened(hosts[1], 'top/busy/log', os.O_WRONLY | os.O_CREAT) as log, opened(hosts[1], 'top/busy') as busy:
        with repeating(lambda: os.pwrite(log, b'x', 0)), repeating(lambda: os.fstat(busy)):
            for _ in range(rounds):
                path = dice.choice(['top/busy', 'top/busy/log'])
                for mode in 0o200, 0o700:
                    chmod(hosts[0], path, mode)
                    assert os.access('top/busy/log', os.R_OK, dir_fd=hosts[1]) == (mode == 0o700), (path, oct(mode))


def requests():
    """How many the node of this host has served."""
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', 9470)) as node:
        node.request('GET', '/metrics')
        lines = node.getresponse().read().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(b'regionfs_requests_seconds_count'))


def stat_again():
    """Runs on the second host. Leases end now and then, so one quiet round is enough."""
    for directory in 'a', 'a/b', 'a/b/c':
        mkdir(hosts[0], directory)
    create(hosts[0], 'a/b/c/file')
    for _ in range(rounds):
        before = requests()
        for _ in range(100):
            look(hosts[1], 'a/b/c/file')
        if requests() == before > 0:
            return
        time.sleep(.1)
    raise AssertionError('each round has sent requests')


def follow():
    here, there = hosts[:2]
    for directory in 'todo', 'todo/job', 'running', 'done':
        mkdir(here, directory)
    with opened(here, 'todo/job') as job:
        os.chdir(job)
        for moves in ([(there, 'todo/job', 'running/job')], [(there, 'running/job', 'running/work')],
                      [(there, 'running/work', 'todo/job'), (here, 'todo/job', 'done/job')]):
            for move in moves:
                rename(*move)
            path = moves[-1][2]
            look(here, path)
            assert os.getcwd().endswith(path), (os.getcwd(), path)
        rename(there, 'done/job', 'job')
        rename(there, 'done', 'job/done')
        assert listing(job, 'done') == [], 'the former parent is a child now'


dice, rounds = random.Random(int(sys.argv[2])), int(sys.argv[3])
hosts = [os.open(path, os.O_DIRECTORY) for path in sys.argv[4:]]
os.umask(0)
globals()[sys.argv[1]]()
print('ok')
