"""Sends each request of the control channel, as a command in a container does, about the directory /private.

usage: control_requests.py MOUNT_POINT INODES [SOCKET]
INODES is a file with the numbers of /private, its file, its cache and its empty directory. Prints the command and the reply.
"""
import base64
import json
import os
import socket
import sys
import time
import uuid

PREFIX = "system.regionfs.control."
PIECE = 144

directory, file, cache, empty = map(int, open(sys.argv[2]).read().split())
path = "/private/link"
files = {"ticket": 1, "hosts": [{"host": 1, "inodes": [file], "paths": [path]}]}
limits = {"inode": directory, "maxFiles": 1000}

REQUESTS = {
    "identify": {},
    "status": {},
    "platform": {},
    "activity": {"files": 100},
    "hosts": {},
    "quota-list": {},
    "cache-list": {},
    "absent-holder": {"path": path},
    "history": {},
    "running": {},
    "region": {"inode": file, "path": path},
    "check-copies": {"inode": file, "path": path},
    "tree": {"directories": [directory], "paths": ["/private"]},
    "missing": {"home": 1, "inodes": [file], "paths": [path]},
    "prefetch": files,
    "replicas": {},
    "learn-replicas": {"addresses": []},
    "host-forget": {"name": "nobody"},
    "freeze": {"frozen": False},
    "persisting": {"persisted": {"directory": "/private", "target": "/backup"}, "ended": True},
    "move": {"files": []},
    "drain": {"host": "gpu01", "drains": False},
    "evict": files,
    "quota-set": limits,
    "quota-commit": limits,
    "quota-check": {"repair": True},
    "cache-add": {"directory": empty, "origin": "/usr/share/misc"},
    "cache-options": {"directory": cache, "excluded": ["*.tmp"]},
    "cache-login": {"directory": cache},
    "cache-refresh": {"directory": cache},
    "cache-remove": {"directory": cache},
    "restart": {},
    "hand-over": {},
}


def through_mount(request):
    name = PREFIX + uuid.uuid4().hex[:16] + ":"
    for at in range(0, len(request), PIECE):
        os.getxattr(sys.argv[1], f"{name}{at}:{base64.urlsafe_b64encode(request[at:at + PIECE]).decode()}")
    reply = b""
    while True:
        piece = os.getxattr(sys.argv[1], f"{name}{len(reply)}")
        if reply and not piece:
            return reply
        reply += piece
        time.sleep(0.005)


def over_socket(request):
    with socket.socket(socket.AF_UNIX) as node:
        node.connect(sys.argv[3])
        node.sendall(request + b"\n")
        return node.makefile("rb").readline()


send = over_socket if len(sys.argv) > 3 else through_mount
for command, fields in REQUESTS.items():
    print(command, send(json.dumps({"command": command, **fields}).encode()).decode().strip())
