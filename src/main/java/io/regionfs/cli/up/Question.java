package io.regionfs.cli.up;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.DaemonThreads;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/** Asks the user at the terminal of stdin, also if stdout and stderr go elsewhere. */
final class Question {
  private Question() {}

  /**
   * @param context has been said on stderr. It is repeated if the user may not have seen it
   */
  static boolean isAffirmed(String context, String question) throws InterruptedException {
    String before = Processes.isErrorTerminal() ? "" : TerminalText.escape(context) + ". ";
    show(before + question + " [y/N] ");
    // Reading a terminal cannot be interrupted.
    BlockingQueue<String> answer = new ArrayBlockingQueue<>(1);
    DaemonThreads.start(() -> answer.add(readLine()), "question");
    return UserInput.strip(answer.take()).matches("(?i)y|yes");
  }

  private static void show(String prompt) {
    try (OutputStream terminal = new FileOutputStream("/dev/tty")) {
      terminal.write(prompt.getBytes(StandardCharsets.UTF_8));
    } catch (IOException e) {
      System.err.print(prompt); // the process has no controlling terminal
      System.err.flush();
    }
  }

  private static String readLine() {
    try {
      return Objects.requireNonNullElse(
          new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine(),
          "");
    } catch (IOException e) {
      return ""; // the terminal is gone, which is no consent
    }
  }
}
