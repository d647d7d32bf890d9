package io.regionfs.client.structures;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/**
 * A region within this process, without a network. Its programs can crash or lose their connection
 * after any number of steps, also in the middle of a write. Time passes only in pauses.
 */
public final class FakeMemory implements LockClock {
  public final ByteBuffer bytes;
  private long now;
  private long lastToken;

  public FakeMemory(int size) {
    bytes = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** What a crashed program throws. */
  public static final class Crash extends Error {
    private static final long serialVersionUID = 1;
  }

  @Override
  public long nanoTime() {
    return now;
  }

  @Override
  public void pause(long nanos) {
    now += 100 * nanos;
  }

  @Override
  public long newToken() {
    return ++lastToken;
  }

  /** One program that uses the memory. */
  public final class Program implements OrderedBatch {
    private final ByteBuffer own = ByteBuffer.allocate(64 << 10).order(ByteOrder.LITTLE_ENDIAN);
    private final List<Runnable> steps = new ArrayList<>();
    private long old;
    private int left = Integer.MAX_VALUE;
    private boolean onlyDisconnects;
    private int connection;
    private int lastConnection;
    private boolean keeps;
    public int done;

    /**
     * From now on, the program carries out this many steps. It writes half of the next one.
     *
     * @param disconnects whether only its connection breaks then, and a new one does not. If the
     *     next step is one of 8 bytes, it takes effect, but the program does not learn that
     */
    public void failAfter(int count, boolean disconnects) {
      left = count;
      onlyDisconnects = disconnects;
    }

    @Override
    public ByteBuffer bytes() {
      return own;
    }

    @Override
    public void clear() {
      steps.clear();
      keeps = false;
    }

    @Override
    public void keepConnection() {
      keeps = true;
    }

    @Override
    public void read(long offset, int position, int length) {
      steps.add(() -> own.put(position, bytes, (int) offset, length));
    }

    @Override
    public void write(long offset, int position, int length) {
      steps.add(() -> {
        int part = left < 0 ? length / 2 : length;
        bytes.put((int) offset, own, position, part);
      });
    }

    @Override
    public void writeWord(long offset, long value) {
      steps.add(() -> {
        if (left >= 0 || onlyDisconnects) {
          bytes.putLong((int) offset, value);
        }
      });
    }

    @Override
    public void compareAndSwap(long offset, long expected, long value) {
      steps.add(() -> {
        if (left >= 0 || onlyDisconnects) {
          old = bytes.getLong((int) offset);
          if (old == expected) {
            bytes.putLong((int) offset, value);
          }
        }
      });
    }

    @Override
    public long old() {
      return old;
    }

    @Override
    public void run() throws IOException {
      if (keeps && connection != lastConnection) {
        throw new FsException(Errno.ECONNRESET, "another connection");
      }
      lastConnection = connection;
      for (Runnable step : steps) {
        left--;
        step.run();
        if (left < 0) {
          if (!onlyDisconnects) {
            throw new Crash();
          }
          left = Integer.MAX_VALUE;
          connection++;
          throw new FsException(Errno.ECONNRESET, "the connection broke");
        }
        done++;
      }
    }

    @Override
    public void close() {}
  }
}
