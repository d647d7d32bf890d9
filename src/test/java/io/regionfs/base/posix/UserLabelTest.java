package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UserLabelTest {
  @Test
  void onlyAUserWithAnotherNumberOutsideGetsALongerLabel() {
    List<String> rootless = List.of("         0       1234          1", "  1  100000  65536");
    assertThat(UserLabel.of(0, rootless).text()).isEqualTo("0.1234");
    assertThat(UserLabel.of(7, rootless).text()).isEqualTo("7.100006");
    assertThat(UserLabel.of(1234, List.of("1234 1234 1")).text()).isEqualTo("1234");
    assertThat(UserLabel.of(-2, List.of("0 0 4294967295")).text()).isEqualTo("4294967294");
  }

  @Test
  void aDirectoryOfAnEarlierReleaseIsFoundOnlyByItsOwner(@TempDir Path top) throws IOException {
    int uid = Processes.ownUser();
    UserLabel own = new UserLabel(uid, uid + ".9");
    assertThat(own.fileIn(top, "a-", "-b")).hasFileName("a-" + uid + ".9-b");
    Path earlier = Files.createDirectory(top.resolve("a-" + uid + "-b"));
    assertThat(own.fileIn(top, "a-", "-b")).isEqualTo(earlier);
    Files.createDirectory(top.resolve("a-" + (uid + 1) + "-b"));
    assertThat(new UserLabel(uid + 1, "other").fileIn(top, "a-", "-b")).hasFileName("a-other-b");
  }
}
