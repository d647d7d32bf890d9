package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvPd;
import java.io.IOException;

/** A protection domain. Queue pairs can access only memory of their own domain. */
final class SoftProtectionDomain extends IbvPd {
  private final SoftContext softContext;

  SoftProtectionDomain(SoftContext context, int handle) throws IOException {
    super(context);
    softContext = context;
    this.handle = handle;
  }

  SoftDevice device() {
    return softContext.device();
  }
}
