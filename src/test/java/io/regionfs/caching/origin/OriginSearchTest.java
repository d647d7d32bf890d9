package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.proto.BucketRecord;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.Reply;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OriginSearchTest {
  private static final CacheRecord ADDED_AT_HOST_2 =
      CacheRecord.newBuilder().setHost(2).setBucket(BucketRecord.getDefaultInstance()).build();
  private static final List<ClusterNode> HOSTS =
      IntStream.rangeClosed(1, 4).mapToObj(OriginSearchTest::host).toList();

  private final ManualEnvironment clock = new ManualEnvironment();

  private static ClusterNode host(int id) {
    InetSocketAddress none = InetSocketAddress.createUnresolved("host", 1);
    return new ClusterNode(
        new NodeId(id), "" + id, none, none, true, 1, 0, 0, "", false, false, "", false);
  }

  /** Each reply takes 7 s, and the limit is 35 s. An attempt is written HOST:SILENCE. */
  @ParameterizedTest
  @CsvSource({
    "EBUSY EBUSY EBUSY ok, 1:8 1:8 1:8 1:8, ok",
    "EBUSY EBUSY EBUSY EBUSY EBUSY, 1:8 1:8 1:8 1:8 1:8, ETIMEDOUT",
    "EBUSY EAGAIN EAGAIN ok, 1:8 1:8 2:16 3:16, ok",
    "EACCES ok, 1:8 2:8, ok",
    "EACCES EACCES EACCES, 1:8 2:8 3:8, EACCES",
    "EAGAIN EACCES ENXIO EAGAIN, 1:8 2:8 3:8 4:8, EACCES",
    "EACCES EAGAIN EACCES EACCES, 1:8 2:8 3:8 4:8, ETIMEDOUT",
    "ENXIO ENXIO ENXIO ENXIO, 1:8 2:8 3:8 4:8, ENXIO"
  })
  void aRoundStaysWithARunningRequestAndPassesOverWhatOneHostCannotDo(
      String replies, String attempts, String outcome) throws InterruptedException {
    List<String> made = new ArrayList<>();
    OriginSearch.Call call =
        (host, attempt) -> {
          String reply = replies.split(" ", -1)[made.size()];
          made.add(host.name() + ":" + attempt.silence().toSeconds());
          clock.pass(Duration.ofSeconds(7));
          return reply.equals("ok")
              ? Reply.getDefaultInstance()
              : ErrorReplies.of(Errno.valueOf(reply), "");
        };
    OriginSearch search = new OriginSearch(clock, ADDED_AT_HOST_2, call, Duration.ofSeconds(35));

    boolean answered = search.round(HOSTS, host -> {}) != null;

    assertThat(String.join(" ", made)).isEqualTo(attempts);
    assertThat(answered ? "ok" : search.failure(false).errno().name()).isEqualTo(outcome);
  }
}
