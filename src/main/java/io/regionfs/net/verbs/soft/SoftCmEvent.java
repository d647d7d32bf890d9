package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaConnParam;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.cm.PrivateData;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A connection event. Its private data is memory that lives until the event is acknowledged. */
final class SoftCmEvent extends RdmaCmEvent implements PrivateData.Carrier {
  private final byte[] privateBytes;
  private long privateData;

  @SuppressWarnings("EnumOrdinal") // how DiSNI numbers events
  SoftCmEvent(
      EventType type, @Nullable RdmaCmId listener, RdmaCmId id, int status, byte[] privateBytes)
      throws IOException {
    super(type.ordinal(), listener, id);
    this.status = status;
    this.privateBytes = privateBytes;
    RdmaConnParam parameters = new RdmaConnParam();
    if (privateBytes.length > 0) {
      privateData = RawMemory.allocate(privateBytes.length);
      RawMemory.put(privateData, privateBytes, 0, privateBytes.length);
      parameters.setPrivate_data(privateData);
      parameters.setPrivate_data_len((byte) privateBytes.length);
    }
    conn = parameters;
  }

  @Override
  public byte[] privateData() {
    return privateBytes;
  }

  synchronized void acknowledge() throws IOException {
    if (privateData != 0) {
      conn.setPrivate_data(0);
      conn.setPrivate_data_len((byte) 0);
      RawMemory.free(privateData);
      privateData = 0;
    }
  }
}
