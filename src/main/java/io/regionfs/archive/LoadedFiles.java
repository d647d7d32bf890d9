package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.Memory;
import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Makes the members of an archive that are neither directories nor hard links. */
record LoadedFiles(Members reader, Progress progress) {
  private static final int NEW_FILE = 0600;

  /** Linux has 12 bits for the major number of a device, and 20 for the minor. */
  private static final int MAJOR_BITS = 12;

  private static final int MINOR_BITS = 20;

  /** Makes the reader's current member under a name that is free. Leaves nothing if it fails. */
  void make(ArchivedFile file, int parent, String name) throws IOException {
    switch (file.type()) {
      case FileStat.FILE -> makeFile(file, parent, name);
      case FileStat.SYMLINK -> FilesAt.makeSymlink(file.link(), parent, name);
      case FileStat.FIFO -> FilesAt.makeSpecial(parent, name, FileStat.FIFO | NEW_FILE, 0, 0);
      case FileStat.CHARACTER_DEVICE, FileStat.BLOCK_DEVICE -> {
        if (file.major() >>> MAJOR_BITS != 0 || file.minor() >>> MINOR_BITS != 0) {
          throw new IllegalArgumentException("its device numbers are out of range");
        }
        FilesAt.makeSpecial(parent, name, file.type() | NEW_FILE, file.major(), file.minor());
      }
      default -> throw new IllegalArgumentException("members of this type are not supported");
    }
  }

  private void makeFile(ArchivedFile file, int parent, String name) throws IOException {
    NewFile out = new NewFile(parent, name);
    boolean complete = false;
    try {
      try (out) {
        fill(file, out);
      }
      complete = true;
    } finally {
      if (!complete) {
        discard(file, parent, name);
      }
    }
  }

  /** Removes what this load has made of a member. */
  void discard(ArchivedFile file, int parent, String name) {
    try {
      FilesAt.remove(parent, name, false);
    } catch (IOException e) {
      progress.problem(
          file.name(), "a part is left as " + NativeText.shown(name) + ": " + e.getMessage());
    }
  }

  private void fill(ArchivedFile file, NewFile out) throws IOException {
    long end = 0;
    for (Segment segment : file.segments()) {
      write(out, segment);
      end = segment.offset() + segment.length();
    }
    if (end < file.size()) {
      out.extend(file.size());
    }
    reader.verify();
  }

  private void write(NewFile out, Segment segment) throws IOException {
    long done = 0;
    while (done < segment.length()) {
      ByteBuffer bytes = reader.data(segment.length() - done);
      int length = bytes.remaining();
      out.write(Memory.addressOf(bytes), length, segment.offset() + done);
      done += length;
      progress.bytes(length);
    }
  }
}
