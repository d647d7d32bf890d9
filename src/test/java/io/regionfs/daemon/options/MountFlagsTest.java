package io.regionfs.daemon.options;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.regionfs.fs.fuse.transport.Transport;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.Lifetime;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class MountFlagsTest {
  @Test
  void readsListsAsFstabWritesThem() {
    MountFlags flags =
        MountFlags.parse(
            List.of(
                "allow_other,timeout=5",
                "ro,nosuid,nopassthrough,nocache,transport=spin,coherent=none,lifetime=owner,dirsync,squash=root,read_only_host,noatime,replicas=2"));
    assertThat(flags)
        .isEqualTo(
            new MountFlags(
                true,
                true,
                Duration.ofSeconds(5),
                Transport.SPIN,
                false,
                false,
                Coherence.NONE,
                0,
                Lifetime.OWNER,
                true,
                Squash.ROOT,
                true,
                false,
                2,
                false,
                false,
                RootAttributes.NONE,
                List.of("nosuid")));
  }

  @Test
  void theRoomForTwinsFollowsTheHostUnlessItIsGiven() {
    long gib = 1L << 30;
    assertThat(MountFlags.NONE.twinRoom(16 * gib, gib)).isEqualTo(8 * gib);
    assertThat(MountFlags.NONE.twinRoom(gib / 4, gib)).isEqualTo(gib / 4);
    assertThat(MountFlags.NONE.twinRoom(64 * gib, gib / 16)).isEqualTo(2 * gib);
    MountFlags given = MountFlags.parse(List.of(MountFlags.parse(List.of("twins=20G")).text()));
    assertThat(given.twinRoom(64 * gib, gib)).isEqualTo(20 * gib);
    assertThatThrownBy(() -> MountFlags.parse(List.of("twins=64"))).hasMessageContaining("16M");
  }

  @Test
  void noOptionsGiveTheDefaults() {
    assertThat(MountFlags.NONE)
        .isEqualTo(
            new MountFlags(
                false,
                false,
                null,
                Transport.AUTO,
                true,
                true,
                Coherence.OPEN,
                0,
                Lifetime.FILE,
                false,
                Squash.NONE,
                false,
                true,
                1,
                false,
                false,
                RootAttributes.NONE,
                List.of()));
  }

  @Test
  void switchesTakeValues() {
    assertThat(MountFlags.parse(List.of("read_only_host=no,dirsync=0,ro=off,passthrough=Yes")))
        .isEqualTo(MountFlags.NONE);
    assertThat(MountFlags.parse(List.of("allow_other=true,passthrough=no")))
        .isEqualTo(MountFlags.parse(List.of("allow_other,nopassthrough")));
  }

  @Test
  void softAloneHasATimeLimit() {
    assertThat(MountFlags.parse(List.of("soft")).timeout()).isNotNull();
    assertThat(MountFlags.parse(List.of("rw,defaults"))).isEqualTo(MountFlags.NONE);
  }

  @Test
  void readsBackWhatItWrites() {
    MountFlags flags =
        MountFlags.parse(
            List.of(
                "nodev,allow_other,ro,nopassthrough,transport=threads,timeout=7,coherent=notify,lifetime=owner,dirsync,squash=root,read_only_host,noatime,replicas=2"));
    assertThat(MountFlags.parse(List.of(flags.text()))).isEqualTo(flags);
    assertThat(MountFlags.NONE.text()).isEmpty();
  }

  @Test
  void acceptsWhatMountAndSystemdKnow() {
    assertThat(
            MountFlags.parse(
                List.of(
                    "rw,relatime,async,user=alice,_netdev,nofail,x-systemd.automount,comment=a"
                        + " b,exec")))
        .isEqualTo(MountFlags.NONE);
    assertThat(MountFlags.parse(List.of("ro, timeout=5 , dirsync")))
        .isEqualTo(MountFlags.parse(List.of("sync,timeout=5,ro")));
  }

  @Test
  void theLastOfTwoOppositesCounts() {
    assertThat(MountFlags.parse(List.of("nosuid,suid,noexec,exec,ro,rw")).forKernel())
        .containsExactly("suid");
  }

  @Test
  void saysWhyAnOptionIsNotPossible() {
    for (String wrong :
        List.of(
            "strictatime",
            "remount",
            "mand",
            "nosymfollow",
            "sec=krb5p",
            "proto=rdma",
            "nr_inodes=1k")) {
      assertThatThrownBy(() -> MountFlags.parse(List.of("ro," + wrong)))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageMatching(".*'" + wrong + "' is not possible: .+");
    }
  }

  @Test
  void keepsASourceWithCommas() {
    MountFlags flags = MountFlags.parse(List.of("fsname=\"alpha:7470,beta\",ro"));
    assertThat(flags.forKernel()).containsExactly("fsname=alpha:7470\\,beta", "ro");
    assertThat(MountFlags.parse(List.of(flags.text()))).isEqualTo(flags);
  }

  @Test
  void knowsEachNameThatHintsOffer() {
    for (String name : MountFlags.NAMES) {
      Throwable failure = catchThrowable(() -> MountFlags.parse(List.of(name)));
      assertThat(failure instanceof UnknownMountOptionException).as(name).isFalse();
    }
  }

  @Test
  void namesTheOptionItDoesNotKnow() {
    assertThatThrownBy(() -> MountFlags.parse(List.of("ro,big_writes")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("big_writes");
    for (String wrong :
        List.of(
            "timeout=",
            "timeout=x",
            "timeout=0",
            "timeout=-1",
            "timeout",
            "transport=x",
            "coherent=",
            "lifetime=",
            "mode=888",
            "mode=17777",
            "mode=",
            "uid=-1",
            "uid=4294967295",
            "squash=all")) {
      assertThatThrownBy(() -> MountFlags.parse(List.of(wrong)))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void valuesAreReadAsPeopleTypeThem() {
    assertThat(
            MountFlags.parse(
                List.of("transport=Threads,timeout=30s,replicas=\"2\",squash= ROOT\r")))
        .isEqualTo(
            MountFlags.parse(List.of("transport=threads,timeout=30,replicas=2,squash=root")));
  }

  @Test
  void readsTheOptionsOfTmpfsAndNfs() {
    MountFlags flags = MountFlags.parse(List.of("mode=01777,uid=4000000000,gid=root"));
    assertThat(flags.root()).isEqualTo(new RootAttributes(01777, (int) 4_000_000_000L, 0));
    assertThat(MountFlags.parse(List.of(flags.text()))).isEqualTo(flags);
    assertThat(MountFlags.parse(List.of("soft,timeout=5,hard,intr,vers=4.2,rsize=65536,sec=sys")))
        .isEqualTo(MountFlags.NONE);
    assertThat(MountFlags.parse(List.of("hard,soft")).timeout()).hasSeconds(30);
  }
}
