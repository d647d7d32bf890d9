package io.regionfs.client.nio;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.UserPrincipal;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Attributes by name, as in {@code Files.getAttribute(path, "unix:ino")}. The views and their names
 * are those of the JDK's provider on Linux, without "dos".
 */
final class NamedAttributes {
  static final Set<String> VIEWS = Set.of("basic", "owner", "posix", "unix", "user");

  private static final Map<String, Function<ClusterAttributes, @Nullable Object>> BASIC =
      Map.of(
          "size", ClusterAttributes::size,
          "creationTime", ClusterAttributes::creationTime,
          "lastAccessTime", ClusterAttributes::lastAccessTime,
          "lastModifiedTime", ClusterAttributes::lastModifiedTime,
          "isDirectory", ClusterAttributes::isDirectory,
          "isRegularFile", ClusterAttributes::isRegularFile,
          "isSymbolicLink", ClusterAttributes::isSymbolicLink,
          "isOther", ClusterAttributes::isOther,
          "fileKey", ClusterAttributes::fileKey);
  private static final Map<String, Function<ClusterAttributes, @Nullable Object>> OWNER =
      Map.of("owner", ClusterAttributes::owner);
  private static final Map<String, Function<ClusterAttributes, @Nullable Object>> POSIX =
      with(
          BASIC,
          Map.of(
              "permissions", ClusterAttributes::permissions,
              "owner", ClusterAttributes::owner,
              "group", ClusterAttributes::group));
  private static final Map<String, Function<ClusterAttributes, @Nullable Object>> UNIX =
      with(
          POSIX,
          Map.of(
              "mode",
                  attributes -> attributes.inode().type().modeBits() | attributes.inode().mode(),
              "ino", attributes -> attributes.inode().shownNumber(),
              "dev", attributes -> 0L,
              "rdev", attributes -> (long) attributes.inode().device(),
              "nlink", attributes -> attributes.inode().links(),
              "uid", attributes -> attributes.inode().uid(),
              "gid", attributes -> attributes.inode().gid(),
              "ctime", attributes -> FileTime.from(attributes.inode().shownCtime())));

  private NamedAttributes() {}

  private static Map<String, Function<ClusterAttributes, @Nullable Object>> with(
      Map<String, Function<ClusterAttributes, @Nullable Object>> some,
      Map<String, Function<ClusterAttributes, @Nullable Object>> more) {
    Map<String, Function<ClusterAttributes, @Nullable Object>> all = new HashMap<>(some);
    all.putAll(more);
    return Map.copyOf(all);
  }

  /** A view and the names in it, of "view:name,name"; without a view, of the basic one. */
  private record Asked(String view, String names) {
    static Asked of(String text) {
      int colon = text.indexOf(':');
      String view = colon < 0 ? "basic" : text.substring(0, colon);
      if (!VIEWS.contains(view)) {
        throw new UnsupportedOperationException("View '" + view + "' not available");
      }
      return new Asked(view, text.substring(colon + 1));
    }
  }

  static Map<String, Object> read(ClusterPath path, boolean follow, String text)
      throws IOException {
    Asked asked = Asked.of(text);
    if (asked.names.isEmpty()) {
      throw new IllegalArgumentException("No attributes specified");
    }
    if (asked.view.equals("user")) {
      return readUser(new UserAttributesView(path, follow), asked.names);
    }
    Map<String, Function<ClusterAttributes, @Nullable Object>> known =
        switch (asked.view) {
          case "owner" -> OWNER;
          case "posix" -> POSIX;
          case "unix" -> UNIX;
          default -> BASIC;
        };
    Set<String> names = Set.of(asked.names.split(",", -1));
    for (String name : names) {
      if (!name.equals("*") && !known.containsKey(name)) {
        throw new IllegalArgumentException("'" + name + "' not recognized");
      }
    }
    ClusterAttributes attributes = new InodeView(asked.view, path, follow).readAttributes();
    Map<String, Object> values = new LinkedHashMap<>();
    for (String name : names.contains("*") ? known.keySet() : names) {
      Function<ClusterAttributes, @Nullable Object> getter = known.get(name);
      Object value = getter == null ? null : getter.apply(attributes);
      if (value != null) {
        values.put(name, value);
      }
    }
    return values;
  }

  private static Map<String, Object> readUser(UserAttributesView view, String names)
      throws IOException {
    Map<String, Object> values = new LinkedHashMap<>();
    Iterable<String> wanted = names.equals("*") ? view.list() : Set.of(names.split(",", -1));
    for (String name : wanted) {
      values.put(name, view.get(name));
    }
    return values;
  }

  static void set(ClusterPath path, boolean follow, String text, Object value) throws IOException {
    Asked asked = Asked.of(text);
    if (asked.view.equals("user")) {
      ByteBuffer bytes =
          value instanceof byte[] array ? ByteBuffer.wrap(array) : (ByteBuffer) value;
      var _ = new UserAttributesView(path, follow).write(asked.names, bytes);
      return;
    }
    InodeView view = new InodeView(asked.view, path, follow);
    boolean unix = asked.view.equals("unix");
    boolean posix = unix || asked.view.equals("posix");
    String name = asked.names;
    if (posix && name.equals("permissions")) {
      view.setMode(FileMode.of((Set<?>) value));
    } else if ((posix || asked.view.equals("owner")) && name.equals("owner")) {
      view.setOwner((UserPrincipal) value);
    } else if (posix && name.equals("group")) {
      view.setGroup((GroupPrincipal) value);
    } else if (unix && name.equals("mode")) {
      view.setMode((Integer) value);
    } else if (unix && name.equals("uid")) {
      view.setOwner((Integer) value, null);
    } else if (unix && name.equals("gid")) {
      view.setOwner(null, (Integer) value);
    } else {
      setTime(view, asked, (FileTime) timeOnly(asked, value));
    }
  }

  private static Object timeOnly(Asked asked, Object value) {
    boolean isTime =
        switch (asked.names) {
          case "lastModifiedTime", "lastAccessTime", "creationTime" -> !asked.view.equals("owner");
          default -> false;
        };
    if (!isTime) {
      throw new IllegalArgumentException("'" + asked.view + ":" + asked.names + "' not recognized");
    }
    return value;
  }

  private static void setTime(InodeView view, Asked asked, FileTime time) throws IOException {
    view.setTimes(
        asked.names.equals("lastModifiedTime") ? time : null,
        asked.names.equals("lastAccessTime") ? time : null,
        null);
  }
}
