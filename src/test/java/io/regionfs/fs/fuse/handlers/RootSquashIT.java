package io.regionfs.fs.fuse.handlers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.fuse.FuseMountFixture;
import io.regionfs.fs.fuse.FuseOptions;
import io.regionfs.fs.fuse.MountShell;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Root in a mount with squash=root, compared with the user nobody, whom the kernel judges. */
class RootSquashIT extends FuseMountFixture {
  private static final String AS_NOBODY =
      "setpriv --reuid=65534 --regid=65534 --clear-groups --inh-caps=-all bash -c ";
  private static final String AS_OWNER =
      "setpriv --reuid=1000 --regid=1000 --clear-groups --inh-caps=-all bash -c ";

  @Override
  public FuseOptions options() {
    return super.options().withSquashRoot(true);
  }

  @BeforeEach
  void makeFiles() {
    assumeTrue(MountShell.has("setpriv"), "skipped: there is no setpriv");
    // The root of this filesystem belongs to root; what follows needs a place for everybody.
    fileSystem.setAttributes(
        InodeId.ROOT,
        new AttributeChange(0777, null, null, null, null, null, AttributeChange.Kill.NOTHING));
    shell.sh(
        AS_OWNER
            + "'umask 0; mkdir open closed sticky; chmod 755 closed; chmod 1777 sticky; mkdir -m 700 private;"
            + " for d in open closed sticky private; do for m in 600 644 666 755; do"
            + " echo text > $d/$m; chmod $m $d/$m; done; done'");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cat open/600",
        "cat open/644",
        "cat private/644",
        "ls private",
        "ls closed",
        "echo x >> open/644",
        "echo x >> open/666",
        "echo x > open/666",
        "echo x > closed/new",
        "mkdir closed/new",
        "ln -s x closed/new",
        "mkfifo closed/new",
        "rm -f open/600",
        "rm -f closed/666",
        "rm -f sticky/666",
        "mv open/644 open/other",
        "mv open/644 closed/other",
        "mv open/644 sticky/666",
        "ln open/644 open/hard",
        "ln open/666 open/hard",
        "chmod 777 open/666",
        "chown 0 open/666",
        "touch open/666",
        "touch open/644",
        "touch -d 2001-01-01 open/666",
        "truncate -s 1 open/644",
        "truncate -s 1 open/666",
        "open/755",
        "setfattr -n user.x -v 1 open/644",
        "setfattr -n user.x -v 1 open/666",
        "setfattr -n trusted.x -v 1 open/666",
        "getfattr -n user.x open/600",
        "mknod open/device c 1 3",
        "rmdir closed",
      })
  void rootMayDoWhatNobodyMay(String command) {
    MountShell.Result ofRoot = shell.run(command);
    String after = shell.sh("ls -lR --time-style=+ open closed sticky");
    shell.run("rm -rf open/new");
    nothingIsLeftOf();
    MountShell.Result ofNobody = shell.run(AS_NOBODY + "'" + command + "'");
    assertThat(ofRoot.status()).as(ofRoot.output()).isEqualTo(ofNobody.status());
    assertThat(after).isEqualTo(shell.sh("ls -lR --time-style=+ open closed sticky"));
  }

  private void nothingIsLeftOf() {
    shell.sh(AS_OWNER + "'rm -rf open closed sticky private'");
    shell.run("rm -rf open closed sticky private");
    makeFiles();
  }

  @Test
  void whatRootMakesBelongsToNobody() {
    shell.sh("echo x > open/new && mkdir open/dir && chmod 600 open/new && echo y >> open/new");
    assertThat(shell.sh("stat -c '%u %g' open/new open/dir")).isEqualTo("65534 65534\n65534 65534");
    assertThat(shell.sh("cat open/new")).isEqualTo("x\ny");
  }
}
