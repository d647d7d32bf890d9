package io.regionfs.chaos;

import java.util.List;

/**
 * A host has lost its memory, and what that excuses. Times are of the clock of the ledgers.
 *
 * @param synced the start of the host's last fsync that was acknowledged before the loss. The
 *     metadata service has all changes that had returned by then
 * @param begin the host had power until then
 * @param off it had none from then on
 */
record PowerLoss(int host, long synced, long begin, long off) {
  /**
   * Calls on names. The host may have made its last changes in a delegated directory and not sent
   * them, so their outcome is unknown. If another host has seen one, the checks still require it.
   */
  List<Call> ofNames(List<Call> calls) {
    return calls.stream()
        .map(c -> c.host() == host && c.end() > synced && c.start() < off ? c.unknown() : c)
        .toList();
  }

  /**
   * Calls on a file whose bytes were at the host. A real loss of power would have ended the host's
   * programs. Here they go on in the memory that was taken away, so their later calls say nothing.
   */
  List<Call> ofLostFile(List<Call> calls) {
    return calls.stream().map(c -> c.host() == host && c.end() > begin ? c.unknown() : c).toList();
  }

  /** Whether the loss came in the middle of the call. */
  boolean hasCut(Call call) {
    return call.host() == host && !call.isDone() && call.start() < off && call.end() > begin;
  }

  /** Changes of a file that were acknowledged when its only memory was gone. */
  List<String> acknowledgedInVain(List<Call> calls) {
    return ofLostFile(calls).stream()
        .filter(call -> call.isDone() && call.start() > off && !call.is("read"))
        .map(call -> "acknowledged after the memory was gone: " + call)
        .toList();
  }
}
