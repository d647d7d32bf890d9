package io.regionfs.chaos;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** A program that works on one host, and its ledger. */
final class Program {
  private final Job job;
  private final int host;
  private final Worker worker;
  private final Thread reader;

  /** Guarded by this, as what follows. */
  private final List<Call> calls = new ArrayList<>();

  /** What it said before a call that has not returned; else empty. */
  private List<String> begun = List.of();

  /** When the last call began that was answered without an error. */
  private long answered;

  /**
   * @param ledger a new file that gets all that the program says
   */
  Program(Job job, int host, Worker worker, Path ledger) {
    this.job = job;
    this.host = host;
    this.worker = worker;
    reader = new Thread(() -> read(ledger), "ledger of " + this);
    reader.setDaemon(true);
    reader.start();
  }

  private void read(Path ledger) {
    try (BufferedReader lines =
            new BufferedReader(new InputStreamReader(worker.ledger(), StandardCharsets.UTF_8));
        Writer copy = Files.newBufferedWriter(ledger)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        copy.write(line + "\n");
        hear(line.split(" "));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private synchronized void hear(String[] words) {
    if (words[0].equals("begin")) {
      begun = List.of(words);
      return;
    }
    Call.Outcome outcome = Call.Outcome.valueOf(words[2].toUpperCase(Locale.ROOT));
    Call call =
        call(begun, Long.parseLong(words[1]), outcome, List.of(words).subList(3, words.length));
    calls.add(call);
    begun = List.of();
    // A name that somebody else has is an answer, and so is a quota that is used up.
    boolean full = job.work() == Work.FILL && call.answer().contains("EDQUOT");
    boolean ofCluster = !call.is("verify"); // that reads a target
    if ((call.isDone() && ofCluster) || call.answer().contains("EEXIST") || full) {
      answered = call.start();
    }
  }

  private Call call(List<String> words, long end, Call.Outcome outcome, List<String> answer) {
    return new Call(
        host, Long.parseLong(words.get(1)), end, words.subList(2, words.size()), outcome, answer);
  }

  Job job() {
    return job;
  }

  /** Whether a call that began after that time was answered. */
  synchronized boolean hasAnswerSince(long time) {
    return answered > time;
  }

  /** All calls; the last may have no answer yet. */
  synchronized List<Call> calls() {
    List<Call> all = new ArrayList<>(calls);
    if (!begun.isEmpty()) {
      all.add(call(begun, Long.MAX_VALUE, Call.Outcome.UNKNOWN, List.of()));
    }
    return all;
  }

  /** What it is doing or did last, for people. */
  synchronized String doing() {
    if (!begun.isEmpty()) {
      Call now = call(begun, Long.MAX_VALUE, Call.Outcome.UNKNOWN, List.of());
      Duration since = Duration.ofNanos(System.nanoTime() - now.start());
      return "waits for '%s' since %.1f s"
          .formatted(String.join(" ", now.request()), since.toMillis() / 1000.0);
    }
    if (!reader.isAlive()) {
      return "has ended";
    }
    return calls.isEmpty() ? "has done nothing" : "got " + calls.getLast();
  }

  void askForLargeAppend() {
    worker.askForLargeAppend();
  }

  void askToEnd() {
    worker.askToEnd();
  }

  /** Whether it has ended, and its whole ledger is read. */
  boolean hasEnded(Duration wait) throws InterruptedException {
    reader.join(Math.max(1, wait.toMillis()));
    return !reader.isAlive();
  }

  /** To be asked while it should be at work. */
  boolean hasCrashed() {
    return !reader.isAlive();
  }

  void kill() {
    worker.kill();
  }

  @Override
  public String toString() {
    return job + " on host " + host;
  }
}
