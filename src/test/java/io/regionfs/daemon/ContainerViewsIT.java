package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * A command does no more than its sender's view of the mount allows. The directory {@code private}
 * has a busy file, a cache and a quota, all with marked names.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ContainerViewsIT {
  private static final String MARK = "patient-4711";
  private static final Path REQUESTS =
      Shell.TOP.resolve("src/test/resources/outsiders/control_requests.py");
  private static final Pattern REFUSAL =
      Pattern.compile("permission denied|needs the daemon's socket|may not read|\"denied\":\\[0]");

  /** Their replies are filtered. */
  private static final Set<String> FOR_ALL =
      Set.of(
          "identify",
          "status",
          "platform",
          "activity",
          "hosts",
          "quota-list",
          "cache-list",
          "absent-holder");

  private static final Set<String> LOOKING =
      Set.of("history", "running", "region", "check-copies", "tree", "missing", "prefetch");
  private static final Set<String> ONLY_BY_SOCKET = Set.of("restart", "hand-over");

  /**
   * Defines 'guest COMMAND...', and 'inside MOUNTS SCRIPT'. That runs a script in a container which
   * has these mounts, cannot change them, and does not see the owner's socket.
   */
  private static final String PRELUDE =
      """
      set -e; exec 2>&1; cd guest
      guest() { setpriv --reuid guest --regid 1234 --clear-groups env HOME="$PWD" "$@"; }
      inside() {
        guest unshare -rmnpf sh -ec "$1
          for d in /tmp/regionfs-* /dev/shm; do mount -t tmpfs none \\$d; done
          exec unshare -U --map-user 1234 --map-group 1234 bash -ec \\"\\$0\\"" "$2"
      }
      """;

  private static final String GIVEN = "mount --bind /mnt/r/given /opt; mount -t tmpfs none /mnt/r";
  private static final String GIVEN_READ_ONLY = GIVEN + "; mount -o remount,bind,ro /opt";

  @SuppressWarnings("NullAway.Init")
  private SshHosts hosts;

  private String run(String script) throws Exception {
    return hosts.on("gpu01", PRELUDE + script).succeeded().out();
  }

  private String inside(String mounts, String script) throws Exception {
    return run("inside '" + mounts + "' \"$(cat <<'END'\n" + script + "\nEND\n)\"");
  }

  @BeforeAll
  void mount() throws Exception {
    hosts = new SshHosts(1);
    // The host's made-up boot id would keep a container from getting its own /proc.
    hosts
        .on("gpu01", "install -d -o guest guest; umount /proc/sys/kernel/random/boot_id")
        .succeeded();
    assumeThat(
            run(
                "guest /usr/bin/test -x '"
                    + Shell.REGIONFS
                    + "' && guest unshare -rm echo yes || :"))
        .as("other users can read the checkout, and make namespaces")
        .contains("yes");
    Files.copy(REQUESTS, hosts.shared.resolve("guest/requests"));
    run(
        """
        guest bash -e <<'END'
        mkdir patient-4711 origin origin/keys; echo x | tee patient-4711/file origin/file origin/keys/key
        regionfs mount /mnt/r --memory 32M
        cd /mnt/r; mkdir -p given/sub private/empty private/patient-4711.d
        echo x | tee given/file private/patient-4711; ln private/patient-4711 private/link
        regionfs quota set private/patient-4711.d --files 9; regionfs quota set given --bytes 8M
        regionfs cache add ~/patient-4711 private/patient-4711.cache
        stat -c %i private private/{link,patient-4711.cache,empty} >~/inodes
        exec 3<private/patient-4711 4<given/file 5>given/unreadable; chmod 200 given/unreadable
        flock 3; flock 4; flock -s 5 # the loop keeps them
        while sleep 0.1; do cat private/patient-4711; done >/dev/null 2>&1 &
        END\
        """);
  }

  @AfterAll
  void unmount() throws Exception {
    if (hosts != null) {
      hosts.close();
    }
  }

  private static Set<String> allCommands() throws IllegalAccessException {
    Set<String> names = new HashSet<>();
    for (Field field : ControlCommand.class.getFields()) {
      names.add(((ControlCommand<?, ?>) field.get(null)).name());
    }
    return names;
  }

  /** The replies by command. */
  private Map<String, String> replies(String mounts, String mountPoint) throws Exception {
    Map<String, String> replies =
        inside(mounts, "python3 requests " + mountPoint + " inodes")
            .lines()
            .map(line -> line.split(" ", 2))
            .collect(Collectors.toMap(words -> words[0], words -> words[1]));
    assertThat(replies.keySet()).as("add new commands to %s", REQUESTS).isEqualTo(allCommands());
    assertThat(replies.values()).noneMatch(reply -> reply.contains("internal error"));
    return replies;
  }

  private static Set<String> answered(Map<String, String> replies) {
    return replies.keySet().stream()
        .filter(command -> !REFUSAL.matcher(replies.get(command)).find())
        .collect(Collectors.toSet());
  }

  @Test
  void eachRequestIsAnsweredAsFarAsTheViewReaches() throws Exception {
    Map<String, String> withoutPrivate =
        Map.of(
            GIVEN, "/opt", GIVEN_READ_ONLY, "/opt", "mount -t tmpfs none /mnt/r/private", "/mnt/r");
    for (var view : withoutPrivate.entrySet()) {
      Map<String, String> replies = replies(view.getKey(), view.getValue());
      assertThat(answered(replies)).as(view.getKey()).isEqualTo(FOR_ALL);
      assertThat(replies.toString()).as(view.getKey()).doesNotContain(MARK, "private");
    }

    for (String readOnly : Set.of("/mnt/r", "/mnt/r/private")) {
      String mounts = "mount --bind %s %<s; mount -o remount,bind,ro %<s".formatted(readOnly);
      Map<String, String> replies = replies(mounts, "/mnt/r");
      assertThat(answered(replies))
          .as(mounts)
          .containsAll(FOR_ALL)
          .containsAll(LOOKING)
          .hasSize(FOR_ALL.size() + LOOKING.size());
      for (String command : Set.of("status", "activity", "tree", "quota-list", "cache-list")) {
        assertThat(replies.get(command)).as(command).contains(MARK);
      }
    }

    Set<String> refused = allCommands();
    refused.removeAll(answered(replies("mount --bind /mnt/r /opt", "/opt")));
    assertThat(refused).isEqualTo(ONLY_BY_SOCKET);
  }

  @Test
  void commandsWorkInTheDirectoryThatAContainerHasBeenGiven() throws Exception {
    String said =
        inside(
            GIVEN + "; mount -t tmpfs none origin/keys",
            """
            regionfs status; regionfs region /opt/file; regionfs du /opt
            regionfs find /opt --lost; regionfs check /opt/file; regionfs check /opt
            regionfs quota set /opt/sub --files 7; regionfs quota set /opt --bytes 7M
            regionfs quota set /opt --bytes none || regionfs quota list
            regionfs cache add origin /opt/cache || regionfs cache add /usr/share/base-files /opt/cache
            regionfs prefetch /opt/cache; regionfs evict /opt/cache; regionfs cache remove /opt/cache\
            """);
    assertThat(said)
        .contains("All is well", "may only lower the quota", "7.0 MiB", "given/sub", "evicted")
        .contains("origin is another directory for the daemon")
        .doesNotContain(MARK);
  }

  @Test
  void aContainerLearnsOnlyOfLocksInFilesThatItCanRead() throws Exception {
    assertThat(run("guest regionfs top -n1 /mnt/r"))
        .containsPattern("exclusive flock +/private/")
        .contains("shared flock");
    assertThat(inside(GIVEN, "regionfs top -n1 /opt; regionfs region /opt/unreadable"))
        .containsPattern("exclusive flock +/given/file")
        .doesNotContain("private", "shared flock");
  }

  @Test
  void aContainerCachesOnlyWhatItSeesThoughItHasTheWholeMount() throws Exception {
    String said =
        inside(
            "mount -t tmpfs none origin/keys",
            "regionfs cache add origin /mnt/r/cache || regionfs cache add origin/keys /mnt/r/cache || ls /mnt/r");
    assertThat(said).contains("origin is another directory", "keys is another directory");
    assertThat(said.lines()).doesNotContain("cache");
  }

  @Test
  void theSocketForAllUsersOfRootsMountHasTheSameRule() throws Exception {
    String said =
        run(
            """
            regionfs mount /mnt/root --memory 32M --listen 127.0.0.1:7480 >/dev/null
            install -d -o guest /mnt/root/{given,private,private/empty}
            guest sh -ec 'cd /mnt/root; touch given/own private/patient-4711 private/link
              stat -c %i private private/link private/empty private/empty >~/roots'
            ask='python3 requests - roots /run/regionfs-users/*'
            guest sh -c "$ask" | grep -c '^tree .*patient-4711'
            inside 'mount --bind /mnt/root/given /opt; mount -t tmpfs none /mnt' "$ask; regionfs du --json /opt"
            regionfs umount --discard /mnt/root\
            """);
    assertThat(said)
        .startsWith("1\n")
        .containsPattern("\nregion .*permission denied")
        .containsPattern("\ncache-add .*permission denied")
        .doesNotContain(MARK);
  }
}
