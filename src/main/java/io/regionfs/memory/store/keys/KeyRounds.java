package io.regionfs.memory.store.keys;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.homes.KnownRound;
import io.regionfs.memory.store.slots.SlotTable;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.util.EnumMap;
import java.util.Map;

/**
 * Takes keys back from all hosts without a call. A key is given for the current round. Hosts read
 * the round's number one-sided ({@link KnownRound}), and ask again for the keys that they still use
 * when it has changed. Safe for use by many threads.
 */
public final class KeyRounds implements AutoCloseable {
  /** Time for a host to notice the end of a round, and to finish its transfers. */
  static final long GRACE_NANOS = 10 * KnownRound.TRUSTED_NANOS;

  private final Environment environment;
  private final Fabric fabric;

  @GuardedBy("this")
  private final Map<Access, RegisteredMemory> registered = new EnumMap<>(Access.class);

  /** Has the number for other hosts; 0 until one needs it. */
  @GuardedBy("this")
  private long page;

  private volatile long current = 1;

  @GuardedBy("this")
  private long begunAt;

  KeyRounds(Environment environment, Fabric fabric) {
    this.environment = environment;
    this.fabric = fabric;
    this.begunAt = environment.nanos() - GRACE_NANOS;
  }

  public long current() {
    return current;
  }

  /** No host that answers uses a key of an earlier round. */
  synchronized long oldestInUse() {
    return environment.nanos() - begunAt >= GRACE_NANOS ? current : current - 1;
  }

  /** Begins the next round, unless the previous one is still in use. */
  synchronized void advance() {
    if (oldestInUse() == current) {
      current++;
      publish();
      begunAt = environment.nanos();
    }
  }

  @GuardedBy("this")
  private void publish() {
    if (page != 0) {
      RawMemory.putLongVolatile(page, current);
    }
  }

  /**
   * Where another host reads the number.
   *
   * @param most the most that the host's keys may permit
   * @throws FsException ENOMEM if the device refuses
   */
  @SuppressWarnings("MustBeClosedChecker") // closed with this object
  public synchronized SlotTable.Place place(Access most) {
    Access access = most == Access.READ_ONLY_HOSTS ? most : Access.REMOTE_READ;
    RegisteredMemory memory = registered.get(access);
    if (memory == null) {
      try {
        memory = fabric.registerResident(mapPage(), Long.BYTES, access);
      } catch (IOException e) {
        throw new FsException(Errno.ENOMEM, "cannot register memory: " + e.getMessage(), e);
      }
      registered.put(access, memory);
    }
    return new SlotTable.Place(memory.remoteAddress(), memory.remoteKey());
  }

  @GuardedBy("this")
  private long mapPage() throws IOException {
    if (page == 0) {
      int protection = LibC.PROT_READ | LibC.PROT_WRITE;
      long mapped =
          LibC.INSTANCE.mmap(
              0, KernelPage.BYTES, protection, LibC.MAP_SHARED | LibC.MAP_ANONYMOUS, -1, 0);
      if (mapped == -1) {
        throw new IOException("mmap failed with errno " + LibC.errno());
      }
      page = mapped;
      publish();
    }
    return page;
  }

  @Override
  public synchronized void close() {
    registered.values().forEach(RegisteredMemory::close);
    registered.clear();
    if (page != 0) {
      LibC.INSTANCE.munmap(page, KernelPage.BYTES);
      page = 0;
    }
  }
}
