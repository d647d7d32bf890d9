package io.regionfs.metadata.server;

import static io.regionfs.metadata.state.Tree.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class ServiceMetricsTest {
  private final SimpleMeterRegistry registry = new SimpleMeterRegistry();
  private final MetaReplicaState replicaState = new MetaReplicaState();

  private long calls(String kind) {
    return registry.get("regionfs.meta.calls").tag("kind", kind).timer().count();
  }

  private double gauge(String name) {
    return registry.get("regionfs.meta." + name).gauge().value();
  }

  private static void call(MetadataService service, Request.Builder request) {
    List<Reply> replies = new CopyOnWriteArrayList<>();
    service.handle(request.build(), replies::add);
    var _ = ServiceFixture.done(replies);
  }

  @Test
  void callsAreCountedByKindAndTheStateIsShown() {
    ElectedLog log = new ElectedLog(replicaState);
    try (MetadataService service =
        new MetadataService(
            SystemEnvironment.ofProcess(),
            new MetadataOptions("cluster", "here", Duration.ofSeconds(10)),
            replicaState,
            log,
            null,
            null,
            registry)) {
      assertThat(gauge("leads")).isZero();
      replicaState.apply(Tree.openSession(5));
      log.elect(true, 4, "here");
      assertThat(gauge("leads")).isEqualTo(1);
      assertThat(gauge("term")).isEqualTo(4);
      Operation.Builder create =
          Operation.newBuilder().setCreate(Tree.creation(ROOT, "d", FileType.FILE_TYPE_DIRECTORY));
      Request.Builder request = MetadataProtocol.stamp(Request.newBuilder()).setClientId(5);
      call(service, request.setSequence(1).setOperation(create));
      for (int i = 0; i < 3; i++) {
        call(service, request.setQuery(Query.newBuilder().setAttributesOf(ROOT)));
      }
    }
    assertThat(calls("create")).isEqualTo(1);
    assertThat(calls("attributes_of")).isEqualTo(3);
    assertThat(calls("rename")).isZero();
    assertThat(registry.get("regionfs.meta.commits").timer().count())
        .isEqualTo(2); // and the version
    assertThat(gauge("inodes")).isEqualTo(2);
    assertThat(gauge("sessions")).isEqualTo(1);
    assertThat(gauge("leases.held")).isZero();
  }
}
