package io.regionfs.cli.status;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.net.auth.SecretFile;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The commands that report agree with each other. Two hosts with a secret share one small tree. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // mount() sets the fields
@Tag("full")
class ReportsIT {
  private ClusterFixture mounts;
  private Path one;
  private Path two;

  @BeforeAll
  void mount() throws Exception {
    mounts = new ClusterFixture();
    one = mounts.newMountPoint("one");
    two = mounts.newMountPoint("two");
    Path secret = mounts.directory.resolve("secret");
    SecretFile.create(secret);
    mounts.mount(one, "--secret-file", secret, "-o", "transport=threads").succeeded();
    mounts
        .mount(two, "--secret-file", secret, "-o", "transport=threads", mounts.metadataOf(one))
        .succeeded();
    // Five files: the hard link is none.
    String tree =
        "mkdir -p d/e && echo text >d/f && ln d/f d/g && touch empty && ln -s d link && sync . d d/e";
    mounts.shell.run("sh", "-c", "cd " + one + " && " + tree).succeeded();
  }

  @AfterAll
  void unmount() throws Exception {
    try {
      mounts.end(two);
      mounts.end(one);
    } finally {
      mounts.close();
    }
  }

  private String text(Object... arguments) throws Exception {
    return mounts.regionfs(arguments).succeeded().out();
  }

  private Map<String, ?> json(Object... arguments) throws Exception {
    return Json.parseObject(text(arguments));
  }

  @Test
  void allCountTheSameFiles() throws Exception {
    assertThat(text("du", two)).containsPattern(" 5  \\(total\\)");
    assertThat(text("status", two.resolve("d"))).startsWith("All is well: 2 hosts up, 5 files, ");
    assertThat(text("quota", "check", two)).startsWith("5 files checked");
    Path archive = mounts.directory.resolve("tar");
    assertThat(text("save", two, archive)).contains(": 5 files, ");
    assertThat(text("load", archive, mounts.newMountPoint("loaded"))).contains(": 5 files, ");
  }

  @Test
  void movesAndChecksAnswerInJson() throws Exception {
    assertThat(Json.write(json("move", "--json", "--to", "two", one.resolve("d"))))
        .isEqualTo("{\"files\":1,\"bytes\":5,\"partlyMoved\":0,\"copiesLeft\":0,\"failures\":[]}");
    assertThat(json("drain", "--json", "two", one).get("bytes")).isEqualTo(5L);
    assertThat(json("balance", "--json", one).get("failures")).isEqualTo(List.of());
    assertThat(json("drain", "--json", "--undo", "two", one).get("files")).isEqualTo(0L);

    mounts
        .shell
        .run("setfattr", "-n", "user.regionfs.replicas", "-v", 2, one.resolve("d/f"))
        .succeeded();
    HostMessages.ActivityRequest now = new HostMessages.ActivityRequest(null, null);
    await(
        "the page and top see the copy",
        () ->
            mounts.node(one).control().ask(ControlCommand.ACTIVITY, now).hosts().stream()
                .anyMatch(host -> host.copies() == 1 && host.copyBytes() > 0));
    assertThat(text("check", "--json", one)).isEqualTo("{\"files\":1,\"problems\":[]}\n");
  }

  @Test
  void aPercentageIsOfTheClusterAlsoUnderAQuota() throws Exception {
    ControlClient node = mounts.node(one).control();
    Path limited = one.resolve("d/e");
    long inode = (long) Files.getAttribute(limited, "unix:ino");
    var _ =
        node.ask(
            ControlCommand.QUOTA_SET, new QuotaMessages.SetLimits(null, 1L << 20, null, inode));
    mounts.regionfs("quota", "set", limited, "--bytes", "25%").succeeded();
    long lent = mounts.node(one).lentBytes() + mounts.node(two).lentBytes();
    assertThat(node.ask(ControlCommand.QUOTA_LIST).quotas().get(0).maxBytes()).isEqualTo(lent / 4);
  }

  @Test
  void commandsForReplicasUseTheSecretOfTheirMount() throws Exception {
    assertThat(mounts.regionfs("meta", "transfer", two).err())
        .contains("replica 1 is the only one");
    assertThat(mounts.regionfs("meta", "release", "nobody", two).err())
        .contains("has the name nobody");
  }

  @Test
  void aMountListensAtTheTwoPortsThatTheManualNames() throws Exception {
    String process = "pid=" + mounts.node(one).pid() + ",";
    List<String> sockets =
        mounts
            .shell
            .run("ss", "-Hltunp")
            .succeeded()
            .out()
            .lines()
            .filter(line -> line.contains(process))
            .toList();
    Map<?, ?> node = JsonFields.map(mounts.status(one), "node");
    String ports =
        (node.get("rpcAddress") + "|" + node.get("dataAddress")).replaceAll("[^|]*:", "");
    // On an RDMA device they are no TCP ports.
    assertThat(sockets).allMatch(Pattern.compile(":(" + ports + ") ").asPredicate());
  }
}
