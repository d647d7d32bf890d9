package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HostListTest {
  @Test
  void rangesKeepTheirDigits() {
    assertThat(HostList.parse("gpu[08-10,3], alice@big.example,r[1-2]n[9-10],gpu09,fd00::1,"))
        .containsExactly(
            "gpu08",
            "gpu09",
            "gpu10",
            "gpu3",
            "alice@big.example",
            "r1n9",
            "r1n10",
            "r2n9",
            "r2n10",
            "fd00::1");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "a b;c",
        "-oProxyCommand=x",
        "u@-x",
        "$(x)",
        "a`x`",
        "a\nb",
        "a'",
        "a[1-",
        "a[]",
        "a[3-1]",
        "a[x]",
        "a/b",
        "a[0-999999999]",
        "a[1-99][1-99][1-99][1-99]"
      })
  void whatIsNoListIsRefused(String list) {
    assertThatIllegalArgumentException().isThrownBy(() -> HostList.parse(list));
  }

  @Test
  void theHostFilesOfOtherProgramsAreRead() {
    String file = "\ufeff# rack 1\r\na slots=4 max_slots=8\r\n\r\nb:2\na\nc[1-2] # new\nfd00::1";
    assertThat(HostList.ofFile(file.getBytes(StandardCharsets.UTF_8)))
        .containsExactly("a", "b", "c1", "c2", "fd00::1");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> HostList.ofFile("a\nb c;d\n".getBytes(StandardCharsets.UTF_8)))
        .withMessageStartingWith("line 2: 'b c;d' is not a host name");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "a:4,b:4",
        "a:*, b:auto",
        "a:2 binding=user:0,1|b:2 ifhn=b-ib",
        "a:4:mlx5_0|b:4:mlx5_0:1",
        "a slots=4,b slots=4",
        "a\tslots = 4 max-slots= 8|b cpu=2",
        "a 4|b\t4",
        "a 4 b 4",
        "a 4, b 4",
        "a*4|4*b",
        "a 4 all.q@a UNDEFINED|b 4 all.q@b 0,1:0,2",
        "rank 0=a slot=0,1|rank 1=b slot=1:0-2"
      })
  void slotCountsAreNoPartOfAName(String lines) {
    assertThat(HostList.ofFile(lines.replace('|', '\n').getBytes(StandardCharsets.UTF_8)))
        .containsExactly("a", "b");
    assertThat(lines.split("\\|", -1))
        .flatExtracting(line -> HostList.parse(line))
        .containsExactly("a", "b");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "port=2222",
        "Port = 2222",
        "ansible_port=2222",
        "ansible_host=10.0.0.1",
        "ansible_ssh_host=c",
        "hostname=c",
        "ansible_ssh_private_key_file=k",
        "ansible_ssh_common_args=-Jc"
      })
  void aSettingThatChangesTheLoginIsNotDropped(String setting) {
    assertThatIllegalArgumentException()
        .isThrownBy(
            () -> HostList.ofFile(("a\nb slots=2 " + setting).getBytes(StandardCharsets.UTF_8)))
        .withMessageContainingAll("line 2", setting, "--ssh-config");
  }

  @Test
  void theUserOfAnInventoryAndTheUsualPortAreTaken() {
    assertThat(HostList.parse("a ansible_user=bob rack=3 port=22,b port=22,c"))
        .containsExactly("bob@a", "b", "c");
  }

  @Test
  void usersRangesAndAddressesSurviveTheirSlotCounts() {
    assertThat(
            HostList.parse(
                "g[1,2]:8,10.0.0.1:4,u@[fd00::1]:4,fd00:1::4,1:2:3:4:5:6:7:8,c:2 user=bob cpu=2"))
        .containsExactly(
            "g1", "g2", "10.0.0.1", "u@fd00::1", "fd00:1::4", "1:2:3:4:5:6:7:8", "bob@c");
  }
}
