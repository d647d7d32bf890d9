package io.regionfs.memory.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CallQueueTest {
  @ParameterizedTest
  @CsvSource({"1, 4", "32, 16"})
  void theThreadsFollowTheProcessors(int processors, int threads) {
    List<Runnable> started = new ArrayList<>();
    InvocationHandler host =
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "processors" -> processors;
              case "execute" -> started.add((Runnable) arguments[0]);
              default -> method.invoke(SystemEnvironment.ofProcess(), arguments);
            };
    Environment environment =
        (Environment)
            Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Environment.class}, host);
    CallQueue queue = new CallQueue(environment, "test");
    for (int i = 0; i < 100; i++) {
      assertThat(queue.offer(() -> {})).isTrue();
    }
    assertThat(started).hasSize(threads);
  }
}
