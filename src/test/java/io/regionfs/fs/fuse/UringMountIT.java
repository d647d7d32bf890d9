package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.fuse.transport.Transport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The tests of {@link FuseMountIT} where requests come over io_uring. */
@ExtendWith(UringSwitch.class)
@Tag("full")
class UringMountIT extends FuseMountIT {
  @Override
  public FuseOptions options() {
    return super.options().withTransport(Transport.URING);
  }

  @Test
  void requestsComeOverIoUring() {
    assertThat(mount.transport().transport()).isEqualTo(Transport.URING);
  }
}
