package io.regionfs.net.auth.cm;

import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaConnParam;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.NobodyListensException;
import java.io.IOException;

/**
 * Sends and receives the private data of connection requests, acceptances and rejections. DiSNI has
 * it in its parameters, but never returns what it has received, and cannot reject.
 */
public final class PrivateData {
  private static final byte[] NOTHING = new byte[0];

  /** As libdisni writes it in its messages. */
  private static final String ECONNREFUSED = "(errno 111)";

  private PrivateData() {}

  /** An event of a device that passes private data on. */
  public interface Carrier {
    /** The transport may have padded the data. */
    byte[] privateData();
  }

  /** The identifier of a connection request that can be rejected. */
  public interface Rejectable {
    /** Rejects the request. The identifier must be destroyed afterwards. */
    void reject(byte[] data) throws IOException;
  }

  /** The identifier of a connection request whose client has proved something before. */
  public interface Encrypted {
    /** Whether the client has encrypted its request as a read-only host. */
    boolean isOfReadOnlyHost();
  }

  /**
   * @throws NobodyListensException if the device knows that at once. Soft-iWARP does, because it
   *     makes its TCP connection within this call; other devices report a rejection later
   */
  public static void connect(RdmaCmId id, RdmaConnParam parameters, byte[] data)
      throws IOException {
    try {
      send(parameters, data, id::connect);
    } catch (IOException e) {
      if (String.valueOf(e.getMessage()).contains(ECONNREFUSED)) {
        throw (IOException) new NobodyListensException().initCause(e);
      }
      throw e;
    }
  }

  public static void accept(RdmaCmId id, RdmaConnParam parameters, byte[] data) throws IOException {
    send(parameters, data, id::accept);
  }

  @FunctionalInterface
  private interface Step {
    void with(RdmaConnParam parameters) throws IOException;
  }

  private static void send(RdmaConnParam given, byte[] data, Step step) throws IOException {
    RdmaConnParam parameters = new RdmaConnParam(); // others may use the given ones
    parameters.setRetry_count(given.getRetry_count());
    parameters.setRnr_retry_count(given.getRnr_retry_count());
    if (data.length == 0) {
      step.with(parameters);
      return;
    }
    long copy = RawMemory.allocate(data.length);
    try {
      RawMemory.put(copy, data, 0, data.length);
      parameters.setPrivate_data(copy);
      parameters.setPrivate_data_len((byte) data.length);
      step.with(parameters);
    } finally {
      RawMemory.free(copy);
    }
  }

  /** The private data that came with an event; empty if none. */
  public static byte[] of(RdmaCmEvent event) {
    return event instanceof Carrier carrier ? carrier.privateData() : NOTHING;
  }
}
