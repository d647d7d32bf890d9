package io.regionfs.fs.xattrs;

import io.regionfs.meta.Messages;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NewNamesPage;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * Lists what programs have made in a directory of a writable cache. The attribute exists only in
 * the namespace {@code user}, for which the kernel demands the permission to list the directory.
 */
record NewNamesAttribute(Metadata metadata) {
  private static final byte[] CACHE = Metadata.CACHE.getBytes(StandardCharsets.UTF_8);
  private static final byte[] ORIGIN = Metadata.ORIGIN.getBytes(StandardCharsets.UTF_8);

  /** ENODATA unless the inode belongs to a writable cache. */
  byte[] get(InodeId directory, String name) {
    String cookie = name.substring(NewNamesPage.ATTRIBUTE.length());
    InodeId top = Messages.cacheOf(metadata.xattr(directory, ORIGIN));
    if (!cookie.matches("\\d{1,18}") || !Messages.isWritable(metadata.xattr(top, CACHE))) {
      throw new FsException(Errno.ENODATA, "no such attribute");
    }
    Metadata.DirectoryPage page = metadata.listNew(directory, Long.parseLong(cookie));
    List<NewNamesPage.Entry> entries =
        page.entries().stream()
            .map(
                entry ->
                    new NewNamesPage.Entry(
                        new String(entry.name().bytes(), StandardCharsets.ISO_8859_1),
                        entry.type().modeBits()))
            .toList();
    return new NewNamesPage(entries, page.goesOnAfter()).encoded();
  }
}
