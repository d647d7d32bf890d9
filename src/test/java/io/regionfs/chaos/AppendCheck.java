package io.regionfs.chaos;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * Each acknowledged record is there once, whole, and after the earlier ones of its host. When
 * memory runs out, write(2) may write only the beginning of a record, and say so. The next record
 * follows in the same line. A record is its host, its number and their sum, which a large record
 * repeats.
 */
final class AppendCheck implements Check {
  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    List<String> findings = new ArrayList<>();
    Map<String, Integer> lineOf = new HashMap<>();
    Map<String, Integer> lengths = new HashMap<>();
    Map<String, Long> last = new HashMap<>();
    String text = new String(left, StandardCharsets.ISO_8859_1);
    List<String> beginnings = beginnings(calls);
    int line = 0;
    for (String found : text.split("\n", -1)) {
      line++;
      String record = withoutBeginnings(found, beginnings);
      String[] words = record.split(" ", -1);
      if (!isRecord(words)) {
        if (!record.isEmpty() || line <= text.chars().filter(c -> c == '\n').count()) {
          findings.add("line " + line + " is no record: '" + shortened(record) + "'");
        }
        continue;
      }
      String key = words[0] + " " + words[1];
      lengths.put(key, record.length() + 1);
      Integer earlier = lineOf.put(key, line);
      if (earlier != null) {
        findings.add("record " + key + " is there twice, in lines " + earlier + " and " + line);
      } else if (last.merge(words[0], Long.valueOf(words[1]), Math::max)
          != Long.parseLong(words[1])) {
        findings.add("record " + key + " is in line " + line + ", after later ones of its host");
      }
    }
    for (Call call : calls) {
      Integer length = lengths.get(call.host() + " " + call.request().get(1));
      boolean there = length != null;
      if (length != null && length != record(call).length()) {
        findings.add("there with " + length + " bytes: " + call);
      } else if (call.isDone() && !there) {
        findings.add("lost: " + call);
      } else if (call.outcome() == Call.Outcome.REFUSED && there) {
        findings.add("there, but refused: " + call);
      }
    }
    return findings;
  }

  /** What was written of records by calls that said they had written less. The longest is first. */
  private static List<String> beginnings(List<Call> calls) {
    List<String> beginnings = new ArrayList<>();
    for (Call call : calls) {
      if (call.answer().size() == 2 && call.answer().get(0).equals("SHORT")) {
        int written = Integer.parseInt(call.answer().get(1));
        beginnings.add(record(call).substring(0, written));
      }
    }
    beginnings.sort(Comparator.comparingInt(String::length).reversed());
    return beginnings;
  }

  /** Removes the beginnings that are used from the list. */
  private static String withoutBeginnings(String line, List<String> beginnings) {
    String rest = line;
    while (!isRecord(rest.split(" ", -1))) {
      String at = rest;
      String beginning = beginnings.stream().filter(at::startsWith).findFirst().orElse(null);
      if (beginning == null) {
        break;
      }
      beginnings.remove(beginning);
      rest = rest.substring(beginning.length());
    }
    return rest;
  }

  private static boolean isRecord(String[] words) {
    if (words.length != 3) {
      return false;
    }
    String sum = sum(words[0] + " " + words[1] + " ");
    return words[2].equals(sum.repeat(Math.max(1, words[2].length() / sum.length())));
  }

  private static String record(Call call) {
    int sums = call.request().size() > 2 ? (int) call.argument(2) : 1;
    return record(call.host(), call.argument(1), sums);
  }

  static String record(int host, long number, int sums) {
    String text = host + " " + number + " ";
    return text + sum(text).repeat(sums) + "\n";
  }

  private static String shortened(String record) {
    String printable = record.replace('\0', '0');
    return printable.length() > 100 ? printable.substring(0, 100) + "…" : printable;
  }

  private static String sum(String text) {
    try {
      byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }
}
