package io.regionfs.daemon.state;

import io.regionfs.base.posix.processes.PrivateFiles;
import io.regionfs.daemon.monitor.PageToken;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The file with the URL of a process's web page. Only its owner can read it. It takes the token to
 * the command that prints it and to a node's successor, because other users can read command lines,
 * and often logs.
 */
public record PageLink(Path stateDirectory) {
  static final String FILE = "page-url";

  public Path file() {
    return stateDirectory.resolve(FILE);
  }

  /** Empty if the process has no page. */
  public Optional<String> url() throws IOException {
    try {
      return Optional.of(Files.readString(file()).strip());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** Writes the URL. It has the earlier token, unless that was forgotten. */
  public PageToken publish(InetSocketAddress address) throws IOException {
    PageToken token = url().flatMap(PageToken::in).orElseGet(PageToken::random);
    forget();
    PrivateFiles.create(file());
    Files.writeString(file(), token.url(address) + "\n");
    return token;
  }

  /** For each start: meanwhile, a browser may have sent the token to whoever had the port. */
  public void forget() throws IOException {
    Files.deleteIfExists(file());
  }
}
