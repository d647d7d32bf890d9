package io.regionfs.base.posix.processes;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.UserNamespace;
import io.regionfs.base.model.UserNamespace.Range;
import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@SuppressWarnings("NullAway.Init") // JUnit sets up what the fields hold
class ThreadCredentialsTest {
  private static final String NAMESPACE = "user:[4026531837]";
  private static final int THREAD = 77;

  @TempDir Path proc;

  @BeforeEach
  void makeOwnNamespace() throws IOException {
    Files.createDirectories(proc.resolve("self/ns"));
    Files.createSymbolicLink(proc.resolve("self/ns/user"), Path.of(NAMESPACE));
  }

  /** A thread whose user and group for files differ from its other ones, as after setfsuid(2). */
  private void thread(String name, String groups, String capabilities, String namespace)
      throws IOException {
    Path thread = proc.resolve(Integer.toString(THREAD));
    Files.createDirectories(thread.resolve("ns"));
    Files.createSymbolicLink(thread.resolve("ns/user"), Path.of(namespace));
    Files.writeString(
        thread.resolve("status"),
        "Name:\t"
            + name
            + "\nUid:\t0\t0\t0\t1000\nGid:\t0\t0\t0\t4000000000\nGroups:\t"
            + groups
            + " \nCapInh:\t0000000000000001\nCapEff:\t"
            + capabilities
            + "\n");
  }

  private @Nullable Credentials read(int uid) {
    return ThreadCredentials.of(proc, THREAD, uid, (int) 4_000_000_000L);
  }

  @Test
  void groupsAndCapabilitiesAreRead() throws IOException {
    thread("bash", "5 4000000001", "000001ffffffffff", NAMESPACE);
    assertThat(read(1000))
        .isEqualTo(
            new Credentials(
                1000,
                (int) 4_000_000_000L,
                Set.of(5, (int) 4_000_000_001L),
                0x1ffffffffffL,
                UserNamespace.FIRST,
                true));
  }

  @Test
  void aContainerHasItsUsersOnly() throws IOException {
    thread("bash", "", "1", "user:[4026533109]");
    Path thread = proc.resolve(Integer.toString(THREAD));
    Files.writeString(
        thread.resolve("uid_map"),
        "         0       1000          1\n         1     100000      65536\n");
    Files.writeString(thread.resolve("gid_map"), "         0       1000          1\n");
    Credentials who = Objects.requireNonNull(read(1000));
    assertThat(who.groups()).isEmpty();
    assertThat(who.namespace())
        .isEqualTo(
            new UserNamespace(
                List.of(new Range(1000, 1), new Range(100_000, 65_536)),
                List.of(new Range(1000, 1))));
  }

  @Test
  void aThreadThatActsForOthersIsNotKnown() throws IOException {
    assertThat(read(1000)).as("ended").isNull();
    thread("nfsd", "", "1", NAMESPACE);
    assertThat(read(1001)).isNull();
    assertThat(read(1000)).isNotNull();
    Files.delete(proc.resolve(THREAD + "/ns/user"));
    Files.delete(proc.resolve(THREAD + "/status"));
    thread("iou-wrk-70", "", "1", NAMESPACE);
    assertThat(read(1000)).isNull();
  }

  @Test
  void thisThreadIsKnown() {
    int uid = LibC.INSTANCE.getuid();
    assertThat(ThreadCredentials.of(LibC.INSTANCE.gettid(), uid, LibC.INSTANCE.getgid()))
        .isNotNull();
    assertThat(ThreadCredentials.of(0, uid, 0)).as("in another PID namespace").isNull();
  }
}
