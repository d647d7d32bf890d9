package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.fs.FileSystem;
import io.regionfs.simulation.NodeHost;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/** Makes files and directories under new names, and sets their attributes. */
final class ModelFiles {
  static final int MIB = 1 << 20;

  private final List<ModelFile.Place> directories = new ArrayList<>();
  private final Random random = new Random(35);
  private int names;

  InodeId directory(NodeHost host, InodeId parent) {
    Name name = Name.of("d" + names++);
    directories.add(new ModelFile.Place(parent, name));
    return host.files().makeDirectory(parent, name, 0777, CALLER).inode();
  }

  /** As a kernel does before it uses an inode. This recalls the directories of other hosts. */
  void lookUpDirectories(NodeHost host) {
    directories.forEach(place -> host.files().lookup(place.directory(), place.name()));
  }

  /** A file with random bytes that the host still has open for writing. */
  ModelFile create(NodeHost host, InodeId directory, int size) {
    Name name = Name.of("f" + names++);
    FileSystem.Created created = host.files().create(directory, name, 0666, O_RDWR, CALLER);
    ModelFile file =
        new ModelFile(created.attributes().inode(), new ModelFile.Place(directory, name));
    file.descriptors.put(host, created.file());
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    for (int at = 0; at < size; at += MIB) {
      file.write(host, at, Arrays.copyOfRange(bytes, at, Math.min(size, at + MIB)), false);
    }
    file.image = size == 0 ? file.image : file.image.write(0, bytes);
    return file;
  }

  ModelFile sealed(NodeHost host, InodeId directory, int size) {
    ModelFile file = create(host, directory, size);
    file.close(host);
    seal(host, file.inode);
    return file;
  }

  static boolean hasWhole(NodeHost host, ModelFile file) {
    CachedCopy replica = host.cached().find(file.inode);
    return replica != null && replica.isWhole();
  }

  static byte[] attribute(String name) {
    return ("user.regionfs." + name).getBytes(UTF_8);
  }

  static void set(NodeHost host, InodeId inode, String name, String value) {
    host.files().setXattr(inode, attribute(name), value.getBytes(UTF_8), 0, CALLER);
  }

  static void seal(NodeHost host, InodeId inode) {
    set(host, inode, "sealed", "1");
  }

  static String sealOf(NodeHost host, InodeId inode) {
    return new String(host.files().xattr(inode, attribute("sealed")), UTF_8);
  }

  static void assertFails(Errno errno, Runnable call) {
    assertThatThrownBy(call::run)
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }
}
