package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.PassThrough;
import io.regionfs.fs.fuse.cache.TestCaches;
import io.regionfs.fs.fuse.handlers.Dispatcher;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.transport.Interrupts;
import io.regionfs.fs.fuse.transport.SelfRequest;
import io.regionfs.memory.AnonymousBuffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What {@link KernelCaches} relies on: an answer that was on its way when its inode was forgotten
 * is not used by a later call, and a recall waits for no lock that a request holds.
 */
@SuppressWarnings({
  "NullAway.Init", // JUnit sets up what the fields hold
  "MustBeClosedChecker"
})
class KernelPromisesIT {
  private static final int THREADS = 4;
  private static final int SECONDS = 60;

  @TempDir Path directory;
  private final LeasedHost.Shared shared = new LeasedHost.Shared();
  private final LeasedHost host = shared.newHost();
  private final LeasedHost other = shared.newHost();
  private final ScheduledExecutorService clock = Executors.newScheduledThreadPool(1);
  private final List<Thread> threads = new ArrayList<>();
  private FuseSession session;
  private Gate gate;
  private KernelCaches caches;
  private Dispatcher dispatcher;
  private final AtomicLong now = new AtomicLong();
  private final AtomicLong nudges = new AtomicLong();

  /** Holds up one reply. */
  private static final class Gate implements FuseChannel {
    private final FuseChannel kernel;
    private final ThreadLocal<@Nullable Boolean> holding = new ThreadLocal<>();
    private volatile @Nullable IntPredicate wanted;
    final CountDownLatch arrived = new CountDownLatch(1);
    final CountDownLatch open = new CountDownLatch(1);

    /** Counted down by the next notice. */
    volatile CountDownLatch told = new CountDownLatch(1);

    Gate(FuseChannel kernel) {
      this.kernel = kernel;
    }

    /** The next reply to a request of this opcode waits until the gate is open. */
    void hold(IntPredicate opcode) {
      wanted = opcode;
    }

    /** The calling thread is going to answer such a request. */
    void passing(int opcode) {
      IntPredicate held = wanted;
      if (held != null && held.test(opcode)) {
        wanted = null;
        holding.set(Boolean.TRUE);
      }
    }

    @Override
    public int receive(long address, int capacity) {
      return kernel.receive(address, capacity);
    }

    @Override
    public boolean send(long vectors, int count) {
      if (holding.get() != null) {
        holding.remove();
        arrived.countDown();
        try {
          assertThat(open.await(SECONDS, TimeUnit.SECONDS)).isTrue();
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
      return kernel.send(vectors, count);
    }

    @Override
    public int tell(long address, int bytes) {
      int errno = kernel.tell(address, bytes);
      told.countDown();
      return errno;
    }

    @Override
    public int openBacking(int fd) {
      return kernel.openBacking(fd);
    }

    @Override
    public void closeBacking(int id) {
      kernel.closeBacking(id);
    }
  }

  @BeforeEach
  void mount() throws IOException {
    assumeTrue(Files.exists(Path.of("/dev/fuse")), "skipped: there is no /dev/fuse");
    assumeTrue(LibC.INSTANCE.getuid() == 0, "skipped: mounting needs root");
    session = FuseSession.mount(directory, FuseOptions.defaults());
    session.handshake(new InitReply(host.fileSystem(), FuseOptions.defaults(), false));
    gate = new Gate(session.channel());
    caches = TestCaches.of(host.fileSystem(), gate, now::get); // nothing is late
    caches.use(session.agreement().features());
    caches.begin();
    dispatcher =
        new Dispatcher(
            host.fileSystem(),
            caches,
            new PassThrough(
                gate,
                host.fileSystem(),
                MountRecords.inMemory(SystemEnvironment.ofProcess()).handles()),
            new Interrupts(clock),
            false,
            MountRecords.inMemory(SystemEnvironment.ofProcess()));
    for (int i = 0; i < THREADS; i++) {
      Thread thread = new Thread(this::serve, "serving-" + i);
      thread.setDaemon(true);
      thread.start();
      threads.add(thread);
    }
  }

  private void serve() {
    try (AnonymousBuffer buffer = new AnonymousBuffer(FuseLimits.BUFFER_BYTES);
        Reply reply = new Reply(gate, bytes -> new AnonymousBuffer(bytes))) {
      Request request = new Request(buffer);
      while (true) {
        int length = gate.receive(buffer.address(), FuseLimits.BUFFER_BYTES);
        if (length == FuseChannel.END) {
          return;
        }
        request.received(length);
        if (SelfRequest.is(request)) {
          nudges.incrementAndGet();
        }
        gate.passing(request.opcode());
        dispatcher.serve(request, reply);
      }
    }
  }

  @AfterEach
  void close() throws Exception {
    if (session == null) {
      return;
    }
    gate.open.countDown();
    MountDetacher.detach(directory);
    for (Thread thread : threads) {
      thread.join(TimeUnit.SECONDS.toMillis(SECONDS));
      assertThat(thread.isAlive()).isFalse();
    }
    caches.close();
    dispatcher.close();
    session.close();
    clock.shutdownNow();
  }

  /** Holds up the reply to one request of a command while everything is forgotten. */
  private void forgetDuring(IntPredicate opcode, String command) throws Exception {
    gate.hold(opcode);
    CompletableFuture<MountShell.Result> running =
        CompletableFuture.supplyAsync(() -> new MountShell(directory).run(command));
    assertThat(gate.arrived.await(SECONDS, TimeUnit.SECONDS)).as("request").isTrue();
    CompletableFuture.runAsync(() -> host.listener().forgetAll()).get(SECONDS, TimeUnit.SECONDS);
    assertThat(running).isNotDone();
    gate.open.countDown();
    running.get(SECONDS, TimeUnit.SECONDS);
  }

  private int askedBy(String command) {
    int before = host.asked();
    new MountShell(directory).run(command);
    return host.asked() - before;
  }

  @Test
  void aNameFoundMeanwhile() throws Exception {
    new MountShell(directory).sh("mkdir d; stat d");
    host.listener().forgetAll();
    forgetDuring(opcode -> opcode == Opcode.LOOKUP, "stat d/../d");
    assertThat(askedBy("stat d")).isPositive();
  }

  @Test
  void aNameNotFoundMeanwhile() throws Exception {
    forgetDuring(opcode -> opcode == Opcode.LOOKUP, "stat nothing");
    now.addAndGet(TimeUnit.SECONDS.toNanos(2)); // the directory is not busy any more
    assertThat(askedBy("stat nothing")).isPositive();
    LeasedHost.assumeThatTheKernelKeepsNames();
    askedBy("stat nothing"); // dropping the name has also dropped the directory's attributes
    assertThat(askedBy("stat nothing")).as("kept otherwise").isZero();
  }

  /** The kernel renews a name that it has without the lock, so a notice can overtake the answer. */
  @Test
  void aNameRenewedAndReplacedMeanwhile() throws Exception {
    MountShell shell = new MountShell(directory);
    shell.sh("mkdir d; ln -s old d/link; ln -s new d/next");
    host.listener().forgetAll();
    assertThat(shell.sh("readlink d/link")).isEqualTo("old");
    now.addAndGet(TimeUnit.SECONDS.toNanos(2));
    InodeId parent = other.fileSystem().lookup(InodeId.ROOT, Name.of("d")).inode();
    MountShell inside = new MountShell(directory.resolve("d"));
    inside.sh("true"); // renews the name of the directory
    CompletableFuture<MountShell.Result> renewing = held(Opcode.LOOKUP, inside, "test -L link");
    CompletableFuture<Void> replaced =
        CompletableFuture.runAsync(
            () -> other.fileSystem().rename(parent, Name.of("next"), parent, Name.of("link"), 0));
    replaced.get(SECONDS, TimeUnit.SECONDS);
    CompletableFuture<String> meanwhile =
        CompletableFuture.supplyAsync(() -> inside.sh("readlink link"));
    gate.open.countDown();
    renewing.get(SECONDS, TimeUnit.SECONDS);
    assertThat(meanwhile.get(SECONDS, TimeUnit.SECONDS)).isEqualTo("new");
    assertThat(inside.sh("readlink link")).isEqualTo("new");
  }

  /** mkdir(2) checks permissions with the directory locked, so no name can be dropped meanwhile. */
  @Test
  void aNameChangesWhileAProgramHoldsTheLock() throws Exception {
    LeasedHost.assumeThatTheKernelKeepsNames();
    MountShell shell = new MountShell(directory);
    caches.mountedAt(directory);
    shell.sh("touch f; stat f");
    now.addAndGet(TimeUnit.MILLISECONDS.toNanos(150)); // the kernel has received the name
    CompletableFuture<MountShell.Result> making = held(Opcode.LOOKUP, shell, "mkdir d");
    other.fileSystem().unlink(InodeId.ROOT, Name.of("f"));
    gate.open.countDown();
    // The clock of the caches stands still, so the name does not expire.
    assertThat(making.get(SECONDS, TimeUnit.SECONDS)).isEqualTo(new MountShell.Result(0, ""));
    assertThat(shell.sh("! test -e f && ls")).isEqualTo("d");
  }

  /** Starts a command, and returns when the reply to its first such request is being held up. */
  private CompletableFuture<MountShell.Result> held(int opcode, MountShell shell, String command)
      throws InterruptedException {
    gate.hold(passing -> passing == opcode);
    CompletableFuture<MountShell.Result> running =
        CompletableFuture.supplyAsync(() -> shell.run(command));
    assertThat(gate.arrived.await(SECONDS, TimeUnit.SECONDS)).as("request").isTrue();
    return running;
  }

  @Test
  void attributesMeanwhile() throws Exception {
    new MountShell(directory).sh("mkdir d");
    forgetDuring(
        opcode -> opcode == Opcode.GETATTR || opcode == Opcode.STATX,
        "exec 3< d; stat -L /proc/self/fd/3");
    assertThat(askedBy("stat d")).isPositive();
  }

  /** The kernel has no version to compare if it does not know the inode yet. */
  @Test
  void attributesOfANewInodeChangedMeanwhile() throws Exception {
    FileSystem there = other.fileSystem();
    Attributes file = there.makeFile(InodeId.ROOT, Name.of("f"), 0600, new Caller(0, 0, 0));
    gate.hold(opcode -> opcode == Opcode.LOOKUP);
    CompletableFuture<String> seen =
        CompletableFuture.supplyAsync(
            () -> new MountShell(directory).sh("exec 3< f; stat -L -c %a /proc/self/fd/3"));
    assertThat(gate.arrived.await(SECONDS, TimeUnit.SECONDS)).as("request").isTrue();
    gate.told = new CountDownLatch(1);
    CompletableFuture<Void> changed =
        CompletableFuture.runAsync(() ->
            there.setAttributes(
                file.inode(), new AttributeChange(0640, null, null, null, null, null)));
    assertThat(gate.told.await(SECONDS, TimeUnit.SECONDS)).as("notice").isTrue();
    gate.open.countDown();
    changed.get(SECONDS, TimeUnit.SECONDS);
    assertThat(seen.get(SECONDS, TimeUnit.SECONDS)).isEqualTo("640");
  }

  /** The thread that creates holds the lock of the directory. */
  @Test
  void aFileCreatedMeanwhile() throws Exception {
    new MountShell(directory).sh("stat .; ! stat f");
    forgetDuring(opcode -> opcode == Opcode.CREATE, "touch f");
    assertThat(new MountShell(directory).sh("stat -c %n f")).isEqualTo("f");
  }

  /** As in a rootless container, whose user 0 has no capability that counts here. */
  @Test
  void aNudgeNeedsNoCapabilityAndNoPermission() throws Exception {
    new MountShell(directory).sh("chmod 0 . && chown 1:1 .");
    CompletableFuture<Long> dropped = new CompletableFuture<>();
    Thread thread =
        new Thread(() -> {
          dropped.complete(dropCapabilities());
          try (SelfRequest selfRequest = new SelfRequest(directory)) {
            selfRequest.ask();
          }
        });
    thread.start();
    thread.join();
    assertThat(dropped.get()).isZero();
    assertThat(nudges).hasValue(1);
  }

  /** Of the calling thread alone: capset(2). */
  private static long dropCapabilities() {
    long memory = RawMemory.allocate(32);
    for (int i = 0; i < 32; i += Integer.BYTES) {
      RawMemory.putInt(memory + i, i == 0 ? 0x20080522 : 0);
    }
    long result = LibC.INSTANCE.syscall(126, memory, memory + 8, 0, 0, 0, 0);
    RawMemory.free(memory);
    return result;
  }

  @Test
  void aNameRemovedMeanwhile() throws Exception {
    new MountShell(directory).sh("touch f; stat f");
    forgetDuring(opcode -> opcode == Opcode.UNLINK, "rm f");
    assertThat(new MountShell(directory).run("stat f").output()).contains("No such file");
  }
}
