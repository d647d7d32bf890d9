package io.regionfs.copy.persist;

import io.regionfs.copy.archive.EffectiveAccess;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;

/** Lets a test act, or fail, before and after each change of a target. */
record SteppedTarget(PersistTarget real, Step step) implements PersistTarget {
  /** Gets words such as "before write KEY" and "after create KEY", one call at a time. */
  interface Step {
    void at(String moment) throws IOException;
  }

  /** Acts at the first moment that matches the regular expression. */
  static SteppedTarget once(PersistTarget real, String moments, Step action) {
    AtomicBoolean done = new AtomicBoolean();
    return new SteppedTarget(
        real,
        moment -> {
          if (moment.matches(moments) && !done.getAndSet(true)) {
            action.at(moment);
          }
        });
  }

  private synchronized void at(String moment) throws IOException {
    step.at(moment);
  }

  @Override
  public Map<String, Long> list(String directory) throws IOException {
    return real.list(directory);
  }

  @Override
  public InputStream open(String key) throws IOException {
    return real.open(key);
  }

  @Override
  public Stored openRanges(String key) throws IOException {
    return real.openRanges(key);
  }

  @Override
  public void write(String key, long size, Source source) throws IOException {
    at("before write " + key);
    real.write(
        key,
        size,
        (into, offset) -> {
          at("within write " + key);
          source.fill(into, offset);
        });
    at("after write " + key);
  }

  @Override
  public boolean hasLinks() {
    return real.hasLinks();
  }

  @Override
  public boolean link(String existing, String key) throws IOException {
    at("before link " + key);
    return real.link(existing, key);
  }

  @Override
  public boolean create(String key, byte[] content) throws IOException {
    at("before create " + key);
    boolean created = real.create(key, content);
    at("after create " + key);
    return created;
  }

  @Override
  public void setAccess(String key, EffectiveAccess source) throws IOException {
    real.setAccess(key, source);
  }

  @Override
  public void delete(String key) throws IOException {
    at("before delete " + key);
    real.delete(key);
  }

  @Override
  public void abortWrite(String key, long size) throws IOException {
    at("before abort " + key);
    real.abortWrite(key, size);
  }

  @Override
  public void abortCreates(Predicate<String> keys) throws IOException {
    at("before abort");
    real.abortCreates(keys);
  }

  @Override
  public void close() {}

  @Override
  public void flush() throws IOException {
    real.flush();
  }

  @Override
  public String toString() {
    return real.toString();
  }
}
