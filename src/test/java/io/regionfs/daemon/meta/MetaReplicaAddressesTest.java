package io.regionfs.daemon.meta;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.client.Addresses;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MetaReplicaAddressesTest {
  private static final List<String> THREE =
      List.of("1=127.0.0.1:7000", "2=127.0.0.1:7002", "3=127.0.0.1:7004");

  @Test
  void aListIsReadAndWritten() {
    MetaReplicaAddresses peers = MetaReplicaAddresses.parse(THREE);
    assertThat(peers.text()).isEqualTo(String.join(",", THREE));
    assertThat(peers.lowest()).isEqualTo(1);
    assertThat(MetaReplicaAddresses.of(peers.messages())).isEqualTo(peers);
    peers.check(2, Addresses.service("127.0.0.1:7002"), false);
  }

  @Test
  void whatIsWrongIsNamed() {
    assertWrong(List.of("1=127.0.0.1:1", "1=127.0.0.1:3"), "replica 1 is listed twice");
    assertWrong(List.of("1=127.0.0.1:1", "2=127.0.0.1:1"), "two replicas", "127.0.0.1:1");
    assertWrong(List.of("127.0.0.1:1"), "not ID=HOST[:PORT]");
    assertWrong(List.of("x=127.0.0.1:1"), "'x' is not the number of a replica");
    assertWrong(List.of("0=127.0.0.1:1"), "'0'", "count from 1");
    assertWrong(List.of("1="), "not an address");
    assertWrong(List.of("1=0.0.0.0:5"), "0.0.0.0");
    assertWrong(List.of("1=127.0.0.1:65535"), "too high");
  }

  private static void assertWrong(List<String> entries, String... messages) {
    assertThatThrownBy(() -> MetaReplicaAddresses.parse(entries))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContainingAll(messages);
  }

  @Test
  void aReplicaMustBeWhereTheListHasIt() {
    MetaReplicaAddresses peers = MetaReplicaAddresses.parse(THREE);
    assertThatThrownBy(() -> peers.check(4, Addresses.service("127.0.0.1:7000"), false))
        .hasMessageContaining("no entry for this replica, --id 4");
    assertThatThrownBy(() -> peers.check(1, Addresses.service("127.0.0.1:7002"), false))
        .hasMessageContainingAll("--listen 127.0.0.1:7002", "127.0.0.1:7000");
  }

  @Test
  void anEvenNumberIsOnlyForOneThatJoins() {
    MetaReplicaAddresses two = MetaReplicaAddresses.parse(THREE.subList(0, 2));
    assertThatThrownBy(() -> two.check(1, Addresses.service("127.0.0.1:7000"), false))
        .hasMessageContaining("give 1, 3 or 5");
    two.check(1, Addresses.service("127.0.0.1:7000"), true);
  }

  /** No name server is asked for a name in brackets. */
  @Test
  void aReplicaStartsAgainAfterTheNameOfAPeerHasGone(@TempDir Path state) throws IOException {
    List<String> peers = List.of(THREE.get(0), THREE.get(1), "3=[retired]");
    List<String> warnings = new ArrayList<>();
    assertThatThrownBy(() -> MetaReplicaAddresses.parse(peers, state, warnings::add))
        .hasMessageContaining("nor a known host");
    MetaReplicaIdentity.in(state, 1, "127.0.0.1:7000").in("cluster", THREE).keep(state);
    assertThat(MetaReplicaAddresses.parse(peers, state, warnings::add))
        .isEqualTo(MetaReplicaAddresses.parse(THREE));
    assertThat(warnings).singleElement().asString().contains("[retired]", THREE.get(2));
  }

  @Test
  void aReplicaAtAnIpv6AddressReadsItsIdentityAgain(@TempDir Path state) throws IOException {
    String address = Addresses.text(Addresses.service("[::1]:7000"));
    MetaReplicaIdentity.in(state, 1, address).in("cluster", List.of("1=" + address)).keep(state);
    assertThat(MetaReplicaIdentity.founders(state)).containsExactly("1=" + address);
  }
}
