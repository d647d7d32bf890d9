package io.regionfs.caching.origin;

import static java.util.Collections.min;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One call's search for a host that reaches an origin. It stays with a host while that host's
 * request is running, and tries the next one after any failure that may be only that host's. For
 * one thread.
 */
final class OriginSearch {
  static final Duration PAUSE = Duration.ofMillis(200);

  private static final Duration FIRST_WAIT = Duration.ofSeconds(8);
  private static final Duration TROUBLE = Duration.ofSeconds(10);
  private static final Duration LONGEST_WAIT = Duration.ofMinutes(5);

  /** A bucket may refuse hosts by their address. It has admitted the one that added the cache. */
  private static final int DENIALS_WITH_ADDER = 3;

  /** For so many rounds, a denial waits for that host's answer. */
  private static final int ROUNDS_FOR_ADDER = 3;

  private final Environment environment;
  private final CacheRecord cache;
  private final Call call;
  private final @Nullable Duration limit;
  private final long startNanos;
  private Duration deadline = FIRST_WAIT;
  private Duration silence = FIRST_WAIT;
  private int rounds;

  // Of the current round:
  private final List<String> reasons = new ArrayList<>();
  private final List<ClusterNode> denied = new ArrayList<>();
  private final List<ClusterNode> silent = new ArrayList<>();
  private String denial = "";

  /**
   * @param deadline for the host's reply
   * @param silence for so long the host is to bear a silent bucket
   * @param hasty as in {@link io.regionfs.proto.OriginRead}
   */
  record Attempt(Duration deadline, Duration silence, boolean hasty) {}

  /** A host that does not answer counts as one that has answered EAGAIN. */
  @FunctionalInterface
  interface Call {
    Reply to(ClusterNode host, Attempt attempt);
  }

  /**
   * @param limit of the whole search; null: none
   */
  OriginSearch(Environment environment, CacheRecord cache, Call call, @Nullable Duration limit) {
    this.environment = environment;
    this.cache = cache;
    this.call = call;
    this.limit = limit;
    this.startNanos = environment.nanos();
  }

  /**
   * Asks the hosts in turn. Returns null if none has succeeded; {@link #failure} then says why.
   *
   * @param failed gets the hosts that later calls should ask last
   */
  OriginClient.@Nullable Answer round(List<ClusterNode> hosts, Consumer<ClusterNode> failed)
      throws InterruptedException {
    List.of(reasons, denied, silent).forEach(List::clear);
    deadline = rounds++ == 0 ? deadline : doubled(deadline);
    for (ClusterNode host : hosts) {
      if (isOverdue() || (denied.size() >= DENIALS_WITH_ADDER && hasAdder(denied))) {
        break;
      }
      Reply reply = ask(host);
      if (reply.getErrno() == 0) {
        denied.forEach(failed);
        return new OriginClient.Answer(host, reply);
      }
      onRefusal(host, reply, failed);
    }
    return null;
  }

  private Reply ask(ClusterNode host) throws InterruptedException {
    long first = environment.nanos();
    while (true) {
      long asked = environment.nanos();
      Duration left = limit == null ? deadline : limit.minusNanos(asked - startNanos);
      Reply reply = call.to(host, new Attempt(min(List.of(deadline, left)), silence, rounds == 1));
      boolean running = reply.getErrno() == Errno.EBUSY.code();
      if (running && environment.nanos() - asked < PAUSE.toNanos()) {
        environment.sleep(PAUSE);
      }
      if (!running || isOverdue()) {
        silence = environment.nanos() - first >= silence.toNanos() ? doubled(silence) : silence;
        return reply;
      }
    }
  }

  private void onRefusal(ClusterNode host, Reply reply, Consumer<ClusterNode> failed) {
    Errno errno = Errno.of(reply.getErrno());
    reasons.add(host.name() + ": " + reply.getDetail());
    if (errno == Errno.EACCES && cache.hasBucket()) {
      denied.add(host);
      denial = reply.getDetail();
      return;
    }
    switch (errno) {
      case EBUSY -> silent.add(host);
      case ENXIO -> failed.accept(host);
      case EAGAIN, ETIMEDOUT, EIO -> {
        silent.add(host);
        failed.accept(host);
      }
      default -> throw new FsException(errno, reply.getDetail());
    }
  }

  /** Why the last round has failed. Only after ETIMEDOUT may another one succeed. */
  FsException failure(boolean closing) {
    if (!denied.isEmpty() && (!hasAdder(silent) || rounds >= ROUNDS_FOR_ADDER)) {
      return new FsException(Errno.EACCES, denial);
    }
    String origin = "the origin " + cache.getOrigin();
    String why = reasons.isEmpty() ? "" : " (" + String.join("; ", reasons) + ")";
    return closing || (silent.isEmpty() && !isOverdue())
        ? new FsException(Errno.ENXIO, "no host can read " + origin + why)
        : new FsException(Errno.ETIMEDOUT, origin + " does not answer" + why);
  }

  /** Empty until the search has lasted long. For any thread. */
  Optional<String> trouble() {
    return environment.nanos() - startNanos < TROUBLE.toNanos()
        ? Optional.empty()
        : Optional.of(
            cache.getOrigin()
                + " has kept a read waiting for more than "
                + TROUBLE.toSeconds()
                + " s");
  }

  boolean isOverdue() {
    return limit != null && environment.nanos() - startNanos >= limit.toNanos();
  }

  private boolean hasAdder(List<ClusterNode> hosts) {
    return hosts.stream().anyMatch(host -> host.id().value() == cache.getHost());
  }

  private static Duration doubled(Duration time) {
    return min(List.of(time.multipliedBy(2), LONGEST_WAIT));
  }
}
