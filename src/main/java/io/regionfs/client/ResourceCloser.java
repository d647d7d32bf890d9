package io.regionfs.client;

import java.util.ArrayDeque;
import java.util.Deque;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Closes resources in the reverse order of their opening. If closing one fails, this is logged, and
 * the others are closed all the same. Used by one thread at a time.
 */
public final class ResourceCloser implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ResourceCloser.class);

  private final Deque<Lifetime> open = new ArrayDeque<>();

  private record Lifetime(String what, AutoCloseable resource) {}

  /** Adds a resource, which {@link #close} will close, and returns it. */
  public <T extends AutoCloseable> T add(String what, T resource) {
    open.push(new Lifetime(what, resource));
    return resource;
  }

  @Override
  @SuppressWarnings("InterruptedExceptionSwallowed") // logged as any other: closing goes on
  public void close() {
    while (!open.isEmpty()) {
      Lifetime last = open.pop();
      try {
        LOG.debug("closing {}", last.what());
        last.resource().close();
      } catch (Exception e) {
        LOG.error("Could not close {}", last.what(), e);
      }
    }
  }
}
