package io.regionfs.base.posix.mounts;

import static io.regionfs.base.posix.mounts.MountView.names;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.mounts.MountView.Window;
import java.util.List;
import org.junit.jupiter.api.Test;

class MountViewTest {
  private static final String OURS = "0:50";
  private static final String HOST = "1 0 8:1 / / rw\n2 1 0:50 / /tmp/job rw,nosuid\n";

  private static List<Window> windows(String table) {
    return MountView.parse(table).windows(OURS);
  }

  private static Window plain(String root, boolean writable) {
    return new Window(names(root), false, writable, List.of(), List.of());
  }

  @Test
  void aMountBeneathALaterOneIsNotReached() {
    assertThat(windows(HOST)).containsExactly(plain("/", true));
    assertThat(windows(HOST + "3 1 0:9 / /tmp rw\n4 1 0:50 /given /data ro\n"))
        .containsExactly(plain("/given", false));
    assertThat(windows(HOST + "3 2 0:50 / /tmp/job ro\n"))
        .singleElement()
        .matches(one -> !one.writable());
  }

  @Test
  void otherMountsHidePartsOrMakeThemReadOnly() {
    String covers =
        """
        3 2 0:9 / /tmp/job/a\\040b rw
        4 2 0:50 /data /tmp/job/data ro
        5 2 0:50 /same /tmp/job/same rw
        6 2 0:50 /same /tmp/job/other rw
        7 5 0:6 /null /tmp/job/same/file\r rw
        """;
    Window whole = windows(HOST + covers).get(0);
    assertThat(whole.hidden())
        .containsExactly(names("/a b"), names("/other"), names("/same/file\r"));
    assertThat(whole.readOnly()).containsExactly(names("/data"));
    assertThat(List.of("/", "/a", "/a bc", "/data/x", "/same"))
        .allMatch(p -> whole.shows(names(p)));
    assertThat(List.of("/a b", "/other/x")).noneMatch(path -> whole.shows(names(path)));
  }

  @Test
  void aRootWhoseNameWasDroppedIsMarked() {
    assertThat(windows("4 1 0:50 /given//deleted /data rw\n"))
        .containsExactly(new Window(names("/given"), true, true, List.of(), List.of()));
  }

  @Test
  void aTreeIsTheSameOnlyWithTheSameMountsBelowIt() {
    MountView host = MountView.parse(HOST + "3 1 0:70 / /nfs rw\n4 3 0:71 / /nfs/sets/extra rw\n");
    MountView container =
        MountView.parse(
            """
            10 9 0:99 / / rw
            11 10 0:70 /sets /nfs/sets ro
            12 10 0:70 /home /nfs/home rw
            13 12 0:98 / /nfs/home/.ssh rw
            14 10 0:70 /a /nfs/b rw
            """);
    assertThat(List.of("/nfs/sets/images", "/nfs/home/data"))
        .allMatch(path -> container.hasSameTree(host, names(path)));
    assertThat(List.of("/", "/opt", "/nfs", "/nfs/sets", "/nfs/home", "/nfs/b"))
        .noneMatch(path -> container.hasSameTree(host, names(path)));
    assertThat(MountView.NONE.hasSameTree(host, names("/opt"))).isFalse();
  }

  @Test
  void aThreadThatIsNotSeenReachesNothing() {
    assertThat(MountView.of(0).isEmpty()).isTrue();
    assertThat(MountView.of(ProcessHandle.current().pid()).isEmpty()).isFalse();
  }
}
