package io.regionfs.memory.remote;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordWatch;
import io.regionfs.memory.homes.HomeClient;
import io.regionfs.memory.words.WordMessages;
import io.regionfs.memory.words.WordSubscriptions;
import io.regionfs.proto.AwaitWords;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Subscribe;
import io.regionfs.proto.WordEvent;
import io.regionfs.proto.WordUsed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * This host's waits for the words of one home, whose side is {@link WordSubscriptions}. One thread
 * polls while there are subscriptions. If a poll fails, the session ends and all its listeners hear
 * that, so nothing has to outlast a cut link or a restart. Safe for use by many threads.
 */
final class RemoteWords {
  /** So many calls may wait briefly at the home. The rest of the window is for other calls. */
  private static final int BRIEF_WAITS = 4;

  private static final Duration POLL_DEADLINE = WordSubscriptions.POLL.plusSeconds(5);

  /** Guarded by the monitor of the {@link RemoteWords}. */
  private static final class Session {
    final long id;
    final Map<Long, WordWatch.Listener> listeners = new LinkedHashMap<>();

    /** Subscriptions that the home may still have. The next call names them. */
    final List<Long> cancelled = new ArrayList<>();

    long lastNumber;

    /** The last number when a poll began without subscriptions; 0 if it had some. */
    long polledNumber;

    /** From the home; 0 until the polls begin. */
    long token;

    Session(long id) {
      this.id = id;
    }

    List<Long> takeCancelled() {
      List<Long> some =
          cancelled.subList(0, Math.min(WordSubscriptions.MOST_ENTRIES, cancelled.size()));
      List<Long> taken = List.copyOf(some);
      some.clear();
      return taken;
    }
  }

  private final Environment environment;
  private final HomeClient caller;
  private final NodeId home;
  private final AtomicInteger briefWaits = new AtomicInteger();

  @GuardedBy("this")
  private @Nullable Session current;

  RemoteWords(Environment environment, HomeClient caller, NodeId home) {
    this.environment = environment;
    this.caller = caller;
    this.home = home;
  }

  /** Sends a call, which keeps its wait if few others wait at the home. */
  <T extends @Nullable Object> T send(WordCall call, Function<HomeCall.Builder, T> way) {
    if (!call.waits()
        || briefWaits.getAndUpdate(n -> Math.min(BRIEF_WAITS, n + 1)) == BRIEF_WAITS) {
      return way.apply(WordMessages.message(call.withoutWait()));
    }
    try {
      return way.apply(WordMessages.message(call));
    } finally {
      briefWaits.decrementAndGet();
    }
  }

  /** As {@link io.regionfs.memory.Region#watchWord}. */
  WordWatch watch(
      WordCall load, WordWatch.Listener listener, Function<HomeCall.Builder, HomeReply> way) {
    HomeCall.Builder call = WordMessages.message(load);
    Subscribe.Builder ask = call.getUseWordBuilder().getSubscribeBuilder();
    Session session;
    long number;
    synchronized (this) {
      session = current != null ? current : new Session(environment.random().nextLong());
      current = session;
      number = ++session.lastNumber;
      session.listeners.put(number, listener);
      ask.setSession(session.id).setNumber(number).addAllCancelled(session.takeCancelled());
    }
    List<Long> cancelled = List.copyOf(ask.getCancelledList());
    try {
      WordUsed used = way.apply(call).getWord();
      if (used.getToken() == 0) {
        cancel(session, number); // an earlier attempt may have subscribed
      } else {
        onSubscribed(session, used.getToken());
      }
      return new WordWatch(used.getOld(), () -> cancel(session, number));
    } catch (RuntimeException e) {
      cancel(session, number);
      synchronized (this) {
        session.cancelled.addAll(cancelled);
      }
      throw e;
    }
  }

  private synchronized void cancel(Session session, long number) {
    if (session.listeners.remove(number) != null) {
      session.cancelled.add(number);
    }
    if (session.token == 0 && session.listeners.isEmpty() && session.equals(current)) {
      current = null;
    }
  }

  private void onSubscribed(Session session, long token) {
    long known;
    synchronized (this) {
      known = session.token;
      session.token = token;
    }
    if (known == 0) {
      environment.execute(() -> poll(session, token));
    } else if (known != token) { // the home has lost the earlier subscriptions
      end(session);
    }
  }

  private void poll(Session session, long token) {
    AwaitWords.Builder ask = AwaitWords.newBuilder().setSession(session.id).setToken(token);
    try {
      while (tryPrepare(session, ask)) {
        Reply reply =
            caller.tryPoll(home, HomeCall.newBuilder().setAwaitWords(ask).build(), POLL_DEADLINE);
        if (reply == null || !reply.getHome().hasWordEvents()) {
          return;
        }
        List<WordEvent> events = reply.getHome().getWordEvents().getEventsList();
        ask.setReceived(ask.getReceived() + events.size());
        events.forEach(event -> deliver(session, event));
      }
    } finally {
      end(session);
    }
  }

  /**
   * False if the session is over. One poll follows the last event, because programs that wait in a
   * loop subscribe again soon.
   */
  private synchronized boolean tryPrepare(Session session, AwaitWords.Builder ask) {
    boolean isIdle = session.listeners.isEmpty() && session.polledNumber == session.lastNumber;
    session.polledNumber = session.listeners.isEmpty() ? session.lastNumber : 0;
    ask.clearCancelled().addAllCancelled(session.takeCancelled());
    return session.equals(current) && !isIdle;
  }

  private void deliver(Session session, WordEvent event) {
    WordWatch.Listener listener;
    synchronized (this) {
      listener = session.listeners.remove(event.getNumber());
    }
    if (listener != null) {
      listener.onEnded(event.hasMet() ? OptionalLong.of(event.getMet()) : OptionalLong.empty());
    }
  }

  private void end(Session session) {
    List<WordWatch.Listener> listeners;
    synchronized (this) {
      if (session.equals(current)) {
        current = null;
      }
      listeners = List.copyOf(session.listeners.values());
      session.listeners.clear();
    }
    listeners.forEach(listener -> listener.onEnded(OptionalLong.empty()));
  }
}
