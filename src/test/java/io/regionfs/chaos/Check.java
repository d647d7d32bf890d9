package io.regionfs.chaos;

import java.util.List;

/** Compares what programs of one kind were told with what is there in the end. */
interface Check {
  /**
   * @param calls of all hosts, by their start
   * @param left the bytes of the file that they worked on, or the names in the directory by lines
   * @return what is wrong; each sentence names the calls that show it
   */
  List<String> findings(List<Call> calls, byte[] left);

  /** What the calls alone show to be wrong, for a file that was lost. */
  default List<String> findings(List<Call> calls) {
    return List.of();
  }
}
