package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.impl.NatObject;
import java.io.IOException;

/** Small messages travel inside their work request, which saves the device a read over PCIe. */
public final class InlineData {
  /** Longer requests take longer to hand over than the read would. */
  private static final int MOST_BYTES = 256;

  private InlineData() {}

  /** The longest message to post with IBV_SEND_INLINE; 0 on the software device. */
  public static int limitOf(IbvQP queuePair) throws IOException {
    return queuePair instanceof NatObject handle
        ? Math.min(MOST_BYTES, NativeVerbs.inlineBytes(handle.getObjId()))
        : 0;
  }
}
