package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.zip.CRC32;

/** A tree with a file of every kind, and everything that can be said of a tree. */
public final class SampleTree {
  private static final String LONG = "n".repeat(200);
  private static final int MIB = 1 << 20;

  private SampleTree() {}

  private static String path(Path directory) {
    return new String(
        directory.toString().getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }

  /** Makes the tree in an empty directory, as root. */
  public static void make(Path directory) throws SystemCallException {
    int root = AtSyscalls.openDirectory(path(directory));
    try {
      for (String name : List.of("a", "a/b", "a/b/empty", "with space", LONG)) {
        AtSyscalls.makeDirectory(root, name, 0755);
      }
      write(root, "a/hello", 0, "hello".getBytes(StandardCharsets.ISO_8859_1));
      byte[] random = new byte[3 * MIB + 1];
      new Random(7).nextBytes(random);
      write(root, "big", 0, random);
      write(root, "empty", 0, new byte[0]);
      write(root, LONG + "/" + LONG, 0, new byte[] {1});
      write(root, "latin\u00e9\nline", 0, new byte[] {2});
      write(root, "hole", 0, new byte[0]);
      write(root, "sparse", 10 * MIB, new byte[] {3});
      write(root, "sparse", 100, new byte[] {4});
      resize(root, "hole", 50L * MIB);
      resize(root, "sparse", 20L * MIB);
      AtSyscalls.link(root, "a/hello", root, "a/b/again");
      AtSyscalls.link(root, LONG + "/" + LONG, root, "short");
      AtSyscalls.makeSymlink("hello", root, "a/soft");
      AtSyscalls.makeSymlink(LONG + "/" + LONG, root, "far");
      AtSyscalls.makeSpecial(root, "fifo", FileStat.FIFO | 0640, 0, 0);
      AtSyscalls.makeSpecial(root, "device", FileStat.CHARACTER_DEVICE | 0600, 1, 3);
      AtSyscalls.makeSpecial(root, "disk", FileStat.BLOCK_DEVICE | 0600, 7, 300);
      decorate(root);
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  private static void decorate(int root) throws SystemCallException {
    AtSyscalls.setOwner(root, "a/hello", 1234, 4321);
    AtSyscalls.setOwner(root, "far", 5, 6);
    AtSyscalls.setMode(root, "big", 04755);
    AtSyscalls.setMode(root, "with space", 01777);
    AtSyscalls.setMode(root, "empty", 0400);
    AtSyscalls.setXattr(root, "a/hello", "user.odd=name%", new byte[] {0, -1, '\n', '=', 0});
    AtSyscalls.setXattr(root, "a/b", "user.nothing", new byte[0]);
    byte[] capability = HexFormat.of().parseHex("0100000200040000000000000000000000000000");
    AtSyscalls.setXattr(root, "short", "security.capability", capability);
    byte[] acl = AclText.parse("user::rw-\nuser:77:r--\ngroup::r--\nmask::rw-\nother::---\n");
    AtSyscalls.setXattr(root, "a/hello", PosixAcl.ACCESS, acl);
    byte[] inherited = AclText.parse("user::rwx,group::r-x,group:88:rwx,mask::rwx,other::r-x");
    AtSyscalls.setXattr(root, "a/b", PosixAcl.DEFAULT, inherited);
    Instant moon = Instant.parse("1969-07-20T20:17:40.123456789Z");
    AtSyscalls.setTimes(root, "a/b/empty", moon, moon);
    AtSyscalls.setTimes(root, "far", null, Instant.parse("2001-02-03T04:05:06.5Z"));
    AtSyscalls.setTimes(root, "a", null, Instant.parse("2011-12-13T14:15:16Z"));
  }

  static void write(int root, String name, long offset, byte[] bytes) throws SystemCallException {
    int file = AtSyscalls.open(root, name, AtSyscalls.O_WRONLY | LibC.O_CREAT, 0644);
    long buffer = RawMemory.allocate(Math.max(1, bytes.length));
    try {
      RawMemory.put(buffer, bytes, 0, bytes.length);
      int done = 0;
      while (done < bytes.length) {
        long written =
            LibC.INSTANCE.pwrite(file, buffer + done, bytes.length - done, offset + done);
        if (written < 0) {
          throw AtSyscalls.failure();
        }
        done += (int) written;
      }
    } finally {
      RawMemory.free(buffer);
      LibC.INSTANCE.close(file);
    }
  }

  static void resize(int root, String name, long size) throws SystemCallException {
    int file = AtSyscalls.open(root, name, AtSyscalls.O_WRONLY, 0);
    try {
      if (LibC.INSTANCE.ftruncate(file, size) < 0) {
        throw AtSyscalls.failure();
      }
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  /** One line for each file, with all that must survive. */
  public static List<String> describe(Path directory) throws SystemCallException {
    int root = AtSyscalls.openDirectory(path(directory));
    try {
      List<String> lines = new ArrayList<>();
      describe(root, ".", ".", lines);
      Collections.sort(lines);
      return lines;
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  private static void describe(int root, String name, String path, List<String> lines)
      throws SystemCallException {
    FileStat stat = AtSyscalls.stat(root, name);
    StringBuilder line = new StringBuilder(path);
    line.append(" mode %o owner %d:%d".formatted(stat.mode(), stat.uid(), stat.gid()))
        .append(" device " + stat.major() + ":" + stat.minor())
        .append(" modified " + stat.modified());
    List<String> xattrs = new ArrayList<>(AtSyscalls.xattrNames(root, name));
    Collections.sort(xattrs);
    for (String xattr : xattrs) {
      byte[] value = AtSyscalls.xattr(root, name, xattr);
      line.append(' ').append(xattr).append('=');
      line.append(value == null ? "none" : HexFormat.of().formatHex(value));
    }
    if (stat.type() == FileStat.SYMLINK) {
      line.append(" to ").append(AtSyscalls.readLink(root, name));
    }
    if (stat.isFile()) {
      line.append(" links " + stat.links() + " size " + stat.size());
      line.append(" sum " + sum(root, name, stat.size()));
      line.append(stat.allocatedBytes() < stat.size() / 2 ? " with holes" : "");
    }
    lines.add(line.toString());
    if (stat.isDirectory()) {
      int opened = AtSyscalls.open(root, name, LibC.O_RDONLY | LibC.O_DIRECTORY, 0);
      try {
        for (AtSyscalls.Entry entry : AtSyscalls.list(opened)) {
          describe(opened, entry.name(), path + "/" + entry.name(), lines);
        }
      } finally {
        LibC.INSTANCE.close(opened);
      }
    }
  }

  private static long sum(int root, String name, long size) throws SystemCallException {
    CRC32 sum = new CRC32();
    try (SavedFile file = SavedFile.open(root, name)) {
      for (long at = 0; at < size; at += MIB) {
        sum.update(file.read(at, (int) Math.min(MIB, size - at)));
      }
    }
    return sum.getValue();
  }
}
