package io.regionfs.daemon.meta;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.client.Addresses;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.proto.AdministrationReply;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class BootstrapDecisionTest {
  private static final MetaReplicaAddresses PEERS =
      MetaReplicaAddresses.parse(
          List.of("1=127.0.0.1:7000", "2=127.0.0.1:7002", "3=127.0.0.1:7004"));
  private static final String CLUSTER = "c1";
  private static final long DISK = 77;

  private static MetaReplicaIdentity fresh(int id) {
    String address = Addresses.text(Objects.requireNonNull(PEERS.addresses().get(id)));
    return new MetaReplicaIdentity(id, address, DISK, "", List.of());
  }

  private static BootstrapDecision introduction(int id) {
    return new BootstrapDecision(fresh(id), PEERS, false, false);
  }

  private static MetaReplicaIdentity member(BootstrapDecision.Conclusion conclusion) {
    return Objects.requireNonNull(conclusion.member(), conclusion.toString());
  }

  private static AdministrationReply unfounded(int id) {
    return AdministrationReply.newBuilder().setId(id).addAllVoters(PEERS.messages()).build();
  }

  private static AdministrationReply.Builder member(int id) {
    return unfounded(id).toBuilder().setClusterId(CLUSTER);
  }

  private static AdministrationReply leader(int id) {
    return member(id).setLeader(id).setTerm(3).setLastLogIndex(9).build();
  }

  @Test
  void theLowestFoundsWhenAllAreThere() {
    BootstrapDecision first = introduction(1);
    assertThat(first.conclude(Map.of(), false).waits()).contains("2 at 127.0.0.1:7002", "3 at ");
    assertThat(first.conclude(Map.of(2, unfounded(2)), false).waits())
        .contains("3 at 127.0.0.1:7004");
    MetaReplicaIdentity founder =
        member(first.conclude(Map.of(2, unfounded(2), 3, unfounded(3)), false));
    assertThat(founder.clusterId()).isNotEmpty();
    assertThat(founder.voters()).hasSize(3);
    assertThat(introduction(2).conclude(Map.of(1, unfounded(1), 3, unfounded(3)), false).waits())
        .contains("waits for replica 1");
  }

  @Test
  void theOthersFollowTheFounder() {
    AdministrationReply founder = member(1).build();
    MetaReplicaIdentity second = member(introduction(2).conclude(Map.of(1, founder), false));
    assertThat(second.clusterId()).isEqualTo(CLUSTER);
    assertThat(second.voters()).hasSize(3);
  }

  @Test
  void anEmptyDiskEntersOnlyWhatHasALeader() {
    AdministrationReply lagging = member(1).setLastLogIndex(5).build();
    assertThat(introduction(2).conclude(Map.of(1, lagging), false).waits()).contains("leader");
    assertThat(introduction(2).conclude(Map.of(1, lagging, 3, leader(3)), false).member())
        .isNotNull();
  }

  @Test
  void aLostDiskIsNoticed() {
    AdministrationReply knows = leader(1).toBuilder().setKnownDisk(5).build();
    assertThat(introduction(2).conclude(Map.of(1, knows), false).refusal())
        .contains("another disk", "meta remove 2");
    AdministrationReply same = leader(1).toBuilder().setKnownDisk(DISK).build();
    assertThat(introduction(2).conclude(Map.of(1, same), false).member()).isNotNull();
  }

  @Test
  void aLostDiskRejoinsUnderANewNumberAndOnlyWithALeader() {
    BootstrapDecision wiped = new BootstrapDecision(fresh(2), PEERS, false, true);
    AdministrationReply knows = leader(1).toBuilder().setKnownDisk(5).build();
    for (boolean greeted : new boolean[] {false, true}) {
      MetaReplicaIdentity successor = member(wiped.conclude(Map.of(1, knows), greeted));
      assertThat(successor.id()).isEqualTo(1002);
      assertThat(successor.voters()).as("it waits to be added").isEmpty();
      assertThat(
              wiped.conclude(Map.of(1, knows.toBuilder().clearLeader().build()), greeted).waits())
          .contains("no leader");
    }
  }

  @Test
  void anUnregisteredVoterKeepsItsNumberOnlyIfItCannotHaveVoted() {
    BootstrapDecision empty = new BootstrapDecision(fresh(2), PEERS, false, true);
    assertThat(member(empty.conclude(Map.of(1, leader(1)), true)).id()).isEqualTo(2);
    assertThat(member(empty.conclude(Map.of(1, member(1).build(), 3, unfounded(3)), false)).id())
        .isEqualTo(2);

    assertThat(member(empty.conclude(Map.of(1, leader(1)), false)).id()).isEqualTo(1002);
    assertThat(member(empty.conclude(Map.of(1, leader(1001)), true)).id()).isEqualTo(1002);
    assertThat(empty.conclude(Map.of(3, member(3).build()), false).member()).isNull();
    assertThat(empty.conclude(Map.of(3, leader(3)), true).waits()).contains("replica 1");
  }

  @Test
  void theEmptyLogOfAJoinerIsNotTakenForANewCluster() {
    AdministrationReply joiner = member(1003).clearVoters().build();
    assertThat(introduction(2).conclude(Map.of(3, joiner), false).waits()).contains("no leader");
  }

  @Test
  void twoClustersAreNotMixed() {
    AdministrationReply other = leader(3).toBuilder().setClusterId("c2").build();
    assertThat(introduction(2).conclude(Map.of(1, leader(1), 3, other), false).refusal())
        .contains("c1", "c2", "mixed up");
    BootstrapDecision old =
        new BootstrapDecision(fresh(2).in("c3", List.of("2=127.0.0.1:7002")), PEERS, false, false);
    assertThat(old.conclude(Map.of(1, leader(1)), false).refusal()).contains("c1", "c3");
    assertThat(old.conclude(Map.of(), false).member()).isEqualTo(old.own());
  }

  @Test
  void otherListsAreNoticed() {
    MetaReplicaAddresses others =
        MetaReplicaAddresses.parse(
            List.of("1=127.0.0.1:7000", "2=127.0.0.1:7002", "3=127.0.0.1:9"));
    AdministrationReply wrong =
        AdministrationReply.newBuilder().setId(1).addAllVoters(others.messages()).build();
    assertThat(introduction(2).conclude(Map.of(1, wrong), false).refusal())
        .contains("other --peers", "3=127.0.0.1:9");
    assertThat(introduction(2).conclude(Map.of(1, unfounded(3)), false).refusal())
        .contains("says that it is replica 3");
    AdministrationReply moved =
        AdministrationReply.newBuilder(leader(1))
            .clearVoters()
            .addAllVoters(
                MetaReplicaAddresses.parse(List.of("1=127.0.0.1:7000", "2=127.0.0.1:11"))
                    .messages())
            .build();
    assertThat(introduction(2).conclude(Map.of(1, moved), false).refusal())
        .contains("knows replica 2 at 127.0.0.1:11");
  }

  @Test
  void whoJoinsWaitsToBeTakenIn() {
    BootstrapDecision joins = new BootstrapDecision(fresh(3), PEERS, true, false);
    assertThat(joins.conclude(Map.of(), false).waits()).contains("has a cluster");
    AdministrationReply without =
        leader(1).toBuilder()
            .clearVoters()
            .addAllVoters(MetaReplicaAddresses.parse(List.of("1=127.0.0.1:7000")).messages())
            .build();
    MetaReplicaIdentity joined = member(joins.conclude(Map.of(1, without), false));
    assertThat(joined.clusterId()).isEqualTo(CLUSTER);
    assertThat(joined.voters()).isEmpty();
  }
}
