package io.regionfs.metadata.server.log;

import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A log of commands that all replicas apply in the same order. Once the future of a proposal has
 * completed with a reply, the command is never undone. Safe for use by many threads; no method
 * waits.
 */
public interface ReplicatedLog extends AutoCloseable {
  /**
   * Appends the command and applies it. The future completes with the namespace's reply. Commands
   * that one thread proposes one after the other are applied in that order. The future fails
   *
   * <ul>
   *   <li>with {@link NotLeading} if the command was certainly not appended;
   *   <li>at once with {@link LogFullException} if the command was not appended because the log has
   *       no room for now;
   *   <li>with another exception if the outcome is unknown. The command may then be proposed again:
   *       its client id and sequence number make sure that it is executed once.
   * </ul>
   *
   * @param term the term in which the command was stamped; the proposal fails if that term is over
   */
  CompletableFuture<Reply> propose(Command command, long term);

  /**
   * Completes once this replica has applied every command that any replica answered before this
   * call. A read of its state is then linearizable. Fails if this replica does not lead.
   */
  CompletableFuture<Void> barrier();

  /**
   * Why the log has only its reserve left; empty if it has room. It takes every command until the
   * reserve is used up, so the caller has to choose.
   */
  default String shortage() {
    return "";
  }

  /** Who leads, as far as this replica knows. */
  Leadership leadership();

  /**
   * Reports every later change of the leadership to the listener, in order. The log calls the
   * listener in one of its own threads, so the listener must not wait. Called once, before the log
   * is used.
   */
  void listen(Consumer<Leadership> listener);

  @Override
  void close();

  /**
   * @param leads whether this replica leads and answers clients; it has then applied every command
   *     of earlier terms
   * @param term grows with every change of the leader
   * @param leader IP:PORT where the leader answers calls; empty if not known
   */
  record Leadership(boolean leads, long term, String leader) {}

  /** The command was not appended, because another replica leads or none does. */
  final class NotLeading extends RuntimeException {
    public NotLeading(String detail) {
      super(detail);
    }
  }
}
