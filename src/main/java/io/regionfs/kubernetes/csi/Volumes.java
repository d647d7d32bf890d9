package io.regionfs.kubernetes.csi;

import io.grpc.Status;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.QuotaMessages;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The volumes that the driver has made in one directory. Each is a directory NAME with the driver's
 * mark, and pods see only NAME/data, which has the quota. The mark is set first and goes last, so a
 * call that was cut off can be repeated.
 */
final class Volumes {
  private static final Logger LOG = LoggerFactory.getLogger(Volumes.class);
  private static final String MARK = "trusted.csi.regionfs.io";
  private static final String DATA = "data";
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,127}");

  /** Files cost the metadata service memory. As on tmpfs, a volume may have one for each page. */
  private static final long BYTES_PER_FILE = 4096;

  private static final long LEAST_FILES = 1024;

  /**
   * Stored as JSON.
   *
   * @param target where an inline volume is published; otherwise empty
   * @param complete false while the volume is being made or deleted
   */
  record Mark(long bytes, Map<String, String> parameters, String target, boolean complete) {
    Mark with(long newBytes, boolean nowComplete) {
      return new Mark(newBytes, parameters, target, nowComplete);
    }
  }

  private final HostMount mount;
  private final List<String> place;
  private final ControlCommand<QuotaMessages.SetLimits, ?> setQuota;
  private final CacheVolumes caches;

  Volumes(
      HostMount mount,
      List<String> place,
      ControlCommand<QuotaMessages.SetLimits, ?> setQuota,
      CacheVolumes caches) {
    this.mount = mount;
    this.place = place;
    this.setQuota = setQuota;
    this.caches = caches;
  }

  /** Makes the volume unless it exists, and returns its size. */
  long create(String name, long bytes, Parameters parameters, String target) throws IOException {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "'" + name + "' is not a volume's name: up to 128 letters, digits and ._-");
    }
    try (Directory all = mount.make(place);
        Directory volume = all.make(name)) {
      Mark found = markOf(volume);
      if (found == null && !volume.names().isEmpty()) {
        throw CsiCallRunner.refusal(Status.ALREADY_EXISTS, notOurs(name));
      }
      if (found != null && (found.bytes < bytes || !found.parameters.equals(parameters.values()))) {
        throw CsiCallRunner.refusal(
            Status.ALREADY_EXISTS, name + " exists with a smaller size or other parameters");
      }
      Mark mark = found != null ? found : new Mark(bytes, parameters.values(), target, false);
      if (!mark.complete) {
        volume.setAttribute(MARK, Json.write(mark));
        fill(name, volume, mark);
        volume.setAttribute(MARK, Json.write(mark.with(mark.bytes, true)));
        LOG.info("Made volume {} of {}", name, SizeFormat.format(mark.bytes));
      }
      volume.commit();
      return mark.bytes;
    }
  }

  private void fill(String name, Directory volume, Mark mark) throws IOException {
    Parameters parameters = new Parameters(mark.parameters);
    String origin = parameters.origin();
    try (Directory data = volume.make(DATA)) {
      if (origin != null) {
        caches.add(data, origin, parameters.secret());
        return;
      }
      data.setMode(0777); // as an emptyDir
      parameters.applyTo(data);
      limit(data, mark.bytes);
    } catch (IllegalArgumentException e) {
      delete(name); // Kubernetes takes this refusal to mean that nothing was made
      throw e;
    }
  }

  private void limit(Directory data, long bytes) throws IOException {
    long files = Math.max(LEAST_FILES, bytes / BYTES_PER_FILE);
    var _ = mount.ask(setQuota, new QuotaMessages.SetLimits(files, bytes, null, data.commit()));
  }

  /** Returns the new size. A volume never shrinks. */
  long expand(String name, long bytes) throws IOException {
    Mark mark = require(name);
    if (bytes <= mark.bytes) {
      return mark.bytes;
    }
    try (Directory volume = mount.open(pathOf(name));
        Directory data = volume.open(DATA)) {
      if (!CacheVolumes.isCache(data)) {
        limit(data, bytes);
      }
      volume.setAttribute(MARK, Json.write(mark.with(bytes, true)));
      volume.commit();
    }
    return bytes;
  }

  /** What pods see of a volume. The caller closes it. */
  Directory open(String name) throws IOException {
    var _ = require(name);
    try (Directory volume = mount.open(pathOf(name))) {
      return volume.open(DATA);
    }
  }

  /** Does nothing unless the driver has made a volume of this name. */
  void delete(String name) throws IOException {
    Mark mark = find(name);
    if (mark == null) {
      return;
    }
    try (Directory all = mount.open(place);
        Directory volume = all.open(name)) {
      volume.setAttribute(MARK, Json.write(mark.with(mark.bytes, false)));
      if (volume.has(DATA)) {
        try (Directory data = volume.open(DATA)) {
          caches.remove(data);
          data.clear();
        }
        volume.removeEmpty(DATA);
      }
      all.removeEmpty(name);
      all.commit();
    }
    LOG.info("Deleted volume {}", name);
  }

  List<String> names() throws IOException {
    try (Directory all = mount.open(place)) {
      return all.names();
    }
  }

  @Nullable Mark find(String name) throws IOException {
    if (!NAME.matcher(name).matches()) {
      return null;
    }
    try (Directory volume = mount.open(pathOf(name))) {
      return markOf(volume);
    } catch (SystemCallException e) {
      if (Directory.isMissing(e)) {
        return null;
      }
      throw e;
    }
  }

  private Mark require(String name) throws IOException {
    Mark mark = find(name);
    if (mark == null || !mark.complete) {
      throw CsiCallRunner.refusal(
          Status.NOT_FOUND,
          "the driver has made no volume '" + name + "' (a static volume's path begins with /)");
    }
    return mark;
  }

  private static @Nullable Mark markOf(Directory volume) throws IOException {
    String text = volume.attribute(MARK);
    return text == null ? null : Json.convert(Json.parseObject(text), Mark.class);
  }

  private List<String> pathOf(String name) {
    return Stream.concat(place.stream(), Stream.of(name)).toList();
  }

  private String notOurs(String name) {
    return "/"
        + String.join("/", pathOf(name))
        + " exists, and the driver has not made it: move it away";
  }
}
