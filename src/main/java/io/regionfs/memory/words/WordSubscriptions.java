package io.regionfs.memory.words;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordCondition;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.AwaitWords;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Subscribe;
import io.regionfs.proto.WordEvent;
import io.regionfs.proto.WordEvents;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The waits of other hosts at a home. A call may wait for its word {@linkplain WordWatches#BRIEF
 * briefly}. For longer waits a host <em>subscribes</em> to words in its <em>session</em>, and keeps
 * one <em>poll</em> open, which is answered with the subscriptions that have ended.
 *
 * <p>A session ends when its host stops polling. The host then gets ESTALE, or another token, and
 * reads its words again. Safe for use by many threads; nothing is sent under the monitor.
 */
public final class WordSubscriptions implements AutoCloseable {
  /** A poll is answered after this time at the latest, give or take a {@link #SWEEP}. */
  public static final Duration POLL = Duration.ofSeconds(10);

  /** Of the lists in one message. */
  public static final int MOST_ENTRIES = 512;

  private static final Duration BETWEEN_POLLS = Duration.ofSeconds(5);
  private static final Duration SWEEP = Duration.ofSeconds(1);

  private static final class Session {
    final long token;

    /** What cancels each subscription, by its number. */
    final Map<Long, Runnable> subscriptions = new LinkedHashMap<>();

    /** Those that the host has not acknowledged. */
    final List<WordEvent> events = new ArrayList<>();

    long acknowledged;
    @Nullable RpcResponder poll;

    /** When the poll is answered, or without one the session ends. */
    long dueAt;

    Session(long token) {
      this.token = token;
    }
  }

  private final Environment environment;
  private final WordWatches watches;
  private final DeferredTask sweeps;

  @GuardedBy("this")
  private final Map<Long, Session> sessions = new LinkedHashMap<>();

  /** The caller closes the watches. */
  public WordSubscriptions(Environment environment, WordWatches watches) {
    this.environment = environment;
    this.watches = watches;
    this.sweeps = new DeferredTask(environment, "word-sessions", this::sweep);
  }

  /**
   * Sends the answer to a call about a word, after the wait that the call asks for.
   *
   * @param reply of the operation itself
   * @param words finds the word. If it has gone since the operation, only its reader may fail
   */
  public void answer(
      HomeCall message,
      Reply reply,
      Function<WordCall, WordWatches.Word> words,
      RpcResponder responder) {
    if (!reply.getHome().hasWord()) {
      responder.reply(reply);
      return;
    }
    cancel(message.getUseWord().getSubscribe());
    WordCall call = WordMessages.call(message);
    long old = reply.getHome().getWord().getOld();
    WordCondition until = call.conditionAfter(old);
    if (until.isMetBy(call.resultOf(old).current())) {
      responder.reply(reply);
    } else if (message.getUseWord().hasSubscribe()) {
      Reply.Builder subscribed = reply.toBuilder();
      long token = subscribe(message.getUseWord().getSubscribe(), words.apply(call), until);
      subscribed.getHomeBuilder().getWordBuilder().setToken(token);
      responder.reply(subscribed.build());
    } else {
      watches.addBrief(words.apply(call), until, met -> responder.reply(with(reply, met)));
    }
  }

  private static Reply with(Reply reply, OptionalLong met) {
    Reply.Builder result = reply.toBuilder();
    met.ifPresent(result.getHomeBuilder().getWordBuilder()::setMet);
    return result.build();
  }

  private long subscribe(Subscribe ask, WordWatches.Word word, WordCondition until) {
    long number = ask.getNumber();
    Session session;
    synchronized (this) {
      session = sessions.computeIfAbsent(ask.getSession(), absent -> newSession());
      if (session.subscriptions.putIfAbsent(number, () -> {}) != null) {
        return session.token; // the call is a repeated one
      }
    }
    sweeps.runWithin(SWEEP);
    Runnable cancel = watches.add(word, until, met -> onEnded(session, number, met));
    if (!tryKeep(session, number, cancel)) {
      cancel.run();
    }
    return session.token;
  }

  private Session newSession() {
    Session session = new Session(environment.random().nextLong(1, Long.MAX_VALUE));
    session.dueAt = environment.nanos() + BETWEEN_POLLS.toNanos();
    return session;
  }

  private synchronized boolean tryKeep(Session session, long number, Runnable cancel) {
    return session.subscriptions.replace(number, cancel) != null;
  }

  private void cancel(Subscribe ask) {
    if (ask.getCancelledCount() > 0) {
      cancel(ask.getSession(), ask.getCancelledList());
    }
  }

  private synchronized void cancel(long id, List<Long> numbers) {
    Session session = sessions.get(id);
    for (long number : numbers) {
      Runnable cancel = session == null ? null : session.subscriptions.remove(number);
      if (cancel != null) {
        cancel.run();
      }
    }
  }

  private void onEnded(Session session, long number, OptionalLong met) {
    WordEvent.Builder event = WordEvent.newBuilder().setNumber(number);
    met.ifPresent(event::setMet);
    Runnable answer;
    synchronized (this) {
      session.subscriptions.remove(number);
      session.events.add(event.build());
      answer = takePoll(session);
    }
    answer.run();
  }

  /** Answers when a subscription of the session has ended. Does not wait. */
  public void poll(AwaitWords ask, RpcResponder responder) {
    cancel(ask.getSession(), ask.getCancelledList());
    List<Runnable> answers = new ArrayList<>(2);
    synchronized (this) {
      Session session = sessions.get(ask.getSession());
      long received = session == null ? -1 : ask.getReceived() - session.acknowledged;
      if (session == null
          || session.token != ask.getToken()
          || received < 0
          || received > session.events.size()) {
        answers.add(() -> responder.reply(ErrorReplies.of(Errno.ESTALE, "the session has ended")));
      } else {
        answers.add(takePoll(session));
        session.events.subList(0, (int) received).clear();
        session.acknowledged += received;
        session.poll = responder;
        session.dueAt = environment.nanos() + POLL.toNanos();
        answers.add(session.events.isEmpty() ? () -> {} : takePoll(session));
      }
    }
    answers.forEach(Runnable::run);
  }

  /** Returns what answers the session's poll, if it has one. */
  @GuardedBy("this")
  private Runnable takePoll(Session session) {
    RpcResponder poll = session.poll;
    if (poll == null) {
      return () -> {};
    }
    session.poll = null;
    session.dueAt = environment.nanos() + BETWEEN_POLLS.toNanos();
    WordEvents.Builder events =
        WordEvents.newBuilder()
            .addAllEvents(session.events.subList(0, Math.min(MOST_ENTRIES, session.events.size())));
    Reply reply = Reply.newBuilder().setHome(HomeReply.newBuilder().setWordEvents(events)).build();
    return () -> poll.reply(reply);
  }

  private void sweep() {
    List<Runnable> answers = new ArrayList<>();
    synchronized (this) {
      long now = environment.nanos();
      for (var all = sessions.values().iterator(); all.hasNext(); ) {
        Session session = all.next();
        if (now - session.dueAt >= 0 && session.poll != null) {
          answers.add(takePoll(session));
        } else if (now - session.dueAt >= 0) {
          session.subscriptions.values().forEach(Runnable::run);
          session.subscriptions.clear();
          all.remove();
        }
      }
      if (!sessions.isEmpty()) {
        sweeps.runWithin(SWEEP);
      }
    }
    answers.forEach(Runnable::run);
  }

  /** Ends all sessions, and answers their polls. */
  @Override
  public void close() {
    sweeps.close();
    List<Runnable> answers = new ArrayList<>();
    synchronized (this) {
      for (Session session : sessions.values()) {
        answers.add(takePoll(session));
      }
      sessions.clear();
    }
    answers.forEach(Runnable::run);
  }
}
