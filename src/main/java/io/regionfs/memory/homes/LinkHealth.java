package io.regionfs.memory.homes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.rpc.Pings;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows which links to one home carry transfers. It outlasts the connections. A link is tested with
 * full frames before its first further lane, after a failure, and in the background until it has
 * healed. A link that passes the test while its transfers keep timing out is left out for a time.
 *
 * <p>Thread-safe. No lock is held during a test.
 */
final class LinkHealth implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LinkHealth.class);
  private static final Duration DEADLINE = Duration.ofSeconds(1);
  private static final Backoff BETWEEN_TESTS = Backoff.ofMillis(1000, 8000);

  /** A link is left out at so many timeouts, each within {@link #FORGOTTEN_AFTER} of its use. */
  private static final int MOST_TIMEOUTS = 3;

  private static final Duration FORGOTTEN_AFTER = Duration.ofMinutes(1);
  private static final Backoff LEFT_OUT_FOR = Backoff.ofMillis(30_000, 240_000);

  private static final String KEEPS_FAILING =
      "keeps losing transfers: check its cables and error counters";

  private enum Finding {
    /** Not tested yet, or the home answers on no link. */
    UNKNOWN(null),
    WORKS(null),
    SILENT("does not answer: check its cables and the firewall"),
    DROPS_LARGE_FRAMES(
        "passes small packets but drops large ones: give the hosts and switches the same MTU");

    final @Nullable String fault;

    Finding(@Nullable String fault) {
      this.fault = fault;
    }
  }

  private static final class Link {
    Finding finding = Finding.UNKNOWN;

    /** Whether a test is running or planned. The link then gets no further lane. */
    boolean isSuspect;

    int failedTests;
    int timeouts;

    /** After a timeout, when the link may be used again, by {@link Environment#nanos}. */
    long usableAt;

    Environment.@Nullable Timer nextTest;
  }

  /** Where the home takes calls, by link. */
  final List<InetSocketAddress> addresses;

  private final Environment environment;
  private final RpcTransport transport;
  private final String home;

  @GuardedBy("this")
  private final List<Link> links;

  private volatile boolean closed;

  /**
   * @param home its name
   */
  LinkHealth(
      Environment environment,
      RpcTransport transport,
      String home,
      List<InetSocketAddress> addresses) {
    this.environment = environment;
    this.transport = transport;
    this.home = home;
    this.addresses = List.copyOf(addresses);
    this.links = Stream.generate(Link::new).limit(addresses.size()).toList();
  }

  /** False while the link is suspect or left out. */
  synchronized boolean isUsable(int link) {
    return !links.get(link).isSuspect && !isLeftOut(links.get(link));
  }

  private boolean isLeftOut(Link link) {
    return link.timeouts >= MOST_TIMEOUTS && environment.nanos() - link.usableAt < 0;
  }

  /** The link for a first lane: that of the calls, unless it is left out and another one works. */
  synchronized int firstLink(int ofCalls) {
    if (links.get(ofCalls).timeouts >= MOST_TIMEOUTS && !isUsable(ofCalls)) {
      for (int link = 0; link < links.size(); link++) {
        if (links.get(link).finding == Finding.WORKS && isUsable(link)) {
          return link;
        }
      }
    }
    return ofCalls;
  }

  /** Whether a further lane may use the link. Waits for a test if the link has passed none. */
  boolean confirm(int link) throws InterruptedException {
    synchronized (this) {
      Link state = links.get(link);
      if (state.isSuspect || state.finding == Finding.WORKS) {
        return isUsable(link);
      }
      state.isSuspect = true;
    }
    test(link);
    synchronized (this) {
      return links.get(link).finding == Finding.WORKS && isUsable(link);
    }
  }

  /** A transfer over the link has missed its deadline. */
  synchronized void onTimeout(int link) {
    Link state = links.get(link);
    long now = environment.nanos();
    boolean isRecent = now - state.usableAt < FORGOTTEN_AFTER.toNanos();
    state.timeouts = isRecent && links.size() > 1 ? state.timeouts + 1 : 1;
    state.usableAt = now + LEFT_OUT_FOR.pause(state.timeouts - MOST_TIMEOUTS + 1).toNanos();
    suspect(link);
  }

  /** Has the link tested in the background. */
  synchronized void suspect(int link) {
    if (!links.get(link).isSuspect && !closed) {
      links.get(link).isSuspect = true;
      testInBackground(link);
    }
  }

  private void testInBackground(int link) {
    environment.execute(() -> {
      try {
        test(link);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    });
  }

  private void test(int link) throws InterruptedException {
    Finding finding = Finding.UNKNOWN;
    try {
      finding = examine(link);
    } finally {
      onFinding(link, finding);
    }
  }

  /** The home must answer after the failure too, or it has only paused or gone. */
  private Finding examine(int link) throws InterruptedException {
    boolean passesSmall;
    try (RpcClient client = transport.clientOver(link, addresses.get(link))) {
      passesSmall = answers(client, Pings.SMALL);
      if (passesSmall && answers(client, Pings.FULL)) {
        return Finding.WORKS;
      }
    }
    if (passesSmall) {
      return answers(link) ? Finding.DROPS_LARGE_FRAMES : Finding.UNKNOWN;
    }
    for (int other = 0; other < addresses.size(); other++) {
      if (other != link && answers(other)) {
        return answers(link) ? Finding.UNKNOWN : Finding.SILENT;
      }
    }
    return Finding.UNKNOWN;
  }

  /** Uses a new connection, because a dropped frame blocks the one that has sent it. */
  private boolean answers(int link) throws InterruptedException {
    try (RpcClient client = transport.clientOver(link, addresses.get(link))) {
      return answers(client, Pings.SMALL);
    }
  }

  private boolean answers(RpcClient client, Request ping) throws InterruptedException {
    try {
      return !closed && client.call(ping, DEADLINE).getErrno() == 0;
    } catch (RpcException e) {
      LOG.debug("No answer to a ping from {}: {}", home, e.getMessage());
      return false;
    }
  }

  private synchronized void onFinding(int link, Finding finding) {
    Link state = links.get(link);
    if (finding.fault != null && finding != state.finding) {
      LOG.warn("{}", text(link, finding.fault));
    } else if (finding == Finding.WORKS && state.finding.fault != null) {
      LOG.info("{}", text(link, "works again"));
    } else if (finding == Finding.WORKS && isLeftOut(state)) {
      LOG.warn("{}", text(link, KEEPS_FAILING));
    }
    state.finding = finding;
    if (finding != Finding.WORKS) {
      state.timeouts = 0; // the finding explains them
    }
    state.isSuspect = finding.fault != null;
    state.failedTests = state.isSuspect ? state.failedTests + 1 : 0;
    if (state.isSuspect && !closed) {
      Duration pause = BETWEEN_TESTS.pause(state.failedTests);
      state.nextTest = environment.schedule(pause, () -> testInBackground(link));
    }
  }

  /** A line for each link that fails although the home answers. */
  synchronized List<String> faults() {
    List<String> faults = new ArrayList<>();
    for (int link = 0; link < links.size(); link++) {
      Link state = links.get(link);
      if (state.finding.fault != null) {
        faults.add(text(link, state.finding.fault));
      } else if (!state.isSuspect && isLeftOut(state)) {
        faults.add(text(link, KEEPS_FAILING));
      }
    }
    return faults;
  }

  private String text(int link, String fault) {
    String ip = addresses.get(link).getAddress().getHostAddress();
    return "the link to %s at %s %s".formatted(home, ip, fault);
  }

  @Override
  public synchronized void close() {
    closed = true;
    for (Link link : links) {
      if (link.nextTest != null) {
        link.nextTest.cancel();
      }
    }
  }
}
