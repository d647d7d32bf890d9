package io.regionfs.chaos;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A Java program that joins the cluster by the library. It runs in the network of a host, so it is
 * cut off and slowed down with that host.
 */
final class LibraryHost {
  private static final Duration START = Duration.ofMinutes(1);

  private final Commands commands;
  private final Path socket;
  private final Process process;

  /**
   * @param service the addresses of the metadata service
   */
  LibraryHost(Commands commands, int host, String service) throws IOException {
    this.commands = commands;
    socket = commands.file("library-" + host + ".socket");
    process =
        new ProcessBuilder(
                commands.script("cluster").toString(),
                "exec",
                Integer.toString(host),
                "--",
                "sh",
                "-c",
                "exec \"$0\" $REGIONFS_JAVA_OPTS \"$@\"",
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                LibraryWorker.class.getName(),
                "regionfs://" + service,
                socket.toString())
            .redirectErrorStream(true)
            .redirectOutput(commands.file("library-" + host + ".log").toFile())
            .start();
  }

  /**
   * Starts a thread there.
   *
   * @param order the words that {@link LibraryWorker} expects
   */
  @SuppressWarnings("MustBeClosedChecker") // closed with the ledger
  Worker start(String order) throws IOException, InterruptedException, TimeoutException {
    SocketChannel channel = connect();
    channel.write(StandardCharsets.UTF_8.encode(order + "\n"));
    return new Worker() {
      @Override
      public InputStream ledger() {
        return Channels.newInputStream(channel);
      }

      @Override
      public void askToEnd() {
        try {
          channel.shutdownOutput();
        } catch (IOException e) {
          kill(); // it has ended
        }
      }

      @Override
      public void kill() {
        try {
          channel.close();
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }
    };
  }

  private SocketChannel connect() throws IOException, InterruptedException, TimeoutException {
    long end = System.nanoTime() + commands.patience(START).toNanos();
    while (!Files.exists(socket)) {
      if (process.waitFor(50, TimeUnit.MILLISECONDS)) {
        throw new IOException("a program could not join by the library: see its log (--keep)");
      }
      if (System.nanoTime() - end > 0) {
        throw new TimeoutException("a program has not joined by the library in time");
      }
    }
    return SocketChannel.open(UnixDomainSocketAddress.of(socket));
  }

  /**
   * Lets it leave the cluster.
   *
   * @return false if it had to be killed
   */
  boolean end() throws IOException, InterruptedException {
    process.getOutputStream().close();
    boolean ended = process.waitFor(commands.patience(START).toMillis(), TimeUnit.MILLISECONDS);
    process.destroyForcibly();
    Files.deleteIfExists(socket);
    return ended;
  }
}
