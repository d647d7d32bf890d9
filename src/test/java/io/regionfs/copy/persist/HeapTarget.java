package io.regionfs.copy.persist;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/** A target without the cost of fsync. */
final class HeapTarget implements PersistTarget {
  private final Map<String, byte[]> contents = new ConcurrentHashMap<>();

  @Override
  public Map<String, Long> list(String directory) {
    return contents.entrySet().stream()
        .filter(one -> one.getKey().startsWith(directory))
        .collect(Collectors.toMap(Map.Entry::getKey, one -> (long) one.getValue().length));
  }

  @Override
  public InputStream open(String key) throws IOException {
    return new ByteArrayInputStream(
        Optional.ofNullable(contents.get(key)).orElseThrow(() -> new NoSuchFileException(key)));
  }

  @Override
  public void write(String key, long size, Source source) throws IOException {
    byte[] bytes = new byte[Math.toIntExact(size)];
    source.fill(ByteBuffer.wrap(bytes), 0);
    contents.put(key, bytes);
  }

  @Override
  public boolean create(String key, byte[] content) {
    return contents.putIfAbsent(key, content) == null;
  }

  @Override
  public void delete(String key) {
    contents.remove(key);
  }

  @Override
  public void abortWrite(String key, long size) {}

  @Override
  public void close() {}
}
