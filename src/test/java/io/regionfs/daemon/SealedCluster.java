package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.admin.ReplicaMessages;
import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.fs.FileSystem;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.Name;
import io.regionfs.store.CachedReplica;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A cluster in this process, and what programs do with sealed files there. */
final class SealedCluster implements AutoCloseable {
  static final int MIB = 1 << 20;

  final InProcessCluster cluster;
  private final List<Host> hosts = new ArrayList<>();
  private final List<ModelFile.Place> directories = new ArrayList<>();
  private final Random random = new Random(35);
  private final ReplicaControl replicas;
  private int names;

  SealedCluster() throws IOException {
    cluster = new InProcessCluster();
    replicas = cluster.replicas();
  }

  void addHosts(Path directory, int count, long memoryBytes) throws Exception {
    for (int i = 0; i < count; i++) {
      hosts.add(cluster.add(directory, memoryBytes, List.of("nopassthrough")));
    }
  }

  Host host(int index) {
    return hosts.get(index);
  }

  InodeId directory(Host host, InodeId parent) {
    Name name = Name.of("d" + names++);
    directories.add(new ModelFile.Place(parent, name));
    return host.files().makeDirectory(parent, name, 0777, CALLER).inode();
  }

  /** As a kernel does before it uses an inode. This recalls the directories of other hosts. */
  void lookUpDirectories(Host host) {
    directories.forEach(place -> host.files().lookup(place.directory(), place.name()));
  }

  /** A file with random bytes that the host still has open for writing. */
  ModelFile create(Host host, InodeId directory, int size) {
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

  ModelFile sealed(Host host, InodeId directory, int size) {
    ModelFile file = create(host, directory, size);
    file.close(host);
    seal(host, file.inode);
    return file;
  }

  /** As {@code regionfs prefetch}. Returns why files have failed, or an empty text. */
  String prefetch(Host host, ModelFile... files) {
    return prefetch(request(host, files)).stream()
        .map(ReplicaMessages.Outcome::error)
        .collect(Collectors.joining());
  }

  /** The same for the last files of a command that has so many bytes left. */
  List<ReplicaMessages.Outcome> prefetch(Host host, List<InodeId> inodes, long bytesLeft) {
    List<Long> numbers = inodes.stream().map(InodeId::value).toList();
    var files = new ReplicaMessages.Files(host.id().value(), numbers, bytesLeft, List.of());
    return prefetch(new ReplicaMessages.Request(++names, List.of(files)));
  }

  private List<ReplicaMessages.Outcome> prefetch(ReplicaMessages.Request request) {
    while (true) {
      ReplicaMessages.Report report = replicas.prefetch(request).hosts().get(0);
      assertThat(report.error()).isEmpty();
      if (report.files().stream().allMatch(ReplicaMessages.Outcome::finished)) {
        return report.files();
      }
    }
  }

  /** As {@code regionfs evict}. Returns why the replica stays, or an empty text. */
  String evict(Host host, ModelFile file) {
    ReplicaMessages.Report report = replicas.evict(request(host, file)).hosts().get(0);
    assertThat(report.error()).isEmpty();
    return report.files().get(0).error();
  }

  private ReplicaMessages.Request request(Host host, ModelFile... files) {
    List<Long> inodes = Stream.of(files).map(file -> file.inode.value()).toList();
    return new ReplicaMessages.Request(
        ++names, List.of(new ReplicaMessages.Files(host.id().value(), inodes, 0, List.of())));
  }

  static boolean hasWhole(Host host, ModelFile file) {
    CachedReplica replica = host.cached().find(file.inode);
    return replica != null && replica.isWhole();
  }

  Layout layout(ModelFile file) {
    return cluster.metadata().attributes(file.inode).layout();
  }

  static byte[] attribute(String name) {
    return ("user.regionfs." + name).getBytes(UTF_8);
  }

  static void set(Host host, InodeId inode, String name, String value) {
    host.files().setXattr(inode, attribute(name), value.getBytes(UTF_8), 0, CALLER);
  }

  static void seal(Host host, InodeId inode) {
    set(host, inode, "sealed", "1");
  }

  static String sealOf(Host host, InodeId inode) {
    return new String(host.files().xattr(inode, attribute("sealed")), UTF_8);
  }

  static void assertFails(Errno errno, Runnable call) {
    assertThatThrownBy(call::run)
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Override
  public void close() {
    cluster.close();
  }
}
