package io.regionfs.metadata.client;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out what has become of opens and changes whose callers have stopped waiting. Until then,
 * the service may still carry one out, even after the command that was to undo it, and without a
 * recall of what it changes. Safe for use by many threads.
 */
final class AbandonedCommands implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AbandonedCommands.class);
  private static final int MOST_AT_ONCE = 16;
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private final Workers workers;
  private final Set<Inquiry> undecided = ConcurrentHashMap.newKeySet();
  private volatile Consumer<Reply> unclaimed = reply -> {};

  private record Inquiry(
      Operation command, Supplier<@Nullable Reply> outcome, CompletableFuture<Void> decided) {}

  AbandonedCommands(Environment environment) {
    workers = new Workers(environment, "abandoned-commands", MOST_AT_ONCE);
  }

  /** The listener gets the reply to each such command that opens a file. */
  void onUnclaimedOpen(Consumer<Reply> listener) {
    unclaimed = listener;
  }

  /**
   * Completes when the service may forget the command's reply; for other commands at once.
   *
   * @param outcome as {@link LeaderCalls#outcomeOf}
   */
  CompletableFuture<Void> add(Request.Builder request, Supplier<@Nullable Reply> outcome) {
    Operation command = request.getOperation();
    if (!opens(command) && request.getForgottenCount() == 0) {
      return CompletableFuture.completedFuture(null);
    }
    Inquiry one = new Inquiry(command, outcome, new CompletableFuture<>());
    undecided.add(one);
    workers.executeUnlessClosed(() -> inquire(one));
    return one.decided;
  }

  private void inquire(Inquiry one) {
    Reply reply;
    try {
      reply = one.outcome.get();
    } catch (FsException e) {
      LOG.debug("Asking again for the outcome of a command: {}", e.getMessage());
      workers.schedule(PAUSE, () -> inquire(one));
      return;
    }
    undecided.remove(one);
    one.decided.complete(null);
    if (reply != null && opens(one.command)) {
      unclaimed.accept(reply);
    }
  }

  /** Completes when none of the present commands can close the file any more. */
  CompletableFuture<Void> closesDecided(InodeId file) {
    return CompletableFuture.allOf(
        undecided.stream()
            .filter(one -> closes(one.command, file.value()))
            .map(Inquiry::decided)
            .toArray(CompletableFuture<?>[]::new));
  }

  private static boolean closes(Operation command, long file) {
    return Stream.of(
            List.of(command.getClose()),
            command.getCloseFiles().getClosesList(),
            command.getCloses().getClosesList())
        .flatMap(List::stream)
        .anyMatch(close -> close.getInode() == file);
  }

  boolean isEmpty() {
    return undecided.isEmpty();
  }

  /** Completes when none of the present commands can be carried out any more. */
  CompletableFuture<Void> allDecided() {
    return CompletableFuture.allOf(
        undecided.stream().map(Inquiry::decided).toArray(CompletableFuture<?>[]::new));
  }

  private static boolean opens(Operation command) {
    return command.hasOpen() || command.getCreate().getOpenBy() != 0;
  }

  @Override
  public void close() {
    workers.close();
  }
}
