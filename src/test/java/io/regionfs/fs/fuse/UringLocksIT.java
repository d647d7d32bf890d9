package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.fuse.handlers.LocksIT;
import io.regionfs.fs.fuse.transport.Transport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The tests of {@link LocksIT} where requests come over io_uring. */
@ExtendWith(UringSwitch.class)
@Tag("full")
class UringLocksIT extends LocksIT {
  @Override
  public FuseOptions options() {
    return super.options().withTransport(Transport.URING);
  }

  /** The kernel wants each answer in the lane of the request, so each who waits holds a thread. */
  @Override
  public int fewThreads() {
    return 200 + 20;
  }

  @Test
  void requestsComeOverIoUring() {
    assertThat(mount.transport().transport()).isEqualTo(Transport.URING);
  }
}
