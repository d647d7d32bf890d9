package io.regionfs.fs.fuse;

import io.regionfs.fs.fuse.transport.Transport;
import org.junit.jupiter.api.Tag;

/** The tests of {@link FuseMountIT} where a thread polls for requests. */
@Tag("full")
class SpinMountIT extends FuseMountIT {
  @Override
  public FuseOptions options() {
    return super.options().withTransport(Transport.SPIN);
  }
}
