package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class FuseOptionsTest {
  /** Whatever /etc/fuse.conf allows. */
  @Test
  void onlyWhatRootMountsIsForEverybodyUnlessAsked() {
    assertThat(FuseOptions.defaultsOf(0).allowOther()).isTrue();
    assertThat(FuseOptions.defaultsOf(1000).allowOther()).isFalse();
    assertThat(FuseOptions.defaultsOf(1000).withAllowOther(true).allowOther()).isTrue();
  }
}
