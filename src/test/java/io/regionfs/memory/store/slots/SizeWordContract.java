package io.regionfs.memory.store.slots;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.SlotLayout;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A size word that its home and another host change, both by the atomics of their device. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed in stop
abstract class SizeWordContract {
  static final Duration PATIENCE = Duration.ofSeconds(60);
  static final int ROUNDS = 1500;

  private final DeviceUnderTest device;
  private Fabric fabric;
  private FabricListener listener;
  private long address;
  private RegisteredMemory memory;
  private @Nullable LoopbackAtomics otherHost;
  private SizeWord seenByOther;
  private final AtomicReference<@Nullable Connection> lastMade = new AtomicReference<>();

  SizeWordContract(DeviceUnderTest device) {
    this.device = device;
  }

  @BeforeEach
  void start() throws IOException {
    fabric = device.open();
    assumeTrue(fabric.limits().atomics() != AtomicCapability.NONE, "the device has no atomics");
    listener = fabric.listen(new InetSocketAddress(device.address(), 0));
    address = RawMemory.allocate(SlotLayout.BYTES);
    RawMemory.fill(address, SlotLayout.BYTES, (byte) 0);
    memory = fabric.register(address, SlotLayout.BYTES, Access.REMOTE_WRITE);
    LoopbackAtomics other =
        new LoopbackAtomics(SystemEnvironment.ofProcess(), fabric, listener.address(), PATIENCE);
    otherHost = other;
    seenByOther = word(other);
  }

  @AfterEach
  void stop() {
    if (otherHost != null) {
      otherHost.close();
      memory.close();
      RawMemory.free(address);
    }
    fabric.close();
    assertThat(fabric.registrations()).isZero();
    device.close();
  }

  private SizeWord word(CompareAndSwap way) {
    SizeWord word =
        new SizeWord(new CompareAndSwap.Word(address, memory.remoteAddress(), memory.remoteKey()));
    word.changeBy(way);
    return word;
  }

  /** Grows in steps; false as soon as the size is less than it was made. */
  private static boolean grows(SizeWord word, int step) {
    long size = SlotLayout.sizeOf(word.get()) + step;
    word.growTo(size);
    return SlotLayout.sizeOf(word.get()) >= size;
  }

  /** Whether growth is lost while both hosts grow the size, within the rounds. */
  final boolean losesGrowth(CompareAndSwap way, int rounds) throws Exception {
    SizeWord atHome = word(way);
    AtomicBoolean lost = new AtomicBoolean();
    CompletableFuture<Void> other =
        CompletableFuture.runAsync(() -> {
          for (int i = 0; i < rounds && !lost.get(); i++) {
            if (!grows(seenByOther, 1)) {
              lost.set(true);
            }
          }
        });
    while (!other.isDone() && !lost.get()) {
      if (!grows(atHome, 1000)) {
        lost.set(true);
      }
    }
    other.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    return lost.get();
  }

  @Test
  void noGrowthIsLostWhileBothUseTheDevice() throws Exception {
    try (LoopbackAtomics home =
        new LoopbackAtomics(SystemEnvironment.ofProcess(), fabric, listener.address(), PATIENCE)) {
      assertThat(losesGrowth(home, ROUNDS)).isFalse();
    }
  }

  @Test
  void eachShrinkTakesPlaceOnceWhateverHappensToTheConnection() throws Exception {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    AtomicBoolean done = new AtomicBoolean();
    CompletableFuture<Void> killer =
        CompletableFuture.runAsync(() -> {
          Random pauses = new Random(seed + 1);
          while (!done.get()) {
            LockSupport.parkNanos(pauses.nextInt(3_000_000));
            Connection made = lastMade.getAndSet(null);
            if (made != null) {
              made.close();
            }
          }
        });
    CompletableFuture<Void> other =
        CompletableFuture.runAsync(() -> {
          while (!done.get()) {
            seenByOther.growTo(SlotLayout.sizeOf(seenByOther.get()) + 1);
          }
        });
    try (LoopbackAtomics home =
        new LoopbackAtomics(
            SystemEnvironment.ofProcess(), watched(), listener.address(), PATIENCE)) {
      SizeWord atHome = word(home);
      for (int i = 1; i <= Rounds.of(15, 100, 100); i++) {
        long size = random.nextInt(1 << 20);
        atHome.growTo(size);
        assertThat(SlotLayout.sizeOf(atHome.get())).isGreaterThanOrEqualTo(size);
        atHome.shrinkTo(random.nextInt(1 << 20));
        assertThat(SlotLayout.epochOf(atHome.get())).as("seed %d", seed).isEqualTo(i);
      }
    } finally {
      done.set(true);
    }
    killer.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    other.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
  }

  /** The fabric, with its connections noted. */
  private Fabric watched() {
    return (Fabric)
        Proxy.newProxyInstance(
            Fabric.class.getClassLoader(),
            new Class<?>[] {Fabric.class},
            (proxy, method, arguments) -> {
              try {
                Object result = method.invoke(fabric, arguments);
                if (result instanceof Connection made) {
                  lastMade.set(made);
                }
                return result;
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  @Test
  void anInterruptWaitsUntilTheSwapIsDone() {
    SizeWord atHome = seenByOther;
    Thread.currentThread().interrupt();
    atHome.growTo(5000);
    assertThat(Thread.interrupted()).isTrue();
    assertThat(SlotLayout.sizeOf(atHome.get())).isEqualTo(5000);
  }

  @Test
  void aDeviceThatCannotIsAnErrorAndChangesNothing() {
    listener.close();
    LoopbackAtomics home =
        new LoopbackAtomics(
            SystemEnvironment.ofProcess(), fabric, listener.address(), Duration.ofMillis(100));
    SizeWord atHome = word(home);
    assertThatThrownBy(() -> atHome.growTo(5000))
        .isInstanceOf(FsException.class)
        .hasMessageContaining("EIO:");
    assertThatThrownBy(() -> atHome.shrinkTo(0)).isInstanceOf(FsException.class);
    assertThat(atHome.get()).isZero();
    home.close();
    assertThatThrownBy(() -> atHome.growTo(5000)).hasMessageContaining("shutting down");
  }
}
