package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MailboxWatchTest {
  private final Mailbox.Watch watch = new Mailbox.Watch();

  /** Asks in each half second of a range, and returns those in which the mailbox is listed. */
  private List<Integer> listings(Optional<FileTime> modified, int first, int last) {
    return IntStream.rangeClosed(first, last)
        .filter(half -> watch.needsListing(modified, TimeUnit.MILLISECONDS.toNanos(500L * half)))
        .boxed()
        .toList();
  }

  @Test
  void anUnchangedMailboxIsListedEveryTwoSecondsAndAChangedOneAtOnce() {
    assertThat(listings(Optional.of(FileTime.fromMillis(7)), 0, 10)).containsExactly(0, 1, 5, 9);
    assertThat(listings(Optional.of(FileTime.fromMillis(6)), 11, 16)).containsExactly(11, 12, 16);
  }

  @Test
  void aMissingMailboxIsListedEachTime() {
    assertThat(listings(Optional.empty(), 0, 4)).containsExactly(0, 1, 2, 3, 4);
  }
}
