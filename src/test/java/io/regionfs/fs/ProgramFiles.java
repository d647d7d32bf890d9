package io.regionfs.fs;

import io.regionfs.testing.cluster.Shell;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A process with open files and mappings of one file, told what to do with them: program.py. */
final class ProgramFiles implements AutoCloseable {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/program.py");
  private static final int O_RDWR = 2;
  private static final int O_APPEND = 02000;

  private final Path file;
  private final int mappedBytes;
  private final Process process;
  private final Writer in;
  private final BufferedReader out;

  /** Descriptors that write where they are told, and those that append. */
  final List<String> writers = new ArrayList<>();

  final List<String> appenders = new ArrayList<>();

  /** Addresses. */
  final List<String> mappings = new ArrayList<>();

  /**
   * @param mappedBytes from the file's beginning
   */
  ProgramFiles(Path file, int mappedBytes) throws IOException {
    this.file = file;
    this.mappedBytes = mappedBytes;
    process = new Shell(Map.of()).startWithInput("python3", PROGRAM);
    in = process.outputWriter();
    out = process.inputReader();
  }

  private String tell(Object... words) throws IOException {
    StringBuilder line = new StringBuilder();
    for (Object word : words) {
      line.append(word).append(' ');
    }
    in.write(line.append('\n').toString());
    in.flush();
    String answer = out.readLine();
    if (answer == null || answer.startsWith(words[0] + ":")) {
      throw new IOException(line + "failed: " + answer);
    }
    return answer;
  }

  void open() throws IOException {
    writers.add(tell("open", file, O_RDWR));
  }

  void openToAppend() throws IOException {
    appenders.add(tell("open", file, O_RDWR | O_APPEND));
  }

  void close(List<String> descriptors, int index) throws IOException {
    tell("close", descriptors.remove(index));
  }

  void map(int writer) throws IOException {
    mappings.add(tell("map", writers.get(writer), mappedBytes));
  }

  void unmap(int mapping) throws IOException {
    tell("unmap", mappings.remove(mapping), mappedBytes);
  }

  void store(int mapping, int at, byte value) throws IOException {
    tell("store", mappings.get(mapping), at, value & 0xff);
  }

  void write(int writer, int at, byte value) throws IOException {
    tell("write", writers.get(writer), at, value & 0xff);
  }

  void append(int appender, byte value, int count) throws IOException {
    tell("append", appenders.get(appender), value & 0xff, count);
  }

  /** Another process goes on with what is open and mapped, and this one ends. */
  void fork() throws IOException {
    tell("fork");
  }

  /** Ends it with all that it has open and mapped. */
  @Override
  public void close() throws IOException {
    in.close();
    while (out.readLine() != null) {}
    out.close();
  }
}
