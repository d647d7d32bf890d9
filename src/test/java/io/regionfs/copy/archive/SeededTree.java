package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** A random tree with all that each copy must keep. It is made by root. */
final class SeededTree {
  private static final int MIB = 1 << 20;
  private static final List<String> NAMES =
      List.of("plain", "not \u00ff UTF-8", "-v\nline", "n".repeat(240), "*\\");

  private final Random names;
  private final Random contents;
  private final int version;
  private final int root;
  private final List<String> directories = new ArrayList<>(List.of("."));
  private final List<String> files = new ArrayList<>();
  private final List<String> all = new ArrayList<>();

  private SeededTree(int root, long seed, int version) {
    this.root = root;
    this.version = version;
    this.names = new Random(seed);
    this.contents = new Random(seed + version);
  }

  /**
   * @param version a later one has the same names, other bytes and later times
   */
  static void make(Path directory, long seed, int version) throws SystemCallException {
    int root = AtSyscalls.openDirectory(RawNames.of(directory));
    try {
      new SeededTree(root, seed, version).make();
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  private void make() throws SystemCallException {
    String deep = ".";
    for (int level = 0; level < 18; level++) { // beyond PATH_MAX
      deep += "/" + "d".repeat(250);
      add(deep, 0);
    }
    for (int i = 0; i < 90; i++) {
      String parent = i < 18 && i % 2 == 0 ? deep : pick(directories);
      add(parent + "/" + pick(NAMES) + i, i % 9);
    }
    for (String path : all.reversed()) {
      try (DeepPath at = DeepPath.of(root, path)) {
        decorate(at.directory(), at.path());
      }
    }
  }

  private String pick(List<String> choices) {
    return choices.get(names.nextInt(choices.size()));
  }

  private void add(String path, int kind) throws SystemCallException {
    all.add(path);
    try (DeepPath at = DeepPath.of(root, path)) {
      switch (kind) {
        case 0 -> {
          AtSyscalls.makeDirectory(at.directory(), at.path(), 0755);
          directories.add(path);
        }
        case 1, 2, 3 -> {
          byte[] bytes = new byte[names.nextInt(List.of(2, 9000, 2 * MIB).get(kind - 1))];
          contents.nextBytes(bytes);
          SampleTree.write(at.directory(), at.path(), 0, bytes);
          files.add(path);
        }
        case 4 -> {
          for (int part = 0; part < 3; part++) {
            byte[] bytes = {(byte) version};
            SampleTree.write(at.directory(), at.path(), names.nextInt(2 * MIB), bytes);
          }
          SampleTree.resize(at.directory(), at.path(), 3 * MIB);
          files.add(path);
        }
        case 5 -> {
          try (DeepPath old = DeepPath.of(root, pick(files))) {
            AtSyscalls.link(old.directory(), old.path(), at.directory(), at.path());
          }
          all.removeLast();
        }
        case 6 -> AtSyscalls.makeSymlink(pick(NAMES), at.directory(), at.path());
        case 7 -> AtSyscalls.makeSpecial(at.directory(), at.path(), FileStat.FIFO | 0600, 0, 0);
        default ->
            AtSyscalls.makeSpecial(at.directory(), at.path(), FileStat.BLOCK_DEVICE | 0600, 7, 300);
      }
    }
  }

  private void decorate(int parent, String name) throws SystemCallException {
    FileStat stat = AtSyscalls.stat(parent, name);
    AtSyscalls.setOwner(parent, name, names.nextInt(3) * 1000, names.nextInt(3) * 2000);
    if (stat.type() != FileStat.SYMLINK) {
      AtSyscalls.setMode(parent, name, names.nextInt(010000));
      if (names.nextInt(3) == 0) {
        String acl = "user::rw-,user:77:r-x,group::r--,mask::rw-,other::--x";
        AtSyscalls.setXattr(parent, name, PosixAcl.ACCESS, AclText.parse(acl));
      }
    }
    if (stat.isDirectory() && names.nextInt(3) == 0) {
      String acl = "user::rwx,group::r-x,group:88:rwx,mask::rwx,other::r-x";
      AtSyscalls.setXattr(parent, name, PosixAcl.DEFAULT, AclText.parse(acl));
    }
    // A tmpfs has them since Linux 6.6.
    if ((stat.isFile() || stat.isDirectory())
        && names.nextBoolean()
        && !AtSyscalls.lacksXattr(root, "user.any")) {
      AtSyscalls.setXattr(parent, name, "user.odd=\u00ff%", new byte[] {0, -1, (byte) version});
    }
    long seconds = version * 1_000_000L + names.nextInt(1000);
    AtSyscalls.setTimes(parent, name, null, Instant.ofEpochSecond(seconds, names.nextInt(1 << 29)));
  }
}
