package io.regionfs.net.rpc.darpc;

import java.time.Duration;

/**
 * Sizes and time limits of connections.
 *
 * @param depth calls in flight per connection. Each side has twice as many buffers of {@link
 *     io.regionfs.net.rpc.RpcTransport#MAX_MESSAGE_BYTES}, so 16 calls cost about 1 MiB per
 *     connection.
 * @param connectTimeout for making a connection
 * @param silence how long a server may send nothing, not even answers to pings, before its client
 *     closes the connection; a server allows its clients twice the time
 * @param idle how long a client keeps a connection without calls; the next call connects again
 * @param maxConnections the most clients of a server; it refuses more
 * @param sharing the most clients of a server that share a completion queue; it bounds the size of
 *     the queue
 * @param pollers a server spreads its clients over so many queues, each with a thread, before two
 *     share one
 */
public record DarpcOptions(
    int depth,
    Duration connectTimeout,
    Duration silence,
    Duration idle,
    int maxConnections,
    int sharing,
    int pollers) {
  private static final int SHARING = 64;
  private static final int MOST_POLLERS = 8;
  private static final int PROCESSORS_PER_POLLER = 8;

  /** A thousand hosts have a few connections each to a metadata service. */
  private static final int MAX_CONNECTIONS = 4096;

  public DarpcOptions {
    if (depth < 2 || depth > 1024) {
      throw new IllegalArgumentException("depth must be in 2..1024: " + depth);
    }
    if (maxConnections < 1 || sharing < 1) {
      throw new IllegalArgumentException(
          "maxConnections and sharing must be positive: " + maxConnections + ", " + sharing);
    }
    if (connectTimeout.toMillis() < 1 || silence.toMillis() < 60 || idle.toMillis() < 1) {
      throw new IllegalArgumentException(
          "times too short: " + connectTimeout + ", " + silence + ", " + idle);
    }
  }

  public DarpcOptions(
      int depth, Duration connectTimeout, Duration silence, Duration idle, int maxConnections) {
    this(depth, connectTimeout, silence, idle, maxConnections, SHARING, 1);
  }

  /**
   * The most completions that one connection can have in the queue: sends, receives and two to
   * spare.
   */
  int completions() {
    return completions(depth);
  }

  private static int completions(int depth) {
    return 2 * depth + 2;
  }

  /**
   * These options, reduced for a device with smaller queues.
   *
   * @param workRequests the most work requests in one queue
   * @param completionEntries the most entries in one completion queue
   * @throws IllegalArgumentException if the queues are too small for any call
   */
  public DarpcOptions within(int workRequests, int completionEntries) {
    int narrow = Math.min(depth, Math.min(workRequests, completionEntries / 2 - 1));
    return new DarpcOptions(
        narrow,
        connectTimeout,
        silence,
        idle,
        maxConnections,
        Math.max(1, Math.min(sharing, completionEntries / completions(narrow))),
        pollers);
  }

  /** For a server that answers with the bytes of files, on a host with so many processors. */
  public DarpcOptions sizedFor(int processors) {
    int sized = Math.max(1, Math.min(MOST_POLLERS, processors / PROCESSORS_PER_POLLER));
    return new DarpcOptions(depth, connectTimeout, silence, idle, maxConnections, sharing, sized);
  }

  public static DarpcOptions defaults() {
    return new DarpcOptions(
        16, Duration.ofSeconds(5), Duration.ofSeconds(3), Duration.ofMinutes(5), MAX_CONNECTIONS);
  }
}
