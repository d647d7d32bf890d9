package io.regionfs.data;

import static io.regionfs.data.MovingHomes.ONE;
import static io.regionfs.data.MovingHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.Batch;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.soft.SeatedDevice;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A link on which no batch of more than 100 KiB meets its deadline. */
@Timeout(120)
class SlowLinkTest {
  private static final InodeId INODE = new InodeId(1);
  private static final int MOST_BYTES = 100 << 10;

  /** Stands before a fabric, a connection or a batch. */
  private static final class Slow implements InvocationHandler {
    private final Object real;
    private long bytes;

    private Slow(Object real) {
      this.real = real;
    }

    static <T> T before(Class<T> type, T real) {
      return type.cast(
          Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, new Slow(real)));
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given)
        throws Throwable {
      Object[] arguments = given == null ? new Object[0] : given.clone();
      if (method.getName().equals("clear")) {
        bytes = 0;
      } else if (method.getName().matches("read|write|writePart")) {
        bytes += (Integer) arguments[4];
      } else if (arguments.length > 0 && arguments[0] instanceof Batch batch) {
        Slow counted = (Slow) Proxy.getInvocationHandler(batch);
        if (counted.bytes > MOST_BYTES) {
          throw new TransferException(TransferException.Reason.TIMED_OUT, "too slow");
        }
        arguments[0] = counted.real;
      }
      try {
        Object result = method.invoke(real, arguments);
        if (result instanceof Connection connection) {
          return before(Connection.class, connection);
        }
        return result instanceof Batch batch ? before(Batch.class, batch) : result;
      } catch (InvocationTargetException e) {
        throw e.getCause();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void longTransfersEnd(boolean striped) throws Exception {
    Layout layout = striped ? Layout.striped(512 << 10, List.of(ONE, TWO)) : Layout.plain(ONE);
    byte[] data = RegionBytes.pattern((1 << 20) - 3, 1);
    try (DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
        Fabric fabric = device.open();
        MovingHomes homes = new MovingHomes(device);
        RemoteRegions remote = homes.remote(Slow.before(Fabric.class, fabric));
        RegionBytes bytes = new RegionBytes(remote)) {
      homes.declare(INODE, layout);
      try (Region file = homes.following(remote).open(INODE, layout, true)) {
        bytes.write(file, 0, data);
        assertThat(bytes.append(file, data)).isEqualTo(data.length);

        for (long offset : new long[] {0, data.length}) {
          assertThat(Arrays.mismatch(bytes.read(file, offset, data.length), data)).isEqualTo(-1);
        }
      }
    }
  }
}
