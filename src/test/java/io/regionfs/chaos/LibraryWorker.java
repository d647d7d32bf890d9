package io.regionfs.chaos;

import io.regionfs.base.threads.DaemonThreads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.StandardProtocolFamily;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * The process of a {@link LibraryHost}; it ends with its standard input. Each connection to its
 * socket is one program. It sends the line {@code PLACE WORK ROUND WRITER WRITERS SEED PAUSE}, gets
 * the ledger, and shuts down its output to end the program.
 */
public final class LibraryWorker {
  private LibraryWorker() {}

  /** Takes the URI of the cluster and the path of the socket. */
  public static void main(String[] arguments) throws IOException {
    try (FileSystem files = FileSystems.newFileSystem(URI.create(arguments[0]), Map.of());
        ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      Path unready = Path.of(arguments[1] + ".new");
      server.bind(UnixDomainSocketAddress.of(unready));
      Files.move(unready, Path.of(arguments[1]));
      DaemonThreads.start(() -> accept(server, files), "accept");
      System.in.readAllBytes();
    }
  }

  private static void accept(ServerSocketChannel server, FileSystem files) {
    try {
      while (true) {
        SocketChannel channel = server.accept();
        DaemonThreads.start(() -> work(channel, files), "program");
      }
    } catch (IOException e) {
      if (server.isOpen()) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static void work(SocketChannel channel, FileSystem files) {
    try (channel) {
      BufferedReader input =
          new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8));
      String line = input.readLine();
      String[] order = line.split(" ", -1);
      CountDownLatch end = new CountDownLatch(1);
      DaemonThreads.start(() -> awaitEnd(channel, end), "end of program");
      Job job = new Job(Place.valueOf(order[0]), Work.valueOf(order[1]));
      Random random = new Random(line.hashCode());
      double pauseMicros = Double.parseDouble(order[6]) * 1e6;
      try (LibraryCalls calls =
          new LibraryCalls(
              job,
              job.in(files.getPath("/", order[2])),
              Integer.parseInt(order[3]),
              Integer.parseInt(order[4]),
              channel)) {
        do {
          calls.next(random);
        } while (!end.await(
            (long) (random.nextDouble(0.1, 1) * pauseMicros), TimeUnit.MICROSECONDS));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static void awaitEnd(SocketChannel channel, CountDownLatch end) {
    try {
      channel.read(ByteBuffer.allocate(1));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      end.countDown();
    }
  }
}
