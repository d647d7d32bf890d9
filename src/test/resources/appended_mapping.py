"""appended_mapping.py WRITER'S-PATH READER'S-PATH [--may-drop]: of a file of zeros.

Appends keep its first page, and hide no overwrite.
--may-drop is for a reader on the home, whose pages have no digests, beside a writer whose changes are not logged.
"""
import fcntl
import mmap
import os
import resource
import sys
import time

log, file = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND), os.open(sys.argv[2], os.O_RDONLY)
mapped, deadline, kept = mmap.mmap(file, 0, prot=mmap.PROT_READ), time.time() + 60, 0
while kept < 8:
    assert time.time() < deadline, "appends drop earlier pages"
    os.write(log, b"line")
    os.fstat(file)
    time.sleep(0.1)
    faults = resource.getrusage(resource.RUSAGE_SELF).ru_majflt
    assert mapped[0] == 0
    kept = kept + 1 if "--may-drop" in sys.argv or faults == resource.getrusage(resource.RUSAGE_SELF).ru_majflt else 0
for flags in 0, os.O_APPEND:
    fcntl.fcntl(log, fcntl.F_SETFL, flags)
    os.pwrite(log, b"x", 0)
while mapped[0] == 0:
    assert time.time() < deadline, "an append hides an overwrite"
    time.sleep(0.01)
