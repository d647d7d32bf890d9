package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.fuse.transport.Transport;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** What {@code auto} chooses, with all transports possible. */
@ExtendWith(UringSwitch.class)
@Tag("full")
class TransportSelectionIT extends FuseMountFixture {
  @Override
  public FuseOptions options() {
    return FuseOptions.defaults().withTransport(Transport.AUTO);
  }

  @Test
  void takesRingsWhereTheyAreSwitchedOn() throws IOException {
    assertThat(mount.transport()).isEqualTo(new TransportChoice(Transport.URING, "the default"));
    assertThat(shell.sh("echo x > a; cat a")).isEqualTo("x");
  }

  @Test
  void aMountThatOutlivesCrashesPollsUnlessThereIsOneCpu() {
    assertThat(TransportChoice.of(Transport.AUTO, 2, true).transport()).isEqualTo(Transport.SPIN);
    assertThat(TransportChoice.of(Transport.AUTO, 1, true).transport())
        .isEqualTo(Transport.THREADS);
  }
}
