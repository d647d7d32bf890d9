package io.regionfs.daemon.state;

import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;

/**
 * Keeps apart the state of hosts that share a home directory and mount at the same path. The first
 * host gets the directory NAME, and each other one NAME@HOST. The symbolic link NAME@ names the
 * first host, because a link is made with its content in one step, also on NFS.
 *
 * @param first the directory NAME
 */
record HomeClaim(Path first, String host) {

  static HomeClaim ofThisHost(Path first) {
    try {
      return new HomeClaim(
          first,
          DefaultDirectories.nameOf(Path.of("/" + Addresses.hostName())).replace("%2d", "-"));
    } catch (IOException e) {
      throw new CommandException("cannot read this host's name: give --state-dir", e);
    }
  }

  Path directory() {
    Path own = Path.of(first + "@" + host);
    return Files.isDirectory(own) || !owner().equals(host) ? own : first;
  }

  /** Becomes the first host, unless there is one. Returns this host's directory. */
  Path claim(Consumer<String> say) {
    try {
      Files.createDirectories(first.resolveSibling(""));
      if (directory().equals(first)) {
        Files.createSymbolicLink(link(), Path.of(host));
      }
    } catch (IOException e) {
      // Either a host has the link, or the mount reports that it cannot write here.
    }
    Path own = directory();
    if (!own.equals(first) && !Files.isDirectory(own) && Files.isDirectory(first)) {
      say.accept(
          "%s is the state of host %s, so this host gets %s. If this host was only renamed, give the former as --state-dir"
              .formatted(first, owner(), own.getFileName()));
    }
    return own;
  }

  private String owner() {
    try {
      return Files.readSymbolicLink(link()).toString();
    } catch (IOException e) {
      return host; // nobody has claimed it
    }
  }

  private Path link() {
    return Path.of(first + "@");
  }
}
