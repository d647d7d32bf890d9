package io.regionfs.metadata.server.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.Node;
import io.regionfs.base.threads.SystemEnvironment;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ReadBarriersTest {
  @Test
  void barriersThatTheEngineNeverAnswersFailOneAfterTheOther() {
    ReadBarriers barriers = new ReadBarriers(SystemEnvironment.ofProcess(), Duration.ofMillis(20));
    barriers.attach(
        (Node)
            Proxy.newProxyInstance(
                Node.class.getClassLoader(),
                new Class<?>[] {Node.class},
                (node, method, arguments) -> null));

    for (CompletableFuture<Void> barrier : List.of(barriers.pass(), barriers.pass())) {
      assertThat(barrier)
          .failsWithin(Duration.ofMinutes(1))
          .withThrowableThat()
          .withMessageContaining("ETIMEDOUT");
    }
  }
}
