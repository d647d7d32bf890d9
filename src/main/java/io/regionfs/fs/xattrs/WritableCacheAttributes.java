package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NewNamesPage;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/**
 * Tells how a writable cache and its origin have moved apart. A number completes the name of each
 * attribute. They exist only in the namespace {@code user}, for which the kernel demands the
 * permission to list the directory.
 */
record WritableCacheAttributes(Metadata metadata) {
  private static final byte[] CACHE = Metadata.CACHE.getBytes(StandardCharsets.UTF_8);
  private static final byte[] ORIGIN = Metadata.ORIGIN.getBytes(StandardCharsets.UTF_8);

  static boolean isOne(String name) {
    return Stream.of(
            NewNamesPage.ATTRIBUTE, NewNamesPage.HIDDEN_ATTRIBUTE, NewNamesPage.NEWER_ATTRIBUTE)
        .anyMatch(name::startsWith);
  }

  /** Names give ENODATA unless the inode belongs to a writable cache. */
  byte[] get(InodeId directory, String name) {
    String digits = name.substring(name.lastIndexOf('.') + 1);
    if (!digits.matches("\\d{1,18}")) {
      throw absent();
    }
    long number = Long.parseLong(digits);
    if (name.startsWith(NewNamesPage.NEWER_ATTRIBUTE)) {
      long files = metadata.countNewerAtOrigins(directory, Instant.ofEpochMilli(number));
      return Long.toString(files).getBytes(StandardCharsets.UTF_8);
    }
    InodeId top = ProtoConversions.cacheOf(metadata.xattr(directory, ORIGIN));
    if (!ProtoConversions.isWritable(metadata.xattr(top, CACHE))) {
      throw absent();
    }
    return name.startsWith(NewNamesPage.ATTRIBUTE)
        ? newNames(directory, number).encoded()
        : hiddenNames(directory, (int) Math.min(number, Integer.MAX_VALUE)).encoded();
  }

  /**
   * See {@link NewNamesPage#HIDE_ATTRIBUTE}. The kernel has checked the permission to write, but
   * not that to search. An owner can give itself both.
   */
  void hide(InodeId directory, byte[] value, Caller caller) {
    if (caller.uid() != 0 && caller.uid() != metadata.attributes(directory).uid()) {
      throw new FsException(
          Errno.EPERM, "only the directory's owner may remove many names at once");
    }
    metadata.hideNames(
        directory,
        Stream.of(new String(value, StandardCharsets.ISO_8859_1).split("/", -1))
            .map(name -> Name.of(name.getBytes(StandardCharsets.ISO_8859_1)))
            .toList());
  }

  private static FsException absent() {
    return new FsException(Errno.ENODATA, "no such attribute");
  }

  private NewNamesPage newNames(InodeId directory, long afterCookie) {
    Metadata.DirectoryPage page = metadata.listNew(directory, afterCookie);
    List<NewNamesPage.Entry> entries =
        page.entries().stream()
            .map(entry ->
                new NewNamesPage.Entry(
                    new String(entry.name().bytes(), StandardCharsets.ISO_8859_1),
                    entry.type().modeBits()))
            .toList();
    return new NewNamesPage(entries, page.goesOnAfter());
  }

  private NewNamesPage hiddenNames(InodeId directory, int known) {
    List<Metadata.HiddenName> names = metadata.hiddenNames(directory, known);
    return new NewNamesPage(
        names.stream().map(hidden -> new NewNamesPage.Entry(hidden.name(), 0)).toList(),
        names.isEmpty() ? 0 : known + names.size());
  }
}
