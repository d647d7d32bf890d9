package io.regionfs.cli.up;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ForgottenMountPointTest {
  private static void check(String mountPoint, String before) {
    ForgottenMountPoint.check(Path.of(mountPoint), List.of(before.split(" ")), "/usr/bin:/bin");
  }

  @ParameterizedTest
  @CsvSource({"env, -- env", "env, env", "env, --hosts a env", "/bin/sh, -- /bin/sh"})
  void aProgramIsNoMountPoint(String mountPoint, String before) {
    assertThatThrownBy(() -> check(mountPoint, before))
        .hasMessageContainingAll("mount point is missing", mountPoint);
  }

  @ParameterizedTest
  @CsvSource({
    "env, env --hosts a --",
    "./env, ./env",
    "/tmp/none, -- /tmp/none",
    "no-such, no-such"
  })
  void aDirectoryMayHaveTheNameOfAProgram(String mountPoint, String before) {
    assertThatCode(() -> check(mountPoint, before)).doesNotThrowAnyException();
  }
}
