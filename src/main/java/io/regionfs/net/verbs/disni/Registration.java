package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvMr;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Memory that is registered with a device.
 *
 * @param mapping the second mapping that the device uses; null if it uses the process's own
 */
record Registration(IbvMr region, @Nullable SecondMapping mapping) {
  /** Address of the first byte in work requests. */
  long deviceAddress() {
    return region.getAddr();
  }

  void end() throws IOException {
    region.deregMr().execute().free();
    if (mapping != null) {
      mapping.close();
    }
  }
}
