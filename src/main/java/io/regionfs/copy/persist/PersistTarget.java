package io.regionfs.copy.persist;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.copy.archive.EffectiveAccess;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Where generations are stored. Keys are relative paths. {@code toString} is the name that the user
 * knows. Safe for use by many threads and processes.
 */
public interface PersistTarget extends Closeable {
  /** Gives the bytes of a file. Each is asked for once, by many threads at a time. */
  interface Source {
    void fill(ByteBuffer into, long offset) throws IOException;

    /** If so, one thread asks for all bytes, in their order. */
    default boolean needsOrder() {
      return false;
    }
  }

  /** A stored file that is open. As a source, it leaves room in the buffer if the file ends. */
  interface Stored extends Source, Closeable {}

  /** Java gives no errno, and each S3 server has its own code. */
  static boolean isFull(IOException failure) {
    return Pattern.compile(
            "(?i)no space left|quota ?exceeded|storage ?full|insufficient ?(storage|capacity)|minimum free")
        .matcher(String.valueOf(failure.getMessage()))
        .find();
  }

  /**
   * The sizes of all files below a directory, by key.
   *
   * @param directory ends with a slash, and need not exist
   */
  Map<String, Long> list(String directory) throws IOException;

  /**
   * The files outside of the directories that generations use.
   *
   * @param most about so many names are looked at
   */
  default List<String> otherKeys(int most) throws IOException {
    return list("").keySet().stream().filter(key -> !TargetKeys.isInOwnDirectory(key)).toList();
  }

  /**
   * @throws NoSuchFileException if there is no such key
   */
  InputStream open(String key) throws IOException;

  /** As {@link #open}, for a file whose ranges are to be read in parallel if that helps. */
  default Stored openRanges(String key) throws IOException {
    return new StoredStream(open(key));
  }

  /** Empty if there is no such key. */
  default Optional<byte[]> read(String key) throws IOException {
    try (InputStream in = open(key)) {
      return Optional.of(in.readAllBytes());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /**
   * Writes a key that was never used, for the owner alone. A failure may leave a part of the file.
   */
  void write(String key, long size, Source source) throws IOException;

  /**
   * Lets a file, or a directory of a pass, admit the users whom its source admits. Does nothing if
   * the target has no modes.
   */
  default void setAccess(String key, EffectiveAccess source) throws IOException {}

  /** Makes all earlier writes durable, where {@link #write} does not. */
  default void flush() throws IOException {}

  /** Whether {@link #link} can succeed. */
  default boolean hasLinks() {
    return false;
  }

  /** Gives a file a second key, without copying it. Returns false if that is not possible. */
  default boolean link(String existing, String key) throws IOException {
    return false;
  }

  /**
   * Lets {@link TargetKeys#CURRENT} lead to a directory of the target, or removes it. Does nothing
   * if the target has no symlinks, or if that name is the user's.
   */
  default void setCurrent(Optional<String> directory) throws IOException {}

  /**
   * Makes all earlier writes durable, and then creates this key atomically and durably.
   *
   * @return false if the key exists
   */
  @CanIgnoreReturnValue
  boolean create(String key, byte[] content) throws IOException;

  /** As {@link #create(String, byte[])}, for contents that only some users may see. */
  @CanIgnoreReturnValue
  default boolean create(String key, byte[] content, EffectiveAccess source) throws IOException {
    return create(key, content);
  }

  /** Fails as the first {@link #create} would if the target cannot refuse a key that exists. */
  default void requireExclusiveCreates() throws IOException {}

  /** Does nothing if there is no such key. */
  void delete(String key) throws IOException;

  /** Removes what a killed {@link #write} may have left of a key that is not listed. */
  void abortWrite(String key, long size) throws IOException;

  /** Removes what killed calls of {@link #create} for the chosen keys have left, if any can. */
  default void abortCreates(Predicate<String> keys) throws IOException {}

  /** A stored file that comes as a stream. That of a bucket fetches its own ranges in parallel. */
  final class StoredStream implements PersistTarget.Stored {
    private final InputStream in;
    private final byte[] bytes = new byte[64 << 10];

    StoredStream(InputStream in) {
      this.in = in;
    }

    @Override
    public void fill(ByteBuffer into, long offset) throws IOException {
      while (into.hasRemaining()) {
        int read = in.read(bytes, 0, Math.min(bytes.length, into.remaining()));
        if (read < 0) {
          return;
        }
        into.put(bytes, 0, read);
      }
    }

    @Override
    public boolean needsOrder() {
      return true;
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }
}
