package io.regionfs.copy.staging;

import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.IntStream;

/** Divides the files of a tree among hosts, and a host's share among its {@link Workers}. */
public final class Shares {
  /** Making a file takes about as long as copying so many bytes. */
  private static final long FILE_BYTES = 256 << 10;

  /** The work of a batch, and the size from which a file is large. */
  static final long BATCH_BYTES = 64 << 20;

  /** Small files mostly wait for a server, so even a few are spread over all workers. */
  private static final int LEAST_BATCHES = 16;

  /** The work for one batch. */
  interface BatchWork<R> {
    R run(List<StagingMessages.Item> items) throws IOException;
  }

  private Shares() {}

  /** Cuts the list into so many pieces of about equal work. Neighbours stay together. */
  public static List<List<StagingMessages.Item>> of(List<StagingMessages.Item> items, int count) {
    double total = work(items);
    List<List<StagingMessages.Item>> shares = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      shares.add(new ArrayList<>());
    }
    double before = 0;
    for (StagingMessages.Item item : items) {
      double work = item.bytes() + (double) FILE_BYTES;
      shares.get(Math.min(count - 1, (int) ((before + work / 2) / total * count))).add(item);
      before += work;
    }
    return shares;
  }

  private static double work(List<StagingMessages.Item> items) {
    return items.stream().mapToDouble(item -> item.bytes() + (double) FILE_BYTES).sum();
  }

  /** Directories, each as an item. */
  public static List<StagingMessages.Item> items(List<String> directories) {
    return directories.stream().flatMap(name -> together(List.of(name)).stream()).toList();
  }

  /** Names as one item, so that one worker takes them in their order. */
  public static List<StagingMessages.Item> together(List<String> names) {
    return names.isEmpty() ? List.of() : List.of(new StagingMessages.Item(0, names, ""));
  }

  /** Works on batches of the items in parallel. The results are in the items' order. */
  static <R> List<R> inBatches(List<StagingMessages.Item> items, BatchWork<R> work)
      throws IOException {
    int count = (int) Math.max(LEAST_BATCHES, Math.min(items.size(), work(items) / BATCH_BYTES));
    List<List<StagingMessages.Item>> batches =
        of(items, count).stream().filter(batch -> !batch.isEmpty()).toList();
    Map<Integer, R> results = new ConcurrentSkipListMap<>();
    try (Workers workers = new Workers()) {
      workers.forEach(
          IntStream.range(0, batches.size()).boxed().toList(),
          number -> results.put(number, work.run(batches.get(number))));
    }
    return List.copyOf(results.values());
  }

  public static List<String> names(List<StagingMessages.Item> items) {
    return items.stream().flatMap(item -> item.names().stream()).toList();
  }
}
