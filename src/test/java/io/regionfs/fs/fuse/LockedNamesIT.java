package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.LibC;
import io.regionfs.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Another host changes cached names while a call holds the lock of their directory. */
@SuppressWarnings({
  "NullAway.Init", // JUnit sets up what the fields hold
  "MustBeClosedChecker" // close() does
})
class LockedNamesIT {
  private static final Caller CALLER = new Caller(0, 0, 0);
  private static final Duration LEASE = Duration.ofSeconds(30);

  @TempDir Path top;
  private final LeasedHost.Shared shared = new LeasedHost.Shared();
  private final LeasedHost host = shared.newHost();
  private final FileSystem other = shared.newHost().fileSystem();
  private final InodeId directory = mkdir(mkdir(InodeId.ROOT, "a"), "b");
  private FuseMount mount;

  @BeforeEach
  void mount() throws IOException {
    assumeTrue(Files.exists(Path.of("/dev/fuse")), "skipped: there is no /dev/fuse");
    assumeTrue(LibC.INSTANCE.getuid() == 0, "skipped: mounting needs root");
    host.leaseNanos = LEASE.toNanos();
    mkdir(directory, "old");
    other.makeFile(directory, Name.of("file"), 0644, CALLER);
    mount = TestMounts.mount(top, host.fileSystem(), FuseOptions.defaults());
  }

  @AfterEach
  void close() {
    if (mount != null) {
      mount.close();
    }
  }

  private InodeId mkdir(InodeId parent, String name) {
    return other.makeDirectory(parent, Name.of(name), 0755, CALLER).inode();
  }

  private void rename(String from, String to) {
    other.rename(directory, Name.of(from), directory, Name.of(to), 0);
  }

  /** Has the kernel cache present and absent names, and makes the call. Returns its errno. */
  private String call(String python) {
    String[] printed =
        new MountShell(top.resolve("a/b"))
            .sh(
                """
                python3 -I -c '
                import errno, os, socket, time
                for name in *map(str, range(100)), "file", "old", "new": os.path.exists(name)
                began, result = time.monotonic(), "ok"
                try: %s
                except OSError as e: result = errno.errorcode[e.errno]
                print(result, int(time.monotonic() - began))'
                """
                    .formatted(python))
            .split(" ", -1);
    assertThat(Long.parseLong(printed[1])).as("seconds").isLessThan(LEASE.toSeconds() * 2 / 3);
    return printed[0];
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "os.mkdir(\"made\")",
        "os.rename(\"file\", \"made\")",
        "socket.socket(socket.AF_UNIX).bind(\"made\")"
      })
  void theCallWaitsForNoExpiryAndOtherWalksSeeTheChange(String python) {
    CompletableFuture<Boolean> changed = new CompletableFuture<>();
    var old = changed.thenApplyAsync(done -> Files.exists(top.resolve("a/b/old")));
    var fresh = changed.thenApplyAsync(done -> Files.exists(top.resolve("a/b/new")));
    host.beforeLookup(
        "made",
        () -> {
          rename("old", "new");
          changed.complete(true);
        });

    assertThat(call(python)).isEqualTo("ok");
    assertThat(old.join()).isFalse();
    assertThat(fresh.join()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"file", "old"})
  void theLoserOfARenameGetsEnoent(String source) {
    host.beforeLookup("mine", () -> rename(source, "mine"));

    assertThat(call("os.rename(\"" + source + "\", \"mine\")")).isEqualTo("ENOENT");
  }

  @Test
  void theTargetOfARenameShowsTheFileThatWasReallyMoved() throws IOException {
    InodeId next = other.makeFile(directory, Name.of("next"), 0644, CALLER).inode();
    host.beforeLookup("mine", () -> rename("next", "file"));

    assertThat(call("os.rename(\"file\", \"mine\")")).isEqualTo("ok");
    assertThat(Files.getAttribute(top.resolve("a/b/mine"), "unix:ino")).isEqualTo(next.value());
  }
}
