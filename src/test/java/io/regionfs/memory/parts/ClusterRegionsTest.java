package io.regionfs.memory.parts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.AttemptGuard;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.Metadata;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What programs see while their host replaces a region's former home. */
@Timeout(60)
final class ClusterRegionsTest {
  private static final InodeId INODE = new InodeId(1);
  private static final NodeId HOME = new NodeId(7);
  private static final RegionStat STAT = new RegionStat(5, 4096, Instant.EPOCH, Instant.EPOCH);

  private @Nullable Duration timeout;
  private final AtomicInteger refusals = new AtomicInteger(2);

  /** For how long the host stands still with each refusal. */
  private Duration stopped = Duration.ZERO;

  private final Region found = fake(Region.class, (proxy, method, arguments) -> null);

  private final ClusterRegions regions =
      new ClusterRegions(
          fake(
              Environment.class,
              (proxy, method, arguments) ->
                  method.getName().equals("nanos")
                      ? System.nanoTime() + stopped.multipliedBy(-refusals.get()).toNanos()
                      : method.invoke(SystemEnvironment.ofProcess(), arguments)),
          fake(
              Regions.class,
              (proxy, method, arguments) -> {
                if (method.getName().equals("timeout")) {
                  return timeout;
                }
                if (refusals.getAndDecrement() > 0) {
                  throw new FsException(Errno.EAGAIN, "this host is becoming the home");
                }
                return method.getName().equals("confirmedStat") ? STAT : found;
              }),
          fake(
              Metadata.class,
              (proxy, method, arguments) -> {
                assertThat(method.getName()).isEqualTo("attributes");
                return null; // the service is there
              }));

  private static <T> T fake(Class<T> type, InvocationHandler answers) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, answers));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 600})
  void openingWaitsForTheNewHome(int stoppedSeconds) {
    stopped = Duration.ofSeconds(stoppedSeconds);
    try (Region region = regions.open(INODE, HOME, false)) {
      region.truncate(0);
    }
    assertThat(refusals).hasNegativeValue();
  }

  @Test
  void waitingEndsWithTheTimeout() {
    refusals.set(Integer.MAX_VALUE);
    timeout = Duration.ofMillis(20);

    assertThatThrownBy(() -> regions.stat(INODE, HOME))
        .hasMessageContainingAll("ETIMEDOUT", "becoming the home");
  }

  @Test
  void aCloseGivesUpWithTheService() {
    Region refusing =
        fake(
            Region.class,
            (proxy, method, arguments) -> {
              throw new FsException(Errno.EAGAIN, "another host may be the home");
            });
    Metadata away =
        fake(
            Metadata.class,
            (proxy, method, arguments) -> {
              throw new FsException(Errno.ETIMEDOUT, "the service does not answer");
            });
    Region region =
        new LayoutRegion(
            INODE,
            Layout.plain(HOME),
            refusing,
            new ClusterRegions(SystemEnvironment.ofProcess(), regions, away));

    assertThatThrownBy(region::finalStat).hasMessageContaining("the service does not answer");
  }

  @Test
  void statWaitsForTheNewHome() {
    assertThat(regions.stat(INODE, HOME)).isEqualTo(STAT);
  }

  /** Others may have got the program's lock while the home, which is this host, was cut off. */
  @Test
  void aRefusedWriteIsNotRepeatedWithoutACheck() {
    AtomicInteger writes = new AtomicInteger();
    Region refusing =
        fake(
            Region.class,
            (proxy, method, arguments) -> {
              writes.incrementAndGet();
              throw new FsException(Errno.EAGAIN, "another host may be the home");
            });
    LayoutRegion region = new LayoutRegion(INODE, Layout.plain(HOME), refusing, regions);
    Runnable lost =
        () -> {
          if (writes.get() > 0) {
            throw new FsException(Errno.ENOLCK, "others have got the lock");
          }
        };
    assertThatThrownBy(() -> AttemptGuard.run(lost, () -> region.truncate(0)))
        .hasMessageContaining("others have got the lock");
    assertThat(writes).hasValue(1);

    assertThatThrownBy(() -> AttemptGuard.run(lost, () -> region.truncate(0)))
        .hasMessageContaining("others have got the lock");
    assertThat(writes).as("a write that begins later").hasValue(1);
  }
}
