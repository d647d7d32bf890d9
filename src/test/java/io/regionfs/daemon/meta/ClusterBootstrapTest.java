package io.regionfs.daemon.meta;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@SuppressWarnings("MustBeClosedChecker") // the transport closes its clients and servers
class ClusterBootstrapTest {
  private static final Duration PATIENCE = Duration.ofSeconds(20);
  private static final MetaReplicaAddresses PEERS =
      MetaReplicaAddresses.parse(
          List.of("1=127.0.0.1:7000", "2=127.0.0.1:7002", "3=127.0.0.1:7004"));

  private final LocalTransport transport = new LocalTransport();

  @TempDir private Path directory = Path.of("");

  @AfterEach
  void close() {
    transport.close();
  }

  private static InetSocketAddress address(int id) {
    return Objects.requireNonNull(PEERS.addresses().get(id));
  }

  private ClusterBootstrap start(int id) throws Exception {
    MetaReplicaIdentity identity =
        MetaReplicaIdentity.in(
            DefaultDirectories.makePrivate(directory.resolve("r" + id)),
            id,
            Addresses.text(address(id)));
    Map<Integer, RpcClient> others = new TreeMap<>();
    PEERS.addresses().forEach((other, where) -> others.put(other, transport.client(where)));
    others.remove(id);
    ClusterBootstrap bootstrap =
        new ClusterBootstrap(
            new BootstrapDecision(identity, PEERS, false, false), others, transport::client);
    transport.serve(address(id), bootstrap);
    return bootstrap;
  }

  @Test
  void aJoinerFindsALeaderThatItsListDoesNotName() throws Exception {
    AdministrationReply.Builder known =
        AdministrationReply.newBuilder()
            .setRelease(ClusterVersion.LATEST)
            .setClusterId("c")
            .setTerm(2)
            .setLeader(3)
            .setLastLogIndex(9)
            .addAllVoters(PEERS.messages());
    for (int id : List.of(1, 3)) {
      Reply reply = Reply.newBuilder().setAdministration(known.clone().setId(id)).build();
      transport.serve(address(id), (request, responder) -> responder.reply(reply));
    }
    MetaReplicaAddresses list =
        MetaReplicaAddresses.parse(List.of("1=127.0.0.1:7000", "4=127.0.0.1:7006"));
    MetaReplicaIdentity identity =
        MetaReplicaIdentity.in(
            DefaultDirectories.makePrivate(directory.resolve("r4")), 4, "127.0.0.1:7006");
    ClusterBootstrap joiner =
        new ClusterBootstrap(
            new BootstrapDecision(identity, list, true, false),
            Map.of(1, transport.client(address(1))),
            transport::client);
    assertThat(Objects.requireNonNull(joiner.attempt()).clusterId()).isEqualTo("c");
  }

  @Test
  void aReplicaDoesNotStartBesideProcessesThatAreTwoReleasesOlder() throws Exception {
    Reply.Builder hello = Reply.newBuilder();
    hello.getAdministrationBuilder().setId(1).setLeader(1);
    Reply.Builder service = Reply.newBuilder();
    service.getServiceBuilder().setClusterVersion(ClusterVersion.PREVIOUS - 1);
    transport.serve(
        address(1),
        (request, responder) -> responder.reply((request.hasQuery() ? service : hello).build()));
    ClusterBootstrap second = start(2);

    assertThatThrownBy(second::attempt).hasMessageContaining("replica 1 runs RegionFS 0.9.0");
    hello.getAdministrationBuilder().setRelease(ClusterVersion.PREVIOUS);
    assertThatThrownBy(second::attempt).hasMessageContaining("the cluster still works as");
  }

  @Test
  void onlyTheLowestFoundsAndOnlyWithAll() throws Exception {
    ClusterBootstrap third = start(3);
    assertThat(third.attempt()).isNull();
    ClusterBootstrap first = start(1);
    assertThat(first.attempt()).isNull();
    assertThat(first.state()).contains("waits for replica 2 at 127.0.0.1:7002");
    ClusterBootstrap second = start(2);
    assertThat(second.attempt()).isNull();
    assertThat(second.state()).contains("replica 1 to found");
    MetaReplicaIdentity founder = Objects.requireNonNull(first.attempt());
    assertThat(founder.voters()).containsExactly(PEERS.text().split(","));
  }

  @Test
  void whoWaitsSaysSoToAllWhoAsk() throws Exception {
    ClusterBootstrap first = start(1);
    assertThat(first.attempt()).isNull();
    RpcClient client = transport.client(address(1));
    Reply status =
        client.call(
            MetaReplicaClient.request(
                Administration.newBuilder().setStatus(Ping.getDefaultInstance())),
            PATIENCE);
    assertThat(status.getAdministration().getId()).isEqualTo(1);
    assertThat(status.getAdministration().getTrouble()).startsWith("waits for");
    Reply query =
        client.call(
            MetaReplicaClient.envelope(5)
                .setQuery(Query.newBuilder().setSpace(Ping.getDefaultInstance()))
                .build(),
            PATIENCE);
    assertThat(query.getErrno()).isEqualTo(Errno.EAGAIN.code());
  }

  @Test
  void anIdentityStaysOnItsDisk() throws Exception {
    Path state = DefaultDirectories.makePrivate(directory.resolve("state"));
    MetaReplicaIdentity identity = MetaReplicaIdentity.in(state, 2, "127.0.0.1:7002");
    assertThat(MetaReplicaIdentity.in(state, 2, "127.0.0.1:7002")).isEqualTo(identity);
    List<String> voters = List.of("1=127.0.0.1:7000", "2=127.0.0.1:7002");
    identity.in("cluster", voters).keepWithLog(state);
    MetaReplicaIdentity member = MetaReplicaIdentity.in(state, 2, "127.0.0.1:7002");
    assertThat(member.clusterId()).isEqualTo("cluster");
    assertThat(member.voters()).containsExactlyElementsOf(voters);
    assertThat(member.disk()).isEqualTo(identity.disk());
    assertThatThrownBy(() -> MetaReplicaIdentity.in(state, 3, "127.0.0.1:7002"))
        .hasMessageContainingAll("belongs to replica 2", "--id 3");
    Path file = state.resolve("replica.properties");
    String good = Files.readString(file);
    for (String bad :
        List.of("id=two", "id=2\ndisk=7\naddress=127.0.0.1\ncluster=1?2", "id=\\u1")) {
      Files.writeString(file, bad);
      assertThatThrownBy(() -> MetaReplicaIdentity.in(state, 2, "127.0.0.1:7002"))
          .hasMessageContainingAll(file + " is damaged", "meta remove");
    }
    Files.writeString(file, good);
    Files.delete(state.resolve("log/replica"));
    assertThatThrownBy(() -> MetaReplicaIdentity.in(state, 2, "127.0.0.1:7002"))
        .hasMessageContainingAll(state.resolve("log").toString(), "is missing");
    Files.writeString(state.resolve("log/vote"), "");
    Files.delete(file);
    assertThatThrownBy(() -> MetaReplicaIdentity.in(state, 2, "127.0.0.1:7002"))
        .hasMessageContaining(file + " is missing");
  }
}
