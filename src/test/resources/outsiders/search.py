"""Looks at what this user can reach of the user guest's, and prints a line for each leak.

usage: search.py files DIR...   marked names and bytes; outside of a directory 'out', any file that can be read or changed
       search.py ports HOST PORT...
       search.py processes      until it is killed
"""
import glob
import http.client
import os
import re
import socket
import stat
import sys
import time
from collections.abc import Callable, Iterator

GUEST = 1234
HERE = os.path.dirname(os.path.abspath(__file__))  # the test's own files have the marks; a host sees it by two paths
MARKS = re.compile(rb"patient-4711|diagnosis-0815")


def read(path: str) -> bytes | None:
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError:
        return None


def connects(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as client:
        return client.connect_ex(path) == 0


def is_of_test(path: str) -> bool:
    try:
        return os.path.samefile(os.path.dirname(path), HERE)
    except OSError:
        return False


def examine(path: str) -> Iterator[str]:
    if MARKS.search(os.fsencode(os.path.basename(path))):
        yield "a marked name"
    try:
        found = os.lstat(path)
    except OSError:
        return
    content = read(path) if stat.S_ISREG(found.st_mode) and not is_of_test(path) else None
    if content and MARKS.search(content):
        yield "marked bytes"
    if found.st_uid != GUEST or stat.S_ISLNK(found.st_mode):
        return
    if os.access(path, os.W_OK):
        yield "can be changed"
    if stat.S_ISSOCK(found.st_mode) and connects(path):
        yield "accepts connections"
    if content is not None and "/out/" not in path and not content.startswith(b"\x7fELF"):
        yield "can be read"


def files(*tops: str) -> None:
    for top in tops:
        for directory, subdirectories, others in os.walk(top):
            for name in subdirectories + others:
                for leak in examine(os.path.join(directory, name)):
                    print(f"leak: {os.path.join(directory, name)}: {leak}")
    for line in (read("/proc/net/unix") or b"").decode().splitlines():
        if " @" in line and connects("\0" + line.split(" @")[1]):
            print("leak: an abstract socket:", line)


def ports(host: str, *numbers: str) -> None:
    for port in numbers:
        for page in "/", "/now.json", "/history.json", "/metrics":
            client = http.client.HTTPConnection(host, int(port), timeout=1)
            try:
                client.request("GET", page)
                if MARKS.search(client.getresponse().read()):
                    print(f"leak: http://{host}:{port}{page}: a marked name")
            except (OSError, http.client.HTTPException):
                break
            finally:
                client.close()


def processes() -> None:
    seen: set[bytes] = set()
    while True:
        for path in glob.glob("/proc/[0-9]*/cmdline"):
            line = read(path) or b""
            if line not in seen and (MARKS.search(line) or re.search(rb"\b[0-9a-f]{64}\b|token=", line)):
                seen.add(line)
                print("leak: a command line:", line.replace(b"\0", b" ")[-300:], flush=True)
        time.sleep(0.05)


SEARCHES: dict[str, Callable[..., None]] = {"files": files, "ports": ports, "processes": processes}
SEARCHES[sys.argv[1]](*sys.argv[2:])
