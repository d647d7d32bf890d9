package io.regionfs.base.threads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EventLoopTest {
  private final Environment environment = SystemEnvironment.ofProcess();
  private final EventLoop loop = new EventLoop(environment);
  private final List<String> seen = new CopyOnWriteArrayList<>();

  @Test
  void anIdleLoopRunsAnEventInTheThreadThatBringsIt() {
    loop.execute(() -> seen.add(Thread.currentThread().getName()));
    assertThat(seen).containsExactly(Thread.currentThread().getName());
  }

  @Test
  void anEventEndsBeforeItsOutputsAndTheEventsThatItAdds() {
    loop.execute(() -> {
      loop.execute(() -> seen.add("next"));
      loop.afterEvent(() -> seen.add("output"));
      loop.run(() -> seen.add("part"));
      seen.add("end");
    });
    assertThat(seen).containsExactly("part", "end", "output", "next");
  }

  @Test
  void aBusyLoopTakesEventsWithoutWaitingAndACallFollowsThem() throws Exception {
    CompletableFuture<Void> begun = new CompletableFuture<>();
    CompletableFuture<Void> mayEnd = new CompletableFuture<>();
    environment.execute(() ->
        loop.execute(() -> {
          begun.complete(null);
          mayEnd.join();
        }));
    begun.get();
    loop.execute(() -> seen.add("event"));
    CompletableFuture<Void> call =
        CompletableFuture.runAsync(() -> loop.run(() -> seen.add("call")), environment::execute);
    assertThat(seen).isEmpty();
    mayEnd.complete(null);
    call.get();
    assertThat(seen).containsExactly("event", "call");
  }

  @Test
  void anotherThreadCanRunAnEventDuringAnOutput() {
    Runnable other = () -> loop.run(() -> seen.add("other"));
    loop.execute(() ->
        loop.afterEvent(() -> CompletableFuture.runAsync(other, environment::execute).join()));
    assertThat(seen).containsExactly("other");
  }

  @Test
  void aFailureReachesOnlyACallerThatWaits() {
    Runnable failing =
        () -> {
          loop.execute(() -> seen.add("next"));
          throw new IllegalStateException("as the test wants");
        };
    loop.execute(failing);
    assertThatIllegalStateException().isThrownBy(() -> loop.run(failing));
    assertThat(seen).containsExactly("next", "next");
  }

  @Test
  void aThreadIsNotKeptByEventsThatNeverEnd() throws Exception {
    CompletableFuture<Void> returned = new CompletableFuture<>();
    CompletableFuture<Thread> last = new CompletableFuture<>();
    loop.execute(
        new Runnable() {
          @Override
          public void run() {
            if (returned.isDone()) {
              last.complete(Thread.currentThread());
            } else {
              loop.execute(this);
            }
          }
        });
    returned.complete(null);
    assertThat(last.get()).isNotSameAs(Thread.currentThread());
  }

  @Test
  void eventsOfManyThreadsRunOnceEachAndInTheirOrder() throws Exception {
    int threads = 4;
    int each = 20_000;
    List<List<Integer>> done = new ArrayList<>();
    int[] all = {0};
    CountDownLatch left = new CountDownLatch(threads * each);
    for (int thread = 0; thread < threads; thread++) {
      List<Integer> own = new ArrayList<>();
      done.add(own);
      Consumer<Runnable> bring = thread % 2 == 0 ? loop::execute : loop::run;
      Consumer<Integer> event =
          i -> {
            own.add(i);
            all[0]++;
            left.countDown();
          };
      environment.execute(
          () -> IntStream.range(0, each).forEach(i -> bring.accept(() -> event.accept(i))));
    }
    left.await();
    assertThat(all[0]).isEqualTo(threads * each);
    assertThat(done).containsOnly(IntStream.range(0, each).boxed().toList());
  }
}
