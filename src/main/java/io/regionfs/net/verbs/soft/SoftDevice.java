package io.regionfs.net.verbs.soft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.RdmaProvider;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceLimits;
import java.io.IOException;
import java.nio.ByteOrder;
import java.util.Objects;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A software RDMA device. Once it is installed, DiSNI and everything above it use it like any other
 * device. It is not final, so that tests can imitate cards.
 */
public class SoftDevice {
  /** An access flag of this device: the memory is mapped from a file, so pages may be missing. */
  public static final int FILE_PAGES = 1 << 30;

  /**
   * An access flag of this device: nobody uses the memory while a WRITE arrives, so its words need
   * not be stored whole. That saves a copy.
   */
  public static final int NO_SHARED_WORDS = 1 << 29;

  /** Queue pair numbers are unique in the process, whatever device they belong to. */
  private static final AtomicInteger QUEUE_PAIR_NUMBERS = new AtomicInteger(16);

  private static final AtomicInteger DOMAIN_HANDLES = new AtomicInteger(1);

  private final SoftDeviceOptions options;
  private final MemoryTable memory;

  @GuardedBy("this")
  private @Nullable SoftContext context;

  private final ScheduledExecutorService timer;

  SoftDevice(SoftDeviceOptions options, MemoryTable memory) {
    this.options = options;
    this.memory = memory;
    if (ByteOrder.nativeOrder() != ByteOrder.LITTLE_ENDIAN) {
      throw new IllegalStateException("soft verbs run on little-endian machines only");
    }
    timer = DaemonThreads.timer("soft-verbs-timer");
  }

  /**
   * Makes DiSNI use a software device for the rest of the process's life. A second call changes
   * nothing and returns the device of the first, whatever its options.
   *
   * @throws IllegalStateException if DiSNI already runs on another provider
   */
  @SuppressWarnings("LockOnNonEnclosingClassLiteral") // DiSNI sets its provider under this lock
  public static SoftDevice install(SoftDeviceOptions options) {
    synchronized (RdmaProvider.class) {
      RdmaProvider seated = ProviderSeat.provider();
      if (seated instanceof SoftProvider soft) {
        return soft.device();
      }
      if (seated != null) {
        throw new IllegalStateException(
            "DiSNI already runs on "
                + seated.getClass().getName()
                + "; soft verbs must be installed before its first use");
      }
      try {
        DisniStandIns.define();
      } catch (IllegalAccessException e) {
        throw new IllegalStateException("this DiSNI takes no classes of ours", e);
      }
      SoftProvider provider = new SoftProvider(new SoftDevice(options, new MemoryTable()));
      ProviderSeat.take(provider);
      return provider.device();
    }
  }

  public SoftDeviceOptions options() {
    return options;
  }

  /** Number of current registrations. */
  public int registrations() {
    return memory.size();
  }

  /** The only context of this device. All its users share it. */
  synchronized SoftContext context() throws IOException {
    SoftContext opened = context;
    if (opened == null) {
      opened = new SoftContext(this);
      context = opened;
    }
    return opened;
  }

  /** The device of a context, which must be that of a software device. */
  public static SoftDevice of(IbvContext opened) {
    return ((SoftContext) opened).device();
  }

  public String transport() {
    return DeviceLimits.TCP;
  }

  public AtomicCapability atomics() {
    return AtomicCapability.GLOBAL;
  }

  /**
   * Whether {@link #register} can give memory a device address that differs from its address in
   * this process.
   */
  public boolean takesAddresses() {
    return true;
  }

  /** What the memory must allow into which a READ goes. */
  int readTargetAccess() {
    return IbvMr.IBV_ACCESS_LOCAL_WRITE;
  }

  /**
   * Registers memory under a device address, like ibv_reg_mr_iova(3). DiSNI has no such call.
   *
   * @param deviceAddress where work requests find the memory; has the same offset in its page as
   *     {@code address}
   */
  public static IbvMr register(
      IbvPd domain, long address, int length, int access, long deviceAddress) throws IOException {
    SoftRegistration made =
        new SoftRegistration(
            (SoftProtectionDomain) domain, address, deviceAddress, length, access, null);
    return Objects.requireNonNull(made.execute().getMr());
  }

  /** The requests of a chain, in the order in which they travel. */
  SoftPostSend.Work[] route(SoftPostSend.Work[] chain) throws IOException {
    return chain;
  }

  /** Carries out an atomic operation. Returns the old value. */
  long atomically(long header, long address) {
    long operand = Wire.operand(header);
    return Wire.type(header) == Wire.FETCH_AND_ADD
        ? RawMemory.getAndAddLong(address, operand)
        : RawMemory.compareAndExchangeLong(address, operand, Wire.swap(header));
  }

  MemoryTable memory() {
    return memory;
  }

  ScheduledExecutorService timer() {
    return timer;
  }

  int nextQueuePairNumber() {
    return QUEUE_PAIR_NUMBERS.getAndIncrement();
  }

  int nextDomainHandle() {
    return DOMAIN_HANDLES.getAndIncrement();
  }
}
