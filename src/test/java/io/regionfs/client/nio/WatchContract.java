package io.regionfs.client.nio;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.Files;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Watched directories. */
public interface WatchContract {
  /** An empty directory. */
  Path directory();

  /** Waits for the next events, of which the last is returned. */
  static WatchEvent<?> next(WatchService service) throws InterruptedException {
    WatchKey key = Objects.requireNonNull(service.poll(30, TimeUnit.SECONDS), "no event came");
    var events = key.pollEvents();
    assertThat(key.reset()).isTrue();
    return events.getLast();
  }

  private static void expect(WatchService service, WatchEvent.Kind<?> kind, String name)
      throws InterruptedException {
    WatchEvent<?> event = next(service);
    assertThat(event.kind()).isEqualTo(kind);
    assertThat(event.context()).hasToString(name);
  }

  @Test
  default void changesAreReported() throws Exception {
    Path old = Files.createFile(directory().resolve("old"));
    try (WatchService service = directory().getFileSystem().newWatchService()) {
      WatchKey key = directory().register(service, ENTRY_CREATE, ENTRY_DELETE, ENTRY_MODIFY);
      assertThat(key.watchable()).isEqualTo(directory());
      assertThat(service.poll()).isNull();
      Path made = Files.createDirectory(directory().resolve("made"));
      expect(service, ENTRY_CREATE, "made");
      Files.writeString(old, "x", StandardOpenOption.APPEND);
      expect(service, ENTRY_MODIFY, "old");
      Files.delete(made);
      expect(service, ENTRY_DELETE, "made");
      directory().register(service, ENTRY_DELETE);
      Files.createFile(directory().resolve("ignored"));
      Files.delete(old);
      expect(service, ENTRY_DELETE, "old");
      key.cancel();
      assertThat(key.isValid()).isFalse();
      assertThat(key.reset()).isFalse();
    }
  }

  @Test
  default void aClosedServiceReportsNothing() throws IOException {
    WatchService service = directory().getFileSystem().newWatchService();
    Path file = Files.createFile(directory().resolve("file"));
    assertThatThrownBy(() -> file.register(service, ENTRY_CREATE))
        .isInstanceOf(NotDirectoryException.class);
    assertThatThrownBy(() -> directory().register(service))
        .isInstanceOf(IllegalArgumentException.class);
    WatchKey key = directory().register(service, ENTRY_CREATE);
    service.close();
    service.close();
    assertThat(key.isValid()).isFalse();
    assertThatThrownBy(service::poll).isInstanceOf(ClosedWatchServiceException.class);
    assertThatThrownBy(service::take).isInstanceOf(ClosedWatchServiceException.class);
    assertThatThrownBy(() -> directory().register(service, ENTRY_CREATE))
        .isInstanceOf(ClosedWatchServiceException.class);
  }
}
