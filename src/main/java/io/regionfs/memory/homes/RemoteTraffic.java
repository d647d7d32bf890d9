package io.regionfs.memory.homes;

import io.regionfs.memory.ByteCounts;
import java.util.concurrent.atomic.LongAdder;

/**
 * What a node has done with regions of other homes since it started.
 *
 * @param oneSided the bytes of files that were read or written one-sided
 * @param calls the bytes of files that were part of calls
 * @param retries attempts that failed and were repeated
 */
public record RemoteTraffic(ByteCounts oneSided, ByteCounts calls, LongAdder retries) {
  public RemoteTraffic() {
    this(new ByteCounts(), new ByteCounts(), new LongAdder());
  }
}
