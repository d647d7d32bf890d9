package io.regionfs.fs;

import static io.regionfs.fs.Files.O_RDWR;
import static io.regionfs.fs.Files.O_TRUNC;
import static io.regionfs.fs.Files.O_WRONLY;
import static io.regionfs.fs.Files.refusal;
import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.fs.options.Lifetime;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.Regions;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.TestMemory;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** On real lent memory, which both nodes reach as their own. */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
class LentMemoryFileSystemTest extends SharedPagesContract {
  private static final long BUDGET = 64 << 20;
  private static final DeviceLimits LIMITS =
      new DeviceLimits(
          "fake", 0, "none", AtomicCapability.GLOBAL, 1 << 20, BUDGET, 16, 16, 16, 0, 0, false);

  private final FakeRegions buffers = new FakeRegions();
  private final AtomicInteger registrations = new AtomicInteger();
  private final Path directory;
  private final LentMemory memory;
  private final TestService service;
  private final RegionFileSystem one;
  private final RegionFileSystem two;

  LentMemoryFileSystemTest() throws IOException {
    directory = java.nio.file.Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-test-");
    memory =
        LentMemory.open(
            SystemEnvironment.ofProcess(),
            TestMemory.options(directory, BUDGET, BUDGET),
            fabric(),
            TestService.loopback(0),
            buffers::newBuffer);
    service = new TestService();
    one = node(memory, 1);
    two = node(memory, 2);
  }

  private RegionFileSystem node(Regions regions, int number) {
    return new RegionFileSystem(
        SystemEnvironment.ofProcess(),
        service.metadata(number),
        regions,
        service.id(number),
        new FsOptions("none", true, Coherence.OPEN, TWIN_BYTES, Lifetime.FILE, true, 1, false),
        EndlessLease.HELD);
  }

  /** Registers memory and says what it is, and no more. */
  private Fabric fabric() {
    return (Fabric)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {Fabric.class},
            (proxy, method, args) ->
                switch (method.getName()) {
                  case "register", "registerResident" -> registered((Long) args[0], (Long) args[1]);
                  case "limits" -> LIMITS;
                  case "lockedMemory" -> MemlockBudget.UNLIMITED;
                  default -> throw new UnsupportedOperationException(method.getName());
                });
  }

  private RegisteredMemory registered(long address, long length) {
    int key = registrations.incrementAndGet();
    return new RegisteredMemory() {
      @Override
      public long address() {
        return address;
      }

      @Override
      public long length() {
        return length;
      }

      @Override
      public long remoteAddress() {
        return address;
      }

      @Override
      public int localKey() {
        return key;
      }

      @Override
      public int remoteKey() {
        return key;
      }

      @Override
      public void close() {
        registrations.decrementAndGet();
      }
    };
  }

  @Override
  RegionFileSystem node(int number) {
    return number == 1 ? one : two;
  }

  @Override
  boolean hasRegion(InodeId inode) {
    return refusal(() -> memory.stat(inode, service.id(1))).isEmpty();
  }

  @Override
  void expire(int number) {
    service.rejoin(number);
  }

  @AfterEach
  void close() throws IOException {
    one.close();
    two.close();
    service.close();
    memory.close();
    assertThat(registrations).hasValue(0);
    assertThat(buffers.buffers).hasValue(0);
    try (DirectoryStream<Path> left = java.nio.file.Files.newDirectoryStream(directory)) {
      for (Path file : left) {
        java.nio.file.Files.delete(file);
      }
    }
    java.nio.file.Files.delete(directory);
  }

  @Test
  void aFullHomeRefusesAndGivesBackWhatIsRemoved() {
    Files files = new Files(one);
    FileSystem.Created full = files.create("full");
    try (OpenFile file = full.file()) {
      assertThat(refusal(() -> file.allocate(FallocateMode.ALLOCATE, 0, BUDGET * 2)))
          .contains(Errno.ENOSPC);
      file.allocate(FallocateMode.ALLOCATE, 0, BUDGET / 2);
      assertThat(files.lookup("full").allocatedBytes()).isEqualTo(BUDGET / 2);
      fileSystem().setAttributes(full.attributes().inode(), Files.size(0));
      assertThat(files.lookup("full").allocatedBytes()).isZero();
    }
    for (int i = 0; i < 4; i++) {
      try (OpenFile file = files.create("again").file()) {
        file.allocate(FallocateMode.ALLOCATE, 0, BUDGET);
        files.unlink("again");
      }
    }
    assertThat(memory.status().allocatedBytes()).isZero();
  }

  /** What the kernel does with the file that it was given. */
  private static void kernelWrites(BackingFile file, long offset, byte[] data) {
    long address = RawMemory.allocate(data.length);
    RawMemory.put(address, data, 0, data.length);
    assertThat(LibC.INSTANCE.pwrite(file.descriptor(), address, data.length, offset))
        .isEqualTo(data.length);
    RawMemory.free(address);
  }

  private static BackingFile backing(OpenFile file) {
    return Objects.requireNonNull(file.backing());
  }

  @Test
  void whatTheKernelWritesItselfIsTheFile() {
    one.passThroughUsable(true);
    Files files = new Files(one);
    FileSystem.Created made = files.create("passed");
    InodeId inode = made.attributes().inode();
    byte[] data = "written by the kernel".getBytes(StandardCharsets.UTF_8);
    try (OpenFile file = made.file();
        OpenFile again = one.open(inode, 0, Files.CALLER)) {
      kernelWrites(backing(file), 5000, data);
      assertThat(again.backing()).isSameAs(file.backing());
      assertThat(one.attributes(inode).size()).isEqualTo(5000 + data.length);
      assertThat(two.attributes(inode).size()).isEqualTo(5000 + data.length);
      one.setAttributes(inode, Files.size(5004));
      assertThat(one.attributes(inode).size()).isEqualTo(5004);
      try (OpenFile truncating = one.open(inode, O_TRUNC | O_WRONLY, Files.CALLER)) {
        assertThat(truncating.backing()).isSameAs(file.backing());
      }
      kernelWrites(backing(file), 7, data);
    }
    Attributes closed = two.attributes(inode);
    assertThat(closed.size()).isEqualTo(7 + data.length);
    assertThat(closed.atHome()).isFalse();
    assertThat(memory.status().allocatedBytes()).isEqualTo(4096);
  }

  /** The kernel's own open of a backing file. A mapping keeps it after RELEASE. */
  private static int kernelOpens(OpenFile file) {
    String again = "/proc/self/fd/" + backing(file).descriptor();
    int descriptor = LibC.INSTANCE.open(again, LibC.O_RDWR | LibC.O_CLOEXEC, 0);
    assertThat(descriptor).isNotNegative();
    return descriptor;
  }

  private InodeId passedFile(String name) {
    one.passThroughUsable(true);
    FileSystem.Created made = new Files(one).create(name);
    try (OpenFile file = made.file()) {
      kernelWrites(backing(file), 0, new byte[100]);
    }
    return made.attributes().inode();
  }

  private int openedAndReleased(InodeId inode, int flags) {
    try (OpenFile file = one.open(inode, flags, Files.CALLER)) {
      return kernelOpens(file);
    }
  }

  /** The service leases a file only if its size and times are settled. */
  private boolean isLeasable(InodeId inode) {
    return !service.metadata(2).attributes(inode).atHome();
  }

  @Test
  void aWriteSessionLastsAsLongAsAnyMapping() {
    InodeId inode = passedFile("mapped");
    assertThat(isLeasable(inode)).isTrue();
    int first = openedAndReleased(inode, O_RDWR);
    int second = openedAndReleased(inode, O_RDWR);
    assertThat(isLeasable(inode)).isFalse();
    LibC.INSTANCE.close(first);
    one.open(inode, 0, Files.CALLER).close(); // checks at once
    assertThat(isLeasable(inode)).isFalse();
    LibC.INSTANCE.close(second);
    await(() -> isLeasable(inode));
  }

  @Test
  void aMappingOutlivesItsDescriptorBesideAReader() {
    InodeId inode = passedFile("mapped");
    OpenFile reader = one.open(inode, 0, Files.CALLER);
    int mapping = openedAndReleased(inode, O_RDWR);
    assertThat(isLeasable(inode)).isFalse();
    LibC.INSTANCE.close(mapping);
    reader.close();
    await(() -> isLeasable(inode));
  }

  @Test
  void opensThatCannotMapForWritingDoNotWaitForTheKernel() {
    InodeId inode = passedFile("plain");
    for (int flags : new int[] {0, O_WRONLY}) {
      int late = openedAndReleased(inode, flags);
      assertThat(isLeasable(inode)).isTrue();
      LibC.INSTANCE.close(late);
    }
  }

  @Test
  void aRemovedFileKeepsItsMemoryUntilItsMappingEnds() {
    InodeId inode = passedFile("removed");
    int mapping = openedAndReleased(inode, O_RDWR);
    new Files(one).unlink("removed");
    assertThat(hasRegion(inode)).isTrue();
    LibC.INSTANCE.close(mapping);
    await(() -> !hasRegion(inode));
  }

  @Test
  void aNodeThatEndsLeavesUnsettledWhatProgramsCanStillWrite() {
    InodeId mapped = passedFile("mapped");
    InodeId open = passedFile("open");
    InodeId closed = passedFile("closed");
    int mapping = openedAndReleased(mapped, O_RDWR);
    one.open(closed, O_RDWR, Files.CALLER).close();
    int descriptor;
    try (OpenFile file = one.open(open, O_WRONLY, Files.CALLER)) {
      descriptor = kernelOpens(file);
      one.passThroughUsable(false);
    }
    one.close();
    assertThat(isLeasable(mapped)).isFalse();
    assertThat(isLeasable(open)).isFalse();
    assertThat(isLeasable(closed)).isTrue();
    LibC.INSTANCE.close(mapping);
    LibC.INSTANCE.close(descriptor);
  }

  /** Only a file that the node writes itself can move to a host with more memory. */
  @Test
  void afterAPassedFileWasRefusedMemoryTheNextOneIsWrittenByTheNode() {
    one.passThroughUsable(true);
    Files files = new Files(one);
    try (OpenFile file = files.create("first").file()) {
      assertThat(file.backing()).isNotNull();
      assertThat(refusal(() -> file.allocate(FallocateMode.ALLOCATE, 0, 2 * BUDGET)))
          .contains(Errno.ENOSPC);
    }
    try (OpenFile file = files.create("second").file()) {
      assertThat(file.backing()).isNull();
    }
  }

  @Test
  void whoeverHasAFileOpenDecidesForAll() {
    Files files = new Files(one);
    FileSystem.Created made = files.create("served");
    InodeId inode = made.attributes().inode();
    try (OpenFile first = made.file()) {
      assertThat(first.backing()).isNull();
      one.passThroughUsable(true);
      try (OpenFile second = one.open(inode, O_RDWR, Files.CALLER)) {
        assertThat(second.backing()).isNull();
      }
    }
    try (OpenFile third = one.open(inode, O_RDWR, Files.CALLER)) {
      assertThat(third.backing()).isNotNull();
      one.passThroughUsable(false);
      try (OpenFile fourth = one.open(inode, 0, Files.CALLER)) {
        assertThat(fourth.backing()).isSameAs(third.backing());
      }
    }
    try (OpenFile fifth = one.open(inode, O_RDWR, Files.CALLER)) {
      assertThat(fifth.backing()).isNull();
    }
  }

  @Test
  void onlyTheHomePassesAFileThrough() {
    one.passThroughUsable(true);
    two.passThroughUsable(true);
    FileSystem.Created made = new Files(one).create("elsewhere");
    try (OpenFile here = made.file();
        OpenFile there = two.open(made.attributes().inode(), O_RDWR, Files.CALLER)) {
      assertThat(there.backing()).isNull();
      assertThat(here.backing()).isNotNull();
    }
  }

  @Test
  void aReadByTheKernelIsAnAccess() {
    one.passThroughUsable(true);
    FileSystem.Created made = new Files(one).create("read");
    InodeId inode = made.attributes().inode();
    try (OpenFile file = made.file()) {
      kernelWrites(backing(file), 0, new byte[100]);
    }
    Attributes before = two.attributes(inode);
    try (OpenFile file = one.open(inode, 0, Files.CALLER)) {
      long address = RawMemory.allocate(100);
      // As the kernel does for each open file.
      String again = "/proc/self/fd/" + backing(file).descriptor();
      int descriptor = LibC.INSTANCE.open(again, LibC.O_CLOEXEC, 0);
      assertThat(LibC.INSTANCE.pread(descriptor, address, 100, 0)).isEqualTo(100);
      LibC.INSTANCE.close(descriptor);
      RawMemory.free(address);
    }
    one.close(); // it may linger
    assertThat(two.attributes(inode).atime()).isAfter(before.atime());
    assertThat(two.attributes(inode).mtime()).isEqualTo(before.mtime());
  }
}
