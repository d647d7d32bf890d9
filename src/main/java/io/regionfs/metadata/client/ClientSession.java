package io.regionfs.metadata.client;

import io.regionfs.base.threads.Environment;
import java.util.concurrent.CompletableFuture;

/**
 * The identity of a client at the service: a random id and the numbers of its commands. When the
 * service has ended a session, its id is never used again. So no command can be carried out twice.
 */
final class ClientSession {
  /** Completes when the service has opened the session (true), or when that has failed. */
  final CompletableFuture<Boolean> opened = new CompletableFuture<>();

  private final long id;
  private final CommandNumbers sequences;

  ClientSession(Environment environment) {
    long random = environment.random().nextLong();
    this.id = random == 0 ? 1 : random; // 0 is the service itself
    this.sequences = new CommandNumbers(environment);
  }

  boolean isOpen() {
    return opened.getNow(false);
  }

  long id() {
    return id;
  }

  CommandNumbers sequences() {
    return sequences;
  }
}
