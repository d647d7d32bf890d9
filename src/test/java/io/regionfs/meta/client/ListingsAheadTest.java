package io.regionfs.meta.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.meta.Metadata.DirectoryPage;
import io.regionfs.meta.Metadata.Entry;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.threads.ManualEnvironment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ListingsAheadTest {
  private static final long LEASELESS = 13;

  private final BlockingQueue<Long> fetched = new LinkedBlockingQueue<>();
  private final ManualEnvironment time = new ManualEnvironment();
  private final ListingsAhead ahead =
      new ListingsAhead(time, directory -> directory.value() != LEASELESS, this::fetch);

  private void fetch(InodeId directory) {
    fetched.add(directory.value());
    if (directory.value() == 14) {
      throw new FsException(Errno.ENOENT, "removed meanwhile");
    }
  }

  private void list(long directory, LongStream subdirectories) {
    ahead.opening(new InodeId(directory));
    List<Entry> entries =
        subdirectories
            .mapToObj(id -> new Entry(Name.of("d" + id), new InodeId(id), FileType.DIRECTORY, id))
            .toList();
    ahead.listed(new DirectoryPage(entries, true, new InodeId(1), Long.MAX_VALUE));
  }

  /** The next directories that are fetched. No further one follows. */
  private List<Long> fetched(int count) throws InterruptedException {
    List<Long> found = new ArrayList<>();
    while (found.size() < count) {
      Long next = fetched.poll(30, TimeUnit.SECONDS);
      if (next == null) {
        throw new AssertionError("only " + found + " were listed ahead");
      }
      found.add(next);
    }
    assertThat(fetched.poll(100, TimeUnit.MILLISECONDS)).isNull();
    return found;
  }

  @Test
  void aWalkGetsTheDeepestDirectoriesFirst() throws Exception {
    list(1, LongStream.rangeClosed(10, 15));
    list(10, LongStream.empty());
    assertThat(fetched(0)).isEmpty();

    list(11, LongStream.of(20, 21));

    assertThat(fetched(5)).containsExactly(20L, 21L, 12L, 14L, 15L);
  }

  @Test
  void aPersonWhoListsOneDirectoryAfterTheOtherCausesNoListing() throws Exception {
    list(1, LongStream.rangeClosed(100, 110));
    for (long directory = 100; directory < 105; directory++) {
      time.pass(Duration.ofNanos(TimeUnit.SECONDS.toNanos(2)));
      list(directory, LongStream.of(directory + 100));
    }
    assertThat(fetched(0)).isEmpty();
  }

  @Test
  void itStaysOnlyAFewDirectoriesAhead() throws Exception {
    list(1, LongStream.range(100, 200));
    list(100, LongStream.empty());
    list(101, LongStream.empty());
    assertThat(fetched(ListingsAhead.MOST_UNUSED)).startsWith(102L);

    list(102, LongStream.empty());

    assertThat(fetched(1)).containsExactly(102L + ListingsAhead.MOST_UNUSED);
  }
}
