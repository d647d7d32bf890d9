package io.regionfs.daemon.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class MountChannelTest {
  private final AtomicInteger commands = new AtomicInteger();
  private final MountChannel echo =
      new MountChannel((line, sender) -> {
        commands.incrementAndGet();
        return CompletableFuture.completedFuture(line);
      });

  private byte[] answer(String name) {
    return echo.answer(name, InodeId.ROOT, 1);
  }

  @Test
  void aReplyIsReadOnlyWhereItsRequestHasEntered() {
    assertThat(answer("a:0:eA==")).isEmpty();
    assertThatThrownBy(() -> echo.answer("a:0", new InodeId(7), 1)).isInstanceOf(FsException.class);
    assertThat(answer("a:0")).asString().isEqualTo("x\n");
  }

  @Test
  void aRequestCannotFillTheHeap() {
    assertThatThrownBy(() -> MountChannel.ask(this::answer, "x".repeat(5 << 20), () -> true))
        .hasMessageContaining("too long");
    assertThat(commands).hasValue(0);
  }

  @Test
  void aLongCommandRunsOnceThoughItsStepsAreRepeated() throws Exception {
    String request = "größe".repeat(20_000);
    MountChannel.Attributes twice =
        name -> {
          assertThat(MountChannel.prefix(true) + name).hasSizeLessThan(256);
          byte[] value = answer(name);
          return value.length > 0 || commands.get() == 0 ? answer(name) : value;
        };
    assertThat(MountChannel.ask(twice, request, () -> true)).isEqualTo(request);
    assertThat(commands).hasValue(1);
  }

  @Test
  void finishedCommandsTakeNoRoom() throws Exception {
    for (int i = 0; i < 1000; i++) {
      assertThat(MountChannel.ask(this::answer, "x" + i, () -> true)).isEqualTo("x" + i);
    }
  }

  @Test
  void theRestOfAPredecessorsCommandAndNonsenseAreRefused() {
    for (String name : List.of("a:144:eA==", "a:0", "", "a:-1", "b:0:=", "a:99999999999")) {
      assertThatThrownBy(() -> answer(name)).as(name).isInstanceOf(FsException.class);
    }
    assertThat(commands).hasValue(0);
  }
}
