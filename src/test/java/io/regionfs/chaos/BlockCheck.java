package io.regionfs.chaos;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Versions of blocks never go back: a read returns at least what any earlier one has returned and
 * what was acknowledged before it. Each block has one writer. A read during a write may return a
 * mixture of the old and the new version.
 */
final class BlockCheck implements Check {
  private static final String MIXTURE = "torn:";
  private static final Pattern VERSIONS = Pattern.compile("\\d+(,\\d+)+");

  private final int spacing;

  /**
   * @param spacing bytes from the start of a block to that of the next
   */
  BlockCheck(int spacing) {
    this.spacing = spacing;
  }

  /** The newest version of a block that somebody has been told of, and by which call. */
  private record Known(long version, Call call) {}

  @Override
  public List<String> findings(List<Call> calls) {
    return compare(calls, null);
  }

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    return compare(calls, ByteBuffer.wrap(left).order(ByteOrder.LITTLE_ENDIAN));
  }

  private List<String> compare(List<Call> calls, @Nullable ByteBuffer blocks) {
    List<String> findings = new ArrayList<>();
    Map<Long, List<Call>> byBlock = new HashMap<>();
    for (Call call : calls) {
      if (isMixture(call) && !isMixtureOfAWrite(call, calls)) {
        findings.add("a mixture: " + call);
      } else if (call.isDone()) {
        byBlock.computeIfAbsent(call.argument(1), b -> new ArrayList<>()).add(call);
      }
    }
    byBlock.forEach((block, its) -> {
      Known newest = goingBack(its, findings);
      if (blocks == null) {
        return;
      }
      int at = Math.toIntExact(block * spacing);
      long there = at + Integer.BYTES <= blocks.limit() ? blocks.getInt(at) : -1;
      if (there < newest.version) {
        findings.add(
            "block " + block + " has version " + there + " in the end, after " + newest.call);
      }
    });
    return findings;
  }

  private static boolean isMixture(Call call) {
    return call.isDone() && !call.answer().isEmpty() && call.answer().get(0).equals(MIXTURE);
  }

  /** Whether the newest version in a mixture was being written, or may have been. */
  private static boolean isMixtureOfAWrite(Call read, List<Call> calls) {
    String found = read.answer().get(1);
    if (!VERSIONS.matcher(found).matches()) {
      return false;
    }
    long newest = Long.parseLong(found.substring(found.lastIndexOf(',') + 1));
    return calls.stream()
        .filter(call -> call.is("write") && call.argument(1) == read.argument(1))
        .filter(write -> write.argument(2) == newest)
        .anyMatch(
            write -> write.start() < read.end() && (!write.isDone() || write.end() > read.start()));
  }

  /** Goes through calls by their start, and knows those that had ended by then. */
  private static Known goingBack(List<Call> calls, List<String> findings) {
    List<Call> ended = new ArrayList<>(calls);
    ended.sort(Comparator.comparingLong(Call::end));
    Known newest = new Known(0, calls.get(0));
    int next = 0;
    for (Call call : calls) {
      for (; ended.get(next).end() < call.start(); next++) {
        newest = newer(newest, ended.get(next));
      }
      if (call.is("read") && version(call) < newest.version) {
        findings.add("an old version: " + call + ", after " + newest.call);
      }
    }
    for (; next < ended.size(); next++) {
      newest = newer(newest, ended.get(next));
    }
    return newest;
  }

  private static Known newer(Known newest, Call call) {
    return version(call) > newest.version ? new Known(version(call), call) : newest;
  }

  /** Of a mixture, the oldest. */
  private static long version(Call call) {
    if (call.is("write")) {
      return call.argument(2);
    }
    return Long.parseLong(
        isMixture(call) ? call.answer().get(1).split(",", -1)[0] : call.answer().get(0));
  }
}
