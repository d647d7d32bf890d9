package io.regionfs.copy.archive;

import io.regionfs.base.posix.FileStat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What an archive says of a file. Bytes of names are ISO 8859-1 here.
 *
 * @param name without a slash at either end; empty: the saved directory itself
 * @param type as in {@link FileStat#type}
 * @param mode without the type
 * @param link the target of a symlink
 * @param sameAs the name of an earlier file of which this is another name; null: there is none
 * @param size with holes
 * @param segments what the archive has of the bytes, in ascending order
 * @param xattrs extended attributes, ACLs among them as the kernel has them
 * @param stripes of a file, see {@link PlacementAttributes}; null: it follows its directory
 */
public record ArchivedFile(
    String name,
    int type,
    int mode,
    int uid,
    int gid,
    int major,
    int minor,
    String link,
    @Nullable String sameAs,
    long size,
    List<DataExtent> segments,
    @Nullable Instant accessed,
    Instant modified,
    Map<String, byte[]> xattrs,
    @Nullable String stripes) {
  /** The bytes of a regular file, from a directory, an archive or a generation. */
  public interface Contents {
    /** Gives the file its size too. The file is discarded if this fails. */
    void copyTo(Sink file) throws IOException;
  }

  /** An empty file. Safe for use by many threads. */
  public interface Sink {
    /** Writes a direct buffer from its start to its limit. */
    void write(ByteBuffer bytes, long offset) throws IOException;

    void extend(long size) throws IOException;
  }

  public boolean isFile() {
    return type == FileStat.FILE && sameAs == null;
  }

  public boolean isDirectory() {
    return type == FileStat.DIRECTORY;
  }

  /** The same file under another name, which is in the archive already. */
  public ArchivedFile linkedTo(String earlier) {
    return new ArchivedFile(
        name, type, mode, uid, gid, major, minor, "", earlier, 0, List.of(), accessed, modified,
        Map.of(), null);
  }

  public ArchivedFile withContents(long length, List<DataExtent> data, Instant time) {
    return new ArchivedFile(
        name, type, mode, uid, gid, major, minor, link, sameAs, length, data, accessed, time,
        xattrs, stripes);
  }

  public ArchivedFile withLink(String target) {
    return new ArchivedFile(
        name, type, mode, uid, gid, major, minor, target, sameAs, size, segments, accessed,
        modified, xattrs, stripes);
  }

  ArchivedFile withoutXattr(String attribute) {
    Map<String, byte[]> others = new TreeMap<>(xattrs);
    others.remove(attribute);
    return new ArchivedFile(
        name, type, mode, uid, gid, major, minor, link, sameAs, size, segments, accessed, modified,
        others, stripes);
  }

  public ArchivedFile withMode(int other) {
    return new ArchivedFile(
        name, type, other, uid, gid, major, minor, link, sameAs, size, segments, accessed, modified,
        xattrs, stripes);
  }

  ArchivedFile withStripes(String other) {
    return new ArchivedFile(
        name, type, mode, uid, gid, major, minor, link, sameAs, size, segments, accessed, modified,
        xattrs, other);
  }
}
