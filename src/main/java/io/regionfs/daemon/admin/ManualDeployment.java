package io.regionfs.daemon.admin;

import io.regionfs.base.posix.ShellQuoting;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster that was set up by hand. No host knows the command lines of the others.
 *
 * @param mountPoint null: this process has none, so commands are for any host with a single mount
 */
public record ManualDeployment(@Nullable Path mountPoint) implements Deployment {
  @Override
  public String command(String... words) {
    return "regionfs "
        + ShellQuoting.command(
            Stream.concat(Stream.of(words), Stream.ofNullable(mountPoint)).toArray());
  }

  @Override
  public Remedy startHost(String host) {
    return Remedy.of(
        "mount on " + host + " again, with the same command, systemd unit or line of /etc/fstab");
  }

  @Override
  public Remedy startReplicas() {
    return Remedy.of(
        "start the replicas that have ended again, with the same command or systemd unit");
  }

  @Override
  public Remedy readLog(String host) {
    return Remedy.of(
        "on "
            + host
            + ", see 'regionfs doctor', and the mount's log: regionfs.log in its state directory, or the journal of its unit");
  }

  @Override
  public Remedy addMemory(String host) {
    return Remedy.of("remove files, or mount on " + host + " with more --memory");
  }
}
