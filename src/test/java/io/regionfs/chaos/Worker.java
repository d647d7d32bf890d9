package io.regionfs.chaos;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;

/** What carries out the calls of a {@link Program}: a process, or a thread of a library host. */
interface Worker {
  /** Its ledger, as worker.py describes it. The stream ends when the worker has ended. */
  InputStream ledger();

  /** It ends after the call in progress. */
  void askToEnd();

  void kill();

  /** If it appends through a mount, its next record is large, and follows without a pause. */
  default void askForLargeAppend() {}

  /**
   * @param errors a new file for what the process complains of
   */
  static Worker process(List<String> command, Path errors) throws IOException {
    Process process = new ProcessBuilder(command).redirectError(errors.toFile()).start();
    return new Worker() {
      @Override
      public InputStream ledger() {
        return process.getInputStream();
      }

      @Override
      public void askToEnd() {
        try {
          process.getOutputStream().close();
        } catch (IOException e) {
          process.destroy(); // it has ended, or does now
        }
      }

      @Override
      public void askForLargeAppend() {
        try {
          process.getOutputStream().write(1);
          process.getOutputStream().flush();
        } catch (IOException e) {
          process.destroy(); // it has ended, which its silence shows
        }
      }

      @Override
      public void kill() {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.toHandle().destroyForcibly();
      }
    };
  }
}
