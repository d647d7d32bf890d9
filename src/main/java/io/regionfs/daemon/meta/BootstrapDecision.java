package io.regionfs.daemon.meta;

import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.proto.AdministrationReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides from the answers to Hello whether a replica founds a cluster, joins one, waits or refuses
 * to run.
 *
 * <p>A replica with an empty disk may have been a member before and have lost that disk. The lost
 * disk may have had the only copy of votes and log entries that the replica had acknowledged. So
 * the replica must be certain that this is not the case:
 *
 * <ul>
 *   <li>To found a cluster, all replicas must answer.
 *   <li>Later the leader must answer; it knows the disks of all members.
 * </ul>
 *
 * @param own the identity on this replica's disk
 * @param joins whether the replica waits for an existing cluster and never founds one
 * @param rejoins whether a replica that may have had another disk enters under a new number
 */
public record BootstrapDecision(
    MetaReplicaIdentity own, MetaReplicaAddresses peers, boolean joins, boolean rejoins) {
  public static final String NO_LEADER = "there is no leader";

  /** The decision. Exactly one component is set. */
  record Conclusion(@Nullable MetaReplicaIdentity member, String waits, String refusal) {
    static Conclusion member(MetaReplicaIdentity identity) {
      return new Conclusion(identity, "", "");
    }

    static Conclusion waits(String text) {
      return new Conclusion(null, text, "");
    }

    static Conclusion refused(String text) {
      return new Conclusion(null, "", text);
    }
  }

  /**
   * @param answers the answers of the other replicas, by number
   * @param greetedByFounder whether the lowest replica has said Hello to this process while it had
   *     no cluster
   */
  Conclusion conclude(Map<Integer, AdministrationReply> answers, boolean greetedByFounder) {
    String wrong = contradiction(answers);
    if (!wrong.isEmpty()) {
      return Conclusion.refused(wrong);
    }
    if (!own.clusterId().isEmpty()) {
      return Conclusion.member(own);
    }
    List<AdministrationReply> members =
        answers.values().stream().filter(answer -> !answer.getClusterId().isEmpty()).toList();
    if (members.isEmpty()) {
      return found(answers);
    }
    return rejoins ? enterOrRejoin(answers, members, greetedByFounder) : enter(members);
  }

  /**
   * Keeps the replica's number only with proof that it has never voted. That the cluster knows no
   * disk for it is no proof: a founder votes before it can register.
   */
  private Conclusion enterOrRejoin(
      Map<Integer, AdministrationReply> answers,
      List<AdministrationReply> members,
      boolean greetedByFounder) {
    boolean hadDisk = members.stream().anyMatch(this::knowsAnotherDisk);
    if (!hadDisk && greetedByFounder) {
      AdministrationReply founder = answers.get(peers.lowest());
      if (founder == null) {
        return Conclusion.waits(
            "waits for replica " + peers.lowest() + " at " + address(peers.lowest()));
      }
      if (founder.getId() == peers.lowest() && !founder.getClusterId().isEmpty()) {
        return enter(members); // the cluster is younger than this process
      }
    }
    if (!hadDisk && missing(answers).isEmpty() && isBeingFounded(members)) {
      return enter(members);
    }
    return leader(members)
        .map(leader -> rejoin(leader, hadDisk))
        .orElseGet(() -> leaderless(members));
  }

  private Conclusion rejoin(AdministrationReply leader, boolean hadDisk) {
    Conclusion asListed = enter(leader);
    MetaReplicaIdentity member = asListed.member();
    boolean wasVoter =
        hadDisk
            || leader.getVotersList().stream()
                .anyMatch(voter -> MetaReplicaIdentity.standsFor(voter.getId(), own.id()));
    return member != null && wasVoter ? Conclusion.member(member.successor()) : asListed;
  }

  private boolean knowsAnotherDisk(AdministrationReply answer) {
    return answer.getKnownDisk() != 0 && answer.getKnownDisk() != own.disk();
  }

  private String contradiction(Map<Integer, AdministrationReply> answers) {
    Set<String> clusters = new TreeSet<>();
    if (!own.clusterId().isEmpty()) {
      clusters.add(own.clusterId());
    }
    for (Map.Entry<Integer, AdministrationReply> entry : answers.entrySet()) {
      AdministrationReply answer = entry.getValue();
      String who = "replica " + entry.getKey() + " at " + address(entry.getKey());
      if (!MetaReplicaIdentity.standsFor(answer.getId(), entry.getKey())) {
        return who + " says that it is replica " + answer.getId() + ": --peers is wrong";
      }
      if (knowsAnotherDisk(answer) && !(rejoins && own.clusterId().isEmpty())) {
        return lostDisk();
      }
      if (!answer.getClusterId().isEmpty()) {
        clusters.add(answer.getClusterId());
      } else if (own.clusterId().isEmpty() && !joins && differs(answer)) {
        return who
            + " was started with other --peers, "
            + MetaReplicaAddresses.of(answer.getVotersList()).text()
            + ": start all with the same list";
      }
    }
    if (clusters.size() > 1) {
      return "replicas of different clusters are mixed up ("
          + String.join(", ", clusters)
          + (own.clusterId().isEmpty() ? "" : "; this state directory has " + own.clusterId())
          + "): check --peers and --state-dir";
    }
    return "";
  }

  private boolean differs(AdministrationReply answer) {
    return answer.getVotersCount() > 0
        && !MetaReplicaAddresses.of(answer.getVotersList()).equals(peers);
  }

  private String lostDisk() {
    return "replica "
        + own.id()
        + " is known in its cluster with another disk: if that one is lost, start with --rejoin,"
        + " or remove the replica ("
        + CommandHints.command("meta", "remove", own.id(), "--meta", others())
        + ") and add it under a new number; it cannot go on with an empty one, as votes"
        + " and entries may have been on the lost disk alone";
  }

  private String others() {
    return peers.addresses().entrySet().stream()
        .filter(peer -> peer.getKey() != own.id())
        .map(peer -> Addresses.text(peer.getValue()))
        .collect(Collectors.joining(","));
  }

  private String address(int id) {
    var address = peers.addresses().get(id);
    return address == null ? "?" : Addresses.text(address);
  }

  private Conclusion enter(List<AdministrationReply> members) {
    if (isBeingFounded(members)) {
      return enter(members.get(0)); // the first election needs this replica's vote
    }
    return leader(members).map(this::enter).orElseGet(() -> leaderless(members));
  }

  private static Optional<AdministrationReply> leader(List<AdministrationReply> members) {
    return members.stream()
        .filter(m -> m.getLeader() != 0 && m.getLeader() == m.getId())
        .findFirst();
  }

  /** A replica that waits to be added has an empty log in an old cluster too, but no voters. */
  private static boolean isBeingFounded(List<AdministrationReply> members) {
    return members.stream()
        .allMatch(m ->
            m.getVotersCount() > 0
                && m.getTerm() == 0
                && m.getLastLogIndex() == 0
                && m.getSnapshotIndex() == 0);
  }

  private static Conclusion leaderless(List<AdministrationReply> members) {
    return Conclusion.waits(
        "waits: " + NO_LEADER + " in its cluster " + members.get(0).getClusterId());
  }

  private Conclusion enter(AdministrationReply member) {
    MetaReplicaAddresses voters = MetaReplicaAddresses.of(member.getVotersList());
    var known = voters.addresses().get(own.id());
    if (known == null) { // it does not vote until the leader adds it
      return Conclusion.member(own.in(member.getClusterId(), List.of()));
    }
    if (!Addresses.text(known).equals(own.address())) {
      return Conclusion.refused(
          "the cluster knows replica "
              + own.id()
              + " at "
              + Addresses.text(known)
              + ", not at "
              + own.address()
              + ": give each replica a number of its own");
    }
    return Conclusion.member(own.in(member.getClusterId(), entries(voters)));
  }

  private List<String> missing(Map<Integer, AdministrationReply> answers) {
    List<String> missing = new ArrayList<>();
    for (int id : peers.addresses().keySet()) {
      if (id != own.id() && !answers.containsKey(id)) {
        missing.add(id + " at " + address(id));
      }
    }
    return missing;
  }

  private Conclusion found(Map<Integer, AdministrationReply> answers) {
    List<String> missing = missing(answers);
    if (joins) {
      return Conclusion.waits("waits for a replica that has a cluster to join");
    }
    if (!missing.isEmpty()) {
      return Conclusion.waits("waits for replica " + String.join(", ", missing));
    }
    if (own.id() != peers.lowest()) {
      return Conclusion.waits("waits for replica " + peers.lowest() + " to found the cluster");
    }
    return Conclusion.member(own.in(UUID.randomUUID().toString(), entries(peers)));
  }

  private static List<String> entries(MetaReplicaAddresses peers) {
    return List.of(peers.text().split(",", -1));
  }
}
