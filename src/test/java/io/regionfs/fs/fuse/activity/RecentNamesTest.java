package io.regionfs.fs.fuse.activity;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class RecentNamesTest {
  private static final long ROOT = 1;
  private final RecentNames names = new RecentNames();

  private void found(long inode, boolean directory, long parent, String name) {
    names.found(inode, directory, parent, name.getBytes(StandardCharsets.UTF_8));
  }

  private @Nullable String path(long inode) {
    byte[] path = names.path(inode);
    return path == null ? null : new String(path, StandardCharsets.UTF_8);
  }

  @Test
  void aPathHasAllDirectories() {
    found(10, true, ROOT, "data");
    found(11, true, 10, "new");
    found(12, false, 11, "a\n<b>");
    assertThat(path(12)).isEqualTo("/data/new/a\n<b>");
    assertThat(path(11)).isEqualTo("/data/new");
    assertThat(path(13)).isNull();
  }

  @Test
  void whatIsNotKnownIsShownAsDots() {
    found(12, false, 11, "a");
    assertThat(path(12)).isEqualTo(".../a");
  }

  @Test
  void aPathThatWasShownIsKept() {
    found(12, false, ROOT, "busy");
    assertThat(path(12)).isEqualTo("/busy");
    for (int inode = 100; inode < 50_000; inode++) {
      found(inode, false, ROOT, "other");
    }
    assertThat(path(12)).isEqualTo("/busy");
  }
}
