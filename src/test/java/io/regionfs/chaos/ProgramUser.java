package io.regionfs.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The user who runs the programs and owns their files: root, or that of scripts/chaos --user. */
final class ProgramUser {
  private static final String NAME = System.getProperty("regionfs.user", "");

  /** The words with which root runs a command as this user. */
  private static final String LAUNCH = System.getProperty("regionfs.launch", "");

  private ProgramUser() {}

  static List<String> running(List<String> command) {
    return NAME.isEmpty()
        ? command
        : Stream.concat(Stream.of(LAUNCH.split(" ")), command.stream()).toList();
  }

  /** Hands over a file that this process has made. */
  static Path give(Path file) throws IOException {
    return NAME.isEmpty()
        ? file
        : Files.setOwner(
            file, file.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName(NAME));
  }
}
