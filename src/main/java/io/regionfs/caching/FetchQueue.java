package io.regionfs.caching;

import static io.regionfs.base.threads.FlightWindow.REQUEST_BYTES;
import static io.regionfs.caching.copies.CachedCopy.PIECE_BYTES;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.FlightWindow;
import io.regionfs.base.threads.FlightWindow.Flight;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.OriginReader;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/**
 * Runs the background streams of the files of one cache, or of all that have a home. They take
 * turns, as far as its window allows. Each queue has threads of its own, because an origin may
 * hang. Safe for use by many threads; its monitor comes after that of a {@link Fetch}.
 */
final class FetchQueue {
  /** A directory may take 100 ms to answer, so its window begins with so many pieces. */
  static final int ORIGIN_STREAMS = 16;

  /** So that a piece is on the wire while others are asked for and stored. */
  private static final int LEAST_STREAMS = 3;

  /** A stream spends most of its time on giving its piece memory. */
  private static final int MOST_STREAMS = 32;

  private final Workers threads;
  private final FlightWindow window;
  private final int batchPieces;
  private final IntSupplier streams;

  @GuardedBy("this")
  private final Queue<Consumer<Flight>> waiting = new ArrayDeque<>();

  private FetchQueue(Workers threads, FlightWindow window, int batchPieces, IntSupplier streams) {
    this.threads = threads;
    this.window = window;
    this.batchPieces = batchPieces;
    this.streams = streams;
  }

  /** A peer with a whole copy gets no calls. At another, streams share the {@link RangeWaits}. */
  static FetchQueue ofHomes(Environment environment, int threads) {
    int streams = Math.max(LEAST_STREAMS, Math.min(MOST_STREAMS, environment.processors() / 2));
    return new FetchQueue(
        new Workers(environment, "cache-fill", threads),
        FlightWindow.unlimited(),
        1,
        () -> streams);
  }

  static FetchQueue ofCache(Environment environment, boolean bucket) {
    int processors = environment.processors();
    int mostPieces = OriginReader.mostReadsAtOnce(processors);
    int batchPieces = bucket ? REQUEST_BYTES / PIECE_BYTES : 1;
    FlightWindow window =
        bucket
            ? FlightWindow.ofHost(processors, environment::nanos)
            : FlightWindow.between(
                (long) ORIGIN_STREAMS * PIECE_BYTES,
                (long) mostPieces * PIECE_BYTES,
                environment::nanos);
    return new FetchQueue(
        new Workers(environment, "cache-load", mostPieces),
        window,
        batchPieces,
        () -> (int) (window.bytes() / PIECE_BYTES / batchPieces));
  }

  Workers threads() {
    return threads;
  }

  /** How many adjacent pieces, a <i>batch</i>, one request to the source can bring. */
  int batchPieces() {
    return batchPieces;
  }

  int batchStart(int piece) {
    return piece - piece % batchPieces;
  }

  /** The piece before which a batch ends at the latest. All hosts have the same bounds. */
  int batchEnd(int piece) {
    return batchStart(piece) + batchPieces;
  }

  /** How many batches of one file are fetched ahead at once. */
  int streams() {
    return streams.getAsInt();
  }

  /** So much of a file may await its fetch, so that no stream runs dry. */
  long mostBytesAhead() {
    int atOnce = streams();
    return (long) Math.max(4 * Math.min(atOnce, ORIGIN_STREAMS), 2 * atOnce * batchPieces)
        * PIECE_BYTES;
  }

  /** The task gets room for a whole batch. It is dropped if this node is leaving. */
  synchronized void submit(Consumer<Flight> stream) {
    waiting.add(stream);
    dispatch();
  }

  /** Runs a task that somebody waits for in this thread, also beyond the window. */
  void runNow(Consumer<Flight> task) {
    run(task, window.begin(0));
  }

  void onArrived(int bytes) {
    window.onArrived(bytes);
  }

  /** The task needs only so much room. */
  void resize(Flight flight, long bytes) {
    flight.resize(bytes);
    dispatch();
  }

  private void run(Consumer<Flight> task, Flight flight) {
    try {
      task.accept(flight);
    } finally {
      flight.end();
      dispatch();
    }
  }

  private synchronized void dispatch() {
    long bytes = (long) batchPieces * PIECE_BYTES;
    while (!waiting.isEmpty() && window.hasRoom(bytes)) {
      Consumer<Flight> stream = waiting.remove();
      Flight flight = window.begin(bytes);
      threads.executeUnlessClosed(() -> run(stream, flight));
    }
  }
}
