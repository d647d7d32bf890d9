"""usage: write_series.py HOME WRITER, two paths of one new file. Its home sees each write before the writer has closed it."""

import os
import sys

home, writer = sys.argv[1:]
with open(home, "xb+", buffering=0) as reader, open(writer, "rb+", buffering=0) as file:
    expected = b""
    for _ in range(3):
        for _ in range(100):
            piece = os.urandom(4096)
            os.pwrite(file.fileno(), piece, len(expected))
            expected += piece
        assert os.pread(reader.fileno(), 2 * len(expected), 0) == expected, "a series of writes"
        record = os.urandom(47008)
        os.pwrite(file.fileno(), record, len(expected) + len(record))
        expected += bytes(len(record)) + record
        assert os.pread(reader.fileno(), 2 * len(expected), 0) == expected, "a record behind a gap"
os.remove(home)
