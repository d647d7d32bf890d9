"""Compares a cache with a read-only bind mount of its origin. TOP has the directories origin, outside and mounted.

  cache_rule.py change TOP SEED      as root: makes and changes files, as the user and colleagues do
  cache_rule.py compare TOP CACHE    as the cache's user: prints each difference that the manual does not name
"""
import errno
import hashlib
import json
import os
import random
import shutil
import stat
import subprocess
import sys

USER, COLLEAGUE = 65534, 1234
FILE_MODES = [0o644, 0o644, 0o664, 0o666, 0o600, 0o640, 0o604, 0o444, 0o755, 0o750, 0o744, 0o711, 0o060, 0o200, 0]
DIRECTORY_MODES = [0o755] * 5 + [0o775, 0o777, 0o555, 0o750, 0o705, 0o700, 0]
SIZES = [0, 1, 4095, 4097, 262144, 262145, (1 << 20) + 1, (2 << 20) + 1]
NAMES = ["a", "b c", ".hidden", "line\nbreak", "\udcff", "ä", "x" * 40]
HALF_CLOSED = {"only-search": 0o711, "only-list": 0o744}


class Colleagues:
    def __init__(self, top, seed):
        self.top, self.origin, self.random = top, top + "/origin", random.Random(seed)

    def names(self, wanted=lambda mode: True):
        found = [os.path.join(at, name) for at, directories, files in os.walk(self.origin) for name in directories + files]
        changeable = [path for path in found if "/only-" not in path and not path.startswith(self.origin + "/fold")]
        return sorted(path for path in changeable if wanted(os.lstat(path).st_mode))

    def new_name(self):
        directory = self.random.choice([self.origin] + self.names(stat.S_ISDIR))
        return f"{directory}/{self.random.choice(NAMES)}{self.random.randrange(1 << 30)}"

    def give(self, path):
        modes = DIRECTORY_MODES if os.path.isdir(path) else FILE_MODES
        subprocess.run(["setfacl", "-b", path], stderr=subprocess.DEVNULL)  # a filesystem without ACLs has fewer cases
        os.chown(path, self.random.choice([USER, COLLEAGUE, COLLEAGUE]), self.random.choice([USER, COLLEAGUE]))
        os.chmod(path, self.random.choice(modes))
        if self.random.random() < 0.15:
            subprocess.run(["setfacl", "-m", f"u:{USER}:{self.random.choice(['rx', '-'])}", path], stderr=subprocess.DEVNULL)

    def write(self, path):
        size = self.random.choice(SIZES)
        with open(path, "wb") as file:
            file.truncate(size)
            for _ in range(self.random.randrange(3) if size else 0):  # the rest is holes
                file.seek(self.random.randrange(size))
                file.write(self.random.randbytes(min(size - file.tell(), 70000)))

    def target(self, link):
        end = self.random.choice(self.names() + [self.origin, self.origin + "/missing"])
        way = os.path.relpath(end, os.path.dirname(link))
        inside = os.path.relpath(end, self.origin)
        detour = self.random.choice(self.names() + [self.origin])
        return self.random.choice([
            way, "./" + way, way + "/", end, f"{self.top}/outside/alias/{inside}", f"{self.top}/outside/../origin/{inside}",
            os.path.relpath(detour, os.path.dirname(link)) + "/../" + os.path.relpath(end, os.path.dirname(detour)),
            os.path.relpath(self.top, os.path.dirname(link)) + "/origin/" + inside,
            os.path.relpath(self.top, os.path.dirname(link)) + "/outside/" + self.random.choice(["file", "directory", "gone"]),
            f"{self.top}/outside/directory", os.path.basename(link)])

    def step(self):
        new, old = self.new_name(), self.random.choice(self.names() or [None])
        choice = self.random.randrange(12) if old else 0
        if choice < 2:
            os.mkdir(new)
            self.give(new)
        elif choice < 5:
            self.write(new)
            self.give(new)
        elif choice < 8:
            os.symlink(self.target(new), new)
        elif choice == 8 and not os.path.islink(old):
            self.give(old)
        elif choice == 9 and not new.startswith(old + "/"):
            os.rename(old, new)
        elif stat.S_ISREG(os.lstat(old).st_mode):
            self.random.choice([self.write, os.remove, lambda path: os.link(path, new)])(old)
        else:  # another type gets the name
            (os.remove if os.path.islink(old) else shutil.rmtree)(old)
            self.write(old)

    def begin(self):
        os.makedirs(self.top + "/outside/directory")
        self.write(self.top + "/outside/file")
        os.symlink("../origin", self.top + "/outside/alias")
        for name, mode in HALF_CLOSED.items():
            os.mkdir(f"{self.origin}/{name}", mode)
            self.write(f"{self.origin}/{name}/file")
        self.write(self.origin + "/first")
        self.make_twins([self.origin + "/fold/labels", self.top + "/twin/labels"])

    def make_twins(self, paths):
        """Files that differ only in their bytes. Each change swaps their directories."""
        size = self.random.choice(SIZES[2:])
        for path in paths:
            os.mkdir(os.path.dirname(path))
            with open(path, "wb") as file:
                file.write(self.random.randbytes(size))
        while len({(found.st_mtime_ns, found.st_ctime_ns) for found in map(os.stat, paths)}) > 1:
            for path in paths * 2:  # from Linux 6.13 on, the first change after a stat gets a time of its own
                os.utime(path, (1e9, 1e9))

    def swap_twins(self):
        for old, new in ("origin/fold", "aside"), ("twin", "origin/fold"), ("aside", "twin"):
            os.rename(f"{self.top}/{old}", f"{self.top}/{new}")

    def change(self):
        os.umask(0o022)
        known = ["fold/labels"]
        if os.path.exists(self.top + "/names"):
            with open(self.top + "/names") as file:
                known = json.load(file)
        else:
            self.begin()
        self.swap_twins()
        for _ in range(60):
            self.step()
        with open(self.top + "/names", "w") as file:
            json.dump(sorted(set(known) | {os.path.relpath(path, self.origin) for path in self.names()}), file)


def outcome(call, *arguments):
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def status(path, follow):
    found = os.stat(path, follow_symlinks=follow)
    return stat.S_IFMT(found.st_mode), found.st_size if stat.S_ISREG(found.st_mode) else 0, found.st_mtime_ns


def content(path):
    with open(path, "rb") as file:
        return hashlib.sha256(file.read()).hexdigest()


def has_acl(path):
    return isinstance(outcome(os.getxattr, path, "system.posix_acl_access"), bytes)


READS = {
    "lstat": lambda path: status(path, False),
    "stat": lambda path: status(path, True),
    "read": content,
    "list": lambda path: sorted(os.listdir(path)),
    "a missing name below": lambda path: os.lstat(path + "/missing"),
    "may read": lambda path: os.access(path, os.R_OK),
    "may execute": lambda path: os.access(path, os.X_OK),
}
CHANGES = {
    "chmod": lambda path: os.chmod(path, 0o700),
    "rename": lambda path: os.rename(path, path + "2"),
    "remove": lambda path: (os.rmdir if os.path.isdir(path) else os.remove)(path),
    "mkdir": lambda path: os.mkdir(path + "/new"),
    "link": lambda path: os.link(path, path + "2"),
}


def differences(top, cache, name):
    origin, mounted, cached = (f"{root}/{name}" for root in (top + "/origin", top + "/mounted", cache))
    for what, call in READS.items():
        # Root may execute what anybody may, and the cache lacks the rights that only an ACL gives to others.
        if not (what == "may execute" and os.getuid() == 0 and has_acl(origin)):
            yield what, outcome(call, mounted), outcome(call, cached)
    yield "writable only in the cache", False, os.access(cached, os.W_OK) and not os.access(origin, os.W_OK)
    if os.path.exists(origin):
        inside = (os.path.realpath(origin) + "/").startswith(top + "/origin/")
        yield "ends within", inside, (os.path.realpath(cached) + "/").startswith(cache + "/")
    if os.path.lexists(origin) and not os.path.islink(origin) and os.path.realpath(origin) == origin:
        yield "open to write", outcome(os.open, mounted, os.O_WRONLY), outcome(os.open, cached, os.O_WRONLY)
        for what, call in CHANGES.items():
            expected, found = outcome(call, mounted), outcome(call, cached)
            yield what, expected, expected if found in ("EROFS", "EACCES", "EPERM") else found
        there, here = os.lstat(origin), os.lstat(cached)
        closed = os.path.isdir(origin) and not os.access(origin, os.R_OK | os.X_OK)
        if os.getuid() in (0, there.st_uid) and not has_acl(origin) and not closed:
            yield "owners and mode", (there.st_uid, there.st_gid, there.st_mode), (here.st_uid, here.st_gid, here.st_mode)


def compare(top, cache):
    with open(top + "/names") as file:
        names = json.load(file)
    for name in names:
        for what, expected, found in differences(top, cache, name):
            if expected != found:
                link = outcome(os.readlink, f"{top}/origin/{name}"), outcome(os.readlink, f"{cache}/{name}")
                print(ascii(f"{name}: {what}: {found} instead of {expected}; as a link: {link}"))
    for name in HALF_CLOSED:
        found = [outcome(os.listdir, f"{cache}/{name}"), outcome(content, f"{cache}/{name}/file")]
        if found != (["EACCES"] * 2 if os.getuid() else [["file"], content(f"{top}/origin/{name}/file")]):
            print(name, found)
    print(len(names), "names", file=sys.stderr)


if __name__ == "__main__":
    if sys.argv[1] == "change":
        Colleagues(sys.argv[2], sys.argv[3]).change()
    else:
        compare(sys.argv[2], sys.argv[3])
