package io.regionfs.base.posix.mounts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** With two tmpfs mounts, each with a file of its name. */
class MountReplacementIT {
  @TempDir private Path directory = Path.of("");

  @BeforeEach
  void mount() throws IOException {
    assumeTrue(LibC.INSTANCE.getuid() == 0, "skipped: mounting needs root");
    for (String name : new String[] {"old", "new"}) {
      Path place = Files.createDirectory(directory.resolve(name));
      assertThat(LibC.INSTANCE.mount("test", place.toString(), "tmpfs", 0, "size=1m")).isZero();
      Files.writeString(place.resolve(name), "");
    }
  }

  @AfterEach
  void unmount() {
    for (MountTable.Mount mount : MountTable.now().mounts()) {
      if (mount.mountPoint().startsWith(directory)) {
        LibC.INSTANCE.umount2(mount.mountPoint().toString(), LibC.MNT_DETACH);
      }
    }
  }

  @Test
  void theNewOneTakesThePlaceOfTheOldOne() throws IOException {
    Path place = directory.resolve("old");
    MountReplacement.move(directory.resolve("new"), place);
    assertThat(place.resolve("new")).exists();
    assertThat(place.resolve("old")).doesNotExist();
    assertThat(directory.resolve("new")).isEmptyDirectory();
  }

  /** As before Linux 6.5. */
  @Test
  void theNewOneCoversTheOldOne() throws IOException {
    Path place = directory.resolve("old");
    MountReplacement.cover(directory.resolve("new"), place);
    assertThat(place.resolve("new")).exists();
    assertThat(LibC.INSTANCE.umount2(place.toString(), LibC.MNT_DETACH)).isZero();
    assertThat(place.resolve("old")).exists();
  }
}
