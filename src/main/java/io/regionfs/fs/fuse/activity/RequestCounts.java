package io.regionfs.fs.fuse.activity;

import io.regionfs.fs.fuse.protocol.Opcode;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** Counts served requests by kind and duration. Safe for use by many threads. */
public final class RequestCounts {
  private final @Nullable Kind[] kinds = new Kind[Opcode.LAST + 1];

  private static final class Kind {
    private final String name;
    private final LongAdder[] counts = new LongAdder[Latencies.BOUNDS + 1];
    private final LongAdder nanos = new LongAdder();

    private Kind(String name) {
      this.name = name;
      for (int i = 0; i < counts.length; i++) {
        counts[i] = new LongAdder();
      }
    }

    private Latencies now() {
      long[] sums = new long[counts.length];
      for (int i = 0; i < sums.length; i++) {
        sums[i] = counts[i].sum();
      }
      return new Latencies(sums, nanos.sum());
    }
  }

  public RequestCounts() {
    Opcode.names().forEach((opcode, name) -> kinds[opcode] = new Kind(name));
  }

  /** A request was answered, this many nanoseconds after it had arrived. */
  public void served(int opcode, long nanos) {
    Kind kind = opcode >= 0 && opcode < kinds.length ? kinds[opcode] : null;
    if (kind != null) {
      kind.counts[Latencies.bucket(nanos)].increment();
      kind.nanos.add(nanos);
    }
  }

  /** All requests of one kind since the start. */
  public Latencies of(int opcode) {
    Kind kind = kinds[opcode];
    return kind == null ? Latencies.NONE : kind.now();
  }

  /** All requests since the start except those of two kinds. */
  public Latencies others(int one, int another) {
    Latencies sum = Latencies.NONE;
    for (int opcode = 0; opcode < kinds.length; opcode++) {
      if (opcode != one && opcode != another && kinds[opcode] != null) {
        sum = sum.plus(of(opcode));
      }
    }
    return sum;
  }

  /**
   * All requests since the start, by kind. The names of the kinds are in lower case. Kinds without
   * a request are missing, except READ and WRITE.
   */
  public Map<String, Latencies> byKind() {
    Map<String, Latencies> all = new TreeMap<>();
    for (int opcode = 0; opcode < kinds.length; opcode++) {
      Kind kind = kinds[opcode];
      Latencies now = of(opcode);
      boolean always = opcode == Opcode.READ || opcode == Opcode.WRITE;
      if (kind != null && (always || now.count() > 0)) {
        all.put(kind.name, now);
      }
    }
    return all;
  }
}
