"""Changes a tree by a seed, and compares trees. CopyRuleIT uses it.

origin DIR              makes the origin of a cache
change SEED DIR ORIGIN  changes DIR, but none of the origin's files in DIR/data
same ONE OTHER          compares two trees
new PLAIN COPY ORIGIN   the same, but COPY has of the origin only the directories with new files
"""

import hashlib
import mmap
import os
import random
import re
import stat
import sys

NAMES = [b"a", b"b c", b"-d", b"e\nf", b"\xff\xfe", b"*", b"back\\slash", b".hidden", b"l" * 200,
         b".regionfs-persist-", b".regionfs-load-", b"x.tmp", b"x.~1~"]


def paths(top):
    found = []
    for parent, directories, files in os.walk(top):
        # The marks of persist are directories.
        directories[:] = [name for name in directories if not re.fullmatch(rb"\.regionfs-persist-[0-9a-f]+", name)]
        found += [os.path.relpath(os.path.join(parent, name), top) for name in directories + files]
    return sorted(found)


def make_origin(top):
    for directory in (b"", b"/train", b"/train/cats", b"/train/dogs", b"/test", b"/test/deep"):
        os.mkdir(top + directory)
        with open(top + directory + b"/sample", "wb") as file:
            file.write(directory)


def of_origin(origin):
    return {b"data"} | {b"data/" + path for path in paths(origin)}


def write(chance, path):
    with open(path, "r+b" if os.path.exists(path) else "w+b") as file:
        file.seek(chance.choice([0, 0, 1 << 20]))
        file.write(chance.randbytes(chance.choice([0, 1, 5000, 300_000])))
        file.flush()
        if chance.random() < 0.3:
            file.truncate(70_000)
            with mmap.mmap(file.fileno(), 0) as mapping:
                mapping[60_000:60_100] = chance.randbytes(100)


def change(seed, top, origin):
    chance = random.Random(seed)
    fixed = of_origin(origin)
    os.chdir(top)
    for step in range(70):
        everything = paths(b".")
        directories = [b"."] + [path for path in everything if stat.S_ISDIR(os.lstat(path).st_mode)]
        own = [path for path in everything if path not in fixed]
        files = [path for path in own if stat.S_ISREG(os.lstat(path).st_mode)]
        kind = chance.choice(["make"] * 3 + ["mkdir", "write", "link", "symlink", "fifo", "rename", "remove", "chmod"])
        name = chance.choice(NAMES if kind == "make" else NAMES[:9]) + b"%s.%d" % (seed, step)
        new = os.path.normpath(os.path.join(chance.choice(directories), name))
        if kind == "mkdir":
            os.mkdir(new)
        elif kind == "make" or not files:
            write(chance, new)
        elif kind == "write":
            write(chance, chance.choice(files))
        elif kind == "link":
            os.link(chance.choice(files), new)
        elif kind == "symlink":
            os.symlink(b"sample", new)
        elif kind == "fifo":
            os.mkfifo(new)
        elif kind == "remove":
            os.unlink(chance.choice(files))
        elif kind == "chmod":
            os.chmod(chance.choice(files), chance.choice([0o600, 0o640, 0o755]))
        else:
            old = chance.choice(own)
            if not new.startswith(old + b"/"):
                os.rename(old, new)


def describe(top):
    described = {}
    for path in paths(top):
        whole = os.path.join(top, path)
        status = os.lstat(whole)
        if stat.S_ISREG(status.st_mode):
            with open(whole, "rb") as file:
                described[path] = (oct(status.st_mode), status.st_nlink, hashlib.sha256(file.read()).hexdigest())
        elif stat.S_ISLNK(status.st_mode):
            described[path] = os.readlink(whole)
        else:
            described[path] = stat.S_IFMT(status.st_mode)
    return described


def compare(plain, copy, origin=None):
    wanted, found = describe(plain), describe(copy)
    if origin:
        fixed = of_origin(origin)
        new = [path for path in wanted if path not in fixed]
        assert any(path.startswith(b"data/") for path in new), "the cache has no new files"
        wanted = {path: wanted[path] for path in wanted if any((one + b"/").startswith(path + b"/") for one in new)}
    wrong = [path for path in sorted(wanted.keys() | found.keys()) if wanted.get(path) != found.get(path)]
    for path in wrong:
        print(copy, path, "is", found.get(path), "instead of", wanted.get(path), file=sys.stderr)
    sys.exit(1 if wrong else 0)


COMMANDS = {"origin": make_origin, "change": change, "same": compare, "new": compare}
COMMANDS[sys.argv[1]](*map(os.fsencode, sys.argv[2:]))
