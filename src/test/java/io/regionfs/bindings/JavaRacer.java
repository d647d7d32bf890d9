package io.regionfs.bindings;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.regionfs.Region;
import io.regionfs.RegionException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.util.Map;
import org.slf4j.LoggerFactory;

/** As "count" of racer.py, by the library's one-sided operations. */
public final class JavaRacer {
  /** In place of a ticket that a broken connection has lost. */
  static final String UNCERTAIN = "uncertain";

  private JavaRacer() {}

  /** Takes the URI of the cluster and the path of the file. */
  public static void main(String[] arguments) throws IOException, InterruptedException {
    // The library warns while a home restarts, and the test takes all of stderr for a failure.
    ((Logger) LoggerFactory.getLogger("io.regionfs")).setLevel(Level.ERROR);
    try (FileSystem files = FileSystems.newFileSystem(URI.create(arguments[0]), Map.of());
        Region region = Region.open(files.getPath(arguments[1]), READ, WRITE)) {
      while (region.getLong(SyncRace.STOP) == 0) {
        try {
          System.out.println(region.getAndAdd(SyncRace.COUNTER, 1));
        } catch (RegionException e) {
          if (e.reason() != RegionException.Reason.UNCERTAIN) {
            throw e;
          }
          System.out.println(UNCERTAIN);
        }
        Thread.sleep(1); // it would take most tickets
      }
    }
  }
}
