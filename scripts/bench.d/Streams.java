import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import java.util.zip.CheckedOutputStream;

/**
 * The Java program of {@code scripts/bench untuned}. It reads each file of a directory as a stream,
 * and prints their checksum, then its seconds. Joining the cluster does not count.
 *
 * <p>Arguments: the URI of a cluster or of a local directory, and the directory below it.
 */
@SuppressWarnings("DefaultPackage") // a script, outside the build
final class Streams {
  private Streams() {}

  public static void main(String[] arguments) throws IOException {
    URI place = URI.create(arguments[0]);
    if (place.getScheme().equals("file")) {
      read(Path.of(place).resolve(arguments[1]));
      return;
    }
    try (FileSystem cluster = FileSystems.newFileSystem(place, Map.of())) {
      read(cluster.getPath("/", arguments[1]));
    }
  }

  private static void read(Path directory) throws IOException {
    CRC32 checksum = new CRC32();
    long began = System.nanoTime();
    try (Stream<Path> files = Files.list(directory);
        OutputStream sum = new CheckedOutputStream(OutputStream.nullOutputStream(), checksum)) {
      for (Path file : files.sorted().toList()) {
        try (InputStream in = Files.newInputStream(file)) {
          in.transferTo(sum);
        }
      }
    }
    double seconds = (System.nanoTime() - began) / 1e9;
    System.out.println(checksum.getValue());
    System.out.println(seconds);
  }
}
