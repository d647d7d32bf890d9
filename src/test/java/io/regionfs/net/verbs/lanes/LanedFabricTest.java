package io.regionfs.net.verbs.lanes;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.util.List;
import org.junit.jupiter.api.Test;

class LanedFabricTest {
  @Test
  void noDefaultOfAnInterfaceHidesWhatTheDevicesDo() {
    for (Class<?> type :
        List.of(
            LanedFabric.class, LanedListener.class, LanedConnection.class, MirroredMemory.class)) {
      assertThat(type.getMethods()).noneMatch(Method::isDefault);
    }
  }
}
