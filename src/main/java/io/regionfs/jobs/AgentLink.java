package io.regionfs.jobs;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Json;
import io.regionfs.jobs.agent.AgentCall;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The connection to one host's agent. It has a thread that reads and one that writes, so no method
 * blocks on a host that hangs. {@link Agents} has the deadlines.
 */
final class AgentLink {
  private static final int ERROR_BYTES = 16 << 10;
  private static final int ERROR_LINES = 3;

  /** Lines of ssh and Java that never give a reason. */
  private static final Pattern NOISE =
      Pattern.compile(
          "|Warning: Permanently added.*|(NOTE: )?Picked up \\w+: .*|at \\S+\\(.*\\)|\\.\\.\\. \\d+ more|#|ERROR: ld\\.so: .*");

  private interface Output {
    void to(OutputStream out) throws IOException;
  }

  /** The cause of each failure that the agent has reported itself. */
  static final class Answered extends Exception {}

  private final Process process;
  private final AgentScript script;
  private final IntFunction<String> cure;

  /** A deleted file. Unlike a pipe, it takes the messages of an srun that outlives this process. */
  private final RandomAccessFile errors;

  private final ExecutorService writer =
      Executors.newSingleThreadExecutor(DaemonThreads.named("agent-writer"));
  private final Map<Long, CompletableFuture<Object>> calls = new ConcurrentHashMap<>();
  private final AtomicLong lastId = new AtomicLong();
  private final AtomicLong sentBytes = new AtomicLong();
  private final CompletableFuture<Object> ready = new CompletableFuture<>();

  /** Completes with the agent's goodbye, or fails with the reason why the connection has ended. */
  private final CompletableFuture<String> end = new CompletableFuture<>();

  private final AtomicLong messages = new AtomicLong();
  private final Heartbeats heartbeats = new Heartbeats();
  private volatile long progress;

  /** What was on stderr before the agent's first message cannot be why the connection ends. */
  private volatile long startErrorBytes;

  /**
   * @param cure for an exit code of the shell's process
   */
  AgentLink(ProcessBuilder shell, AgentScript script, String text, IntFunction<String> cure)
      throws IOException {
    this.script = script;
    this.cure = cure;
    Path file = Files.createTempFile("regionfs-up", ".err");
    try {
      errors = new RandomAccessFile(file.toFile(), "r");
      process = shell.redirectError(file.toFile()).start();
    } finally {
      Files.delete(file);
    }
    calls.put(0L, ready);
    write(out -> out.write(text.getBytes(StandardCharsets.UTF_8)));
    DaemonThreads.start(this::read, "agent-reader");
  }

  /** Fails with a {@link CommandException}. */
  <Q, R> CompletableFuture<R> call(AgentCall<Q, R> call, Q request) {
    long id = lastId.incrementAndGet();
    CompletableFuture<Object> reply = new CompletableFuture<>();
    calls.put(id, reply);
    String line = Json.write(new AgentCall.Request(id, call.name(), request)) + "\n";
    CompletableFuture<R> answer =
        ready
            .thenCompose(_ -> {
              write(out -> out.write(line.getBytes(StandardCharsets.UTF_8)));
              return reply;
            })
            .thenApply(body -> Json.convert(body, call.reply()));
    if (end.isDone()) {
      failCalls();
    }
    return answer;
  }

  /** Gives the reason if the connection ends without the agent's goodbye. */
  void whenBroken(Consumer<String> action) {
    var _ =
        end.exceptionally(failure -> {
          action.accept(String.valueOf(failure.getMessage()));
          return "";
        });
  }

  boolean hasEnded() {
    return end.isDone();
  }

  /** How many the agent has sent. A living one sends a {@link AgentCall#HEARTBEAT}. */
  long messages() {
    return messages.get();
  }

  /** As {@link Heartbeats#tickAndCheckLoss}. An agent that is still starting sends none. */
  boolean tickAndCheckLoss() {
    return hasAnswered() && heartbeats.tickAndCheckLoss();
  }

  /** Bytes that the agent has listed or copied. */
  long progress() {
    return progress;
  }

  /** Bytes of the program that were sent. */
  long sentBytes() {
    return sentBytes.get();
  }

  private void write(Output output) {
    writer.execute(() -> {
      try {
        output.to(process.getOutputStream());
        process.getOutputStream().flush();
      } catch (IOException e) {
        closeInput(); // the reader reports the end
      }
    });
  }

  private void closeInput() {
    try {
      process.getOutputStream().close();
    } catch (IOException e) {
      return; // the process has ended
    }
  }

  private void read() {
    String reason;
    String printed = ""; // the JVM reports a failed start or a crash on stdout
    try (errors;
        BufferedReader lines =
            new BufferedReader(
                new InputStreamReader(
                    heartbeats.listenTo(process.getInputStream()), StandardCharsets.UTF_8))) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        int start = line.indexOf(AgentCall.PREFIX + "{");
        if (start >= 0) {
          if (messages.getAndIncrement() == 0) {
            startErrorBytes = errors.length();
          }
          String json = line.substring(start + AgentCall.PREFIX.length());
          hear(Json.convert(Json.parseObject(json), AgentCall.Message.class));
          printed = "";
        } else if (printed.length() < ERROR_BYTES) {
          printed += line + "\n";
        }
      }
      reason = whyEnded(printed);
    } catch (IOException | InterruptedException | IllegalArgumentException e) {
      reason = "the connection has failed: " + e.getMessage();
      write(OutputStream::close);
    }
    end.completeExceptionally(new CommandException(reason));
    failCalls();
  }

  private void failCalls() {
    Throwable reason =
        end.handle((said, failure) ->
                failure == null ? new CommandException("its agent has ended") : failure)
            .join();
    calls.values().forEach(call -> call.completeExceptionally(reason));
  }

  private void hear(AgentCall.Message message) {
    if (message.id() != null) {
      CompletableFuture<Object> call = Objects.requireNonNull(calls.remove(message.id()));
      if (message.error() == null) {
        call.complete(message.reply());
      } else {
        call.completeExceptionally(new CommandException(message.error(), new Answered()));
      }
    } else if (message.wantsFile() != null) {
      Path file = script.file(message.wantsFile());
      write(out -> send(file, out));
    } else if (message.progress() != null) {
      progress = message.progress();
    } else if (message.goodbye() != null) {
      end.complete(message.goodbye());
    }
  }

  private void send(Path file, OutputStream out) throws IOException {
    byte[] buffer = new byte[1 << 16];
    try (var in = Files.newInputStream(file)) {
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        out.write(buffer, 0, count);
        sentBytes.addAndGet(count);
      }
    }
  }

  /** The last lines of stdout and stderr, and a cure if the agent has never answered. */
  private String whyEnded(String printed) throws IOException, InterruptedException {
    boolean exited = process.waitFor(5, TimeUnit.SECONDS);
    String advice = exited && messages.get() == 0 ? cure.apply(process.exitValue()) : "";
    byte[] tail = new byte[(int) Math.min(ERROR_BYTES, errors.length() - startErrorBytes)];
    errors.seek(errors.length() - tail.length);
    errors.readFully(tail);
    String said =
        Stream.concat(lastLines(printed), lastLines(new String(tail, StandardCharsets.UTF_8)))
            .collect(Collectors.joining("; "));
    String ended =
        "the connection has ended"
            + (process.isAlive() ? "" : " with exit code " + process.exitValue());
    return (said.isEmpty() ? ended : said) + (advice.isEmpty() ? "" : ": " + advice);
  }

  private static Stream<String> lastLines(String text) {
    List<String> lines =
        text.lines()
            .map(line -> line.strip().replaceFirst("^regionfs: ", "").replaceFirst("\\.$", ""))
            .filter(NOISE.asMatchPredicate().negate())
            .toList();
    return lines.stream().skip(Math.max(0, lines.size() - ERROR_LINES));
  }

  /**
   * Ends the agent's stdin.
   *
   * @return completes with what the agent could not clean up, or an empty text
   */
  CompletableFuture<String> hangUp() {
    heartbeats.onHangUp();
    write(OutputStream::close);
    if (!ready.isDone() && sentBytes() == 0) {
      abort();
    }
    return hasAnswered() ? end : end.exceptionally(_ -> "");
  }

  private boolean hasAnswered() {
    return ready.isDone() && !ready.isCompletedExceptionally();
  }

  /** Gives up a host that does not answer. */
  void abort() {
    process.toHandle().destroy();
    end.completeExceptionally(new CommandException("it does not answer"));
  }
}
