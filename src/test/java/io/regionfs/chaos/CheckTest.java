package io.regionfs.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Each check accepts what is right, and finds what is not. */
class CheckTest {
  private static Call call(int host, long start, String request, String answer) {
    List<String> words = List.of(answer.split(" "));
    return new Call(
        host,
        start,
        start + 5,
        List.of(request.split(" ")),
        Call.Outcome.valueOf(words.get(0)),
        words.subList(1, words.size()));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private static String record(int host, int number) {
    return AppendCheck.record(host, number, 1);
  }

  private static List<String> cached(Call reader) {
    return new CachedCheck()
        .findings(
            List.of(
                call(1, 0, "replace 1-0 1 1,1", "DONE"),
                call(1, 10, "write 1-0 1 1,2", "DONE"),
                call(1, 20, "write 1-0 1 1,2,3", "DONE"),
                call(1, 30, "write 1-0 1 1", "DONE"),
                call(1, 40, "replace 1-0 5 5", "DONE"),
                call(1, 50, "remove 1-0", "DONE"),
                reader));
  }

  @Test
  void aGrowingFileHasEachWriteThatHasReturned() {
    Check check = new StreamCheck();
    Call burst = call(1, 0, "burst 1/1", "DONE 500");
    Call racing = call(2, 1, "follow", "DONE 1/1 200");
    assertThat(check.findings(List.of(burst, racing), bytes("1/1 500\n"))).isEmpty();
    assertThat(check.findings(List.of(burst), bytes("1/1 200\n"))).hasSize(1);
    assertThat(check.findings(List.of(burst, call(2, 9, "follow", "DONE 1/1 200")))).hasSize(1);
    assertThat(check.findings(List.of(burst, call(2, 9, "follow", "DONE wrong")))).hasSize(1);
    List<Call> marked = List.of(burst, call(2, 9, "follow", "DONE 1/1 marked"));
    assertThat(check.findings(marked)).isEmpty();
    assertThat(check.findings(marked, bytes(""))).hasSize(1);
  }

  @Test
  void allPartiesOfARoundPassOrNone() {
    Check check = new BarrierCheck();
    Call first = call(1, 0, "meet 2", "DONE passed 7 0");
    assertThat(check.findings(List.of(first, call(2, 1, "meet 2", "DONE passed 7 1")))).isEmpty();
    assertThat(check.findings(List.of(first, call(2, 1, "meet 2", "UNKNOWN EIO")))).isEmpty();
    for (Call wrong :
        List.of(
            call(2, 1, "meet 2", "DONE broken 7"),
            call(2, 1, "meet 2", "DONE passed 7 0"),
            call(2, 9, "meet 2", "DONE passed 7 1"),
            call(2, 9, "meet 2", "UNKNOWN EIO"))) {
      assertThat(check.findings(List.of(first, wrong))).as(wrong.toString()).hasSize(1);
    }
  }

  @Test
  void smallFilesHaveTheirBytesUntilTheyAreRemoved() {
    List<Call> calls =
        List.of(
            call(1, 0, "put d/1 2", "DONE"),
            call(1, 10, "put d/2 1", "DONE"),
            call(1, 20, "remove d/2", "DONE"),
            call(1, 30, "put d/3 1", "UNKNOWN EIO"));
    Check check = new SmallFileCheck();
    assertThat(check.findings(calls, bytes("d/1:d/1d/1\n"))).isEmpty();
    assertThat(check.findings(calls, bytes("d/1:d/1\nd/2:d/2\n"))).hasSize(2);
  }

  @Test
  void aCachedFileShowsAStateFromTheTimeOfTheRead() {
    assertThat(
            List.of(
                call(2, 12, "read 1-0 1 6", "DONE 1 6000 6000 1,1+2"),
                call(2, 18, "read 1-0 1 6", "DONE 1 9000 6000 1,2"),
                call(2, 26, "load 1-0 1 6", "DONE 1 9000 6000 1,2"),
                call(2, 28, "read 1-0 1 6", "DONE 1 3000 4096 1,0+2"),
                call(2, 42, "open 1-0", "DONE 1 3000 3000 1"),
                call(2, 60, "read 1-0 1 6", "DONE 1 3000 3000 1"),
                call(2, 60, "open 1-0", "DONE none")))
        .allSatisfy(right -> assertThat(cached(right)).isEmpty());
    assertThat(
            List.of(
                call(2, 16, "read 1-0 1 6", "DONE 1 6000 6000 1,1"),
                call(2, 16, "load 1-0 1 6", "DONE 1 6000 6000 1,1+2"),
                call(2, 18, "read 1-0 1 6", "DONE 1 9000 9000 1,2,0"),
                call(2, 26, "read 1-0 1 6", "DONE 1 9000 3000 -1"),
                call(2, 36, "read 1-0 1 6", "DONE 1 9000 3000 1"),
                call(2, 36, "read 1-0 1 6", "DONE 1 3000 0 -"),
                call(2, 36, "open 1-0", "DONE none"),
                call(2, 46, "open 1-0", "DONE 1 3000 3000 1"),
                call(2, 60, "open 1-0", "DONE 5 3000 3000 5"),
                call(2, 60, "read 1-0 1 6", "UNKNOWN ESTALE")))
        .allSatisfy(wrong -> assertThat(cached(wrong)).hasSize(1));
  }

  @Test
  void onlyAnAbsenceWhileAFileWasOpenExcusesItsLoss() {
    List<Call> lost = List.of(call(2, 60, "read 1-0 1 20", "UNKNOWN ESTALE"));
    Check check = new CachedCheck();
    assertThat(check.findings(new Absence(2, 30, 50).ofOpenFiles(lost))).isEmpty();
    assertThat(check.findings(new Absence(2, 0, 10).ofOpenFiles(lost))).hasSize(1);
    assertThat(check.findings(new Absence(3, 30, 50).ofOpenFiles(lost))).hasSize(1);
  }

  @Test
  void acknowledgedRecordsAreThereOnce() {
    List<Call> calls =
        List.of(
            call(1, 0, "append 1", "DONE"),
            call(1, 10, "append 2", "UNKNOWN EIO"),
            call(2, 10, "append 1", "DONE"));
    Check check = new AppendCheck();
    assertThat(check.findings(calls, bytes(record(2, 1) + record(1, 1)))).isEmpty();
    assertThat(check.findings(calls, bytes(record(1, 1) + record(1, 2) + record(2, 1)))).isEmpty();
    assertThat(check.findings(calls, bytes(record(1, 1) + record(1, 2))))
        .containsExactly("lost: host 2: append 1: done");
    assertThat(check.findings(calls, bytes(record(1, 1) + record(2, 1) + record(1, 1))))
        .containsExactly("record 1 1 is there twice, in lines 1 and 3");
    assertThat(check.findings(calls, bytes(record(1, 2) + record(1, 1) + record(2, 1))))
        .containsExactly("record 1 1 is in line 2, after later ones of its host");
    String torn = record(1, 1) + "\0\0\0\n" + record(2, 1) + "1 2 ab";
    assertThat(check.findings(calls, bytes(torn))).hasSize(2);
  }

  @Test
  void aLargeRecordIsWhole() {
    List<Call> calls = List.of(call(1, 0, "append 1 300", "DONE"));
    String large = AppendCheck.record(1, 1, 300);
    Check check = new AppendCheck();
    assertThat(check.findings(calls, bytes(large))).isEmpty();
    assertThat(check.findings(calls, bytes(AppendCheck.record(1, 1, 299)))).hasSize(1);
    String overwritten = large.substring(0, 9000) + "\0" + large.substring(9001);
    assertThat(check.findings(calls, bytes(overwritten))).hasSize(2);
  }

  @Test
  void whatAShortWriteLeftIsNoRecord() {
    List<Call> calls =
        List.of(
            call(1, 0, "append 1", "UNKNOWN SHORT 9"),
            call(2, 10, "append 7", "UNKNOWN SHORT 68"),
            call(1, 20, "append 2", "DONE"));
    String first = record(1, 1).substring(0, 9);
    String second = record(2, 7).substring(0, 68);
    Check check = new AppendCheck();
    assertThat(check.findings(calls, bytes(first + second + record(1, 2)))).isEmpty();
    assertThat(check.findings(calls, bytes(record(1, 2) + first + second))).isEmpty();
    assertThat(check.findings(calls, bytes(first + first + record(1, 2)))).hasSize(2);
  }

  private static byte[] block(int version) {
    return ByteBuffer.allocate(4096).order(ByteOrder.LITTLE_ENDIAN).putInt(0, version).array();
  }

  @Test
  void versionsOfABlockDoNotGoBack() {
    Call first = call(1, 0, "write 0 1", "DONE");
    Call second = call(1, 10, "write 0 2", "UNKNOWN EIO");
    Call newer = call(2, 20, "read 0", "DONE 2");
    Call older = call(3, 23, "read 0", "DONE 1");
    Check check = new BlockCheck(4096);
    assertThat(check.findings(List.of(first, second, newer, older), block(2))).isEmpty();
    assertThat(check.findings(List.of(first, second), block(1))).isEmpty();
    assertThat(check.findings(List.of(first), block(0))).hasSize(1);
    assertThat(check.findings(List.of(first, newer), block(1))).hasSize(1);
    Call late = call(3, 30, "read 0", "DONE 1");
    assertThat(check.findings(List.of(first, second, newer, late), block(2)))
        .containsExactly("an old version: host 3: read 0: done 1, after host 2: read 0: done 2");
    Call torn = call(2, 20, "read 0", "DONE torn: 1,2");
    assertThat(check.findings(List.of(first, torn), block(1))).hasSize(1);
    assertThat(check.findings(List.of(first, call(1, 18, "write 0 2", "DONE"), torn), block(2)))
        .isEmpty();
    assertThat(check.findings(List.of(first, call(1, 5, "write 0 2", "DONE"), torn), block(2)))
        .hasSize(1);
  }

  private static byte[] counter(long value) {
    return ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(0, value).array();
  }

  @Test
  void noCountIsLost() {
    Call one = call(1, 0, "add", "DONE 1");
    Call two = call(2, 10, "add", "UNKNOWN EIO 2");
    Call again = call(3, 20, "add", "DONE 2");
    Check check = new CounterCheck();
    assertThat(check.findings(List.of(one, two, again), counter(2))).isEmpty();
    assertThat(check.findings(List.of(one, two), counter(2))).isEmpty();
    assertThat(check.findings(List.of(one, two, again), counter(1))).hasSize(1);
    assertThat(check.findings(List.of(one, two), counter(3))).hasSize(1);
    assertThat(check.findings(List.of(one, call(2, 10, "add", "DONE 1")), counter(1))).hasSize(1);
  }

  @Test
  void aNameIsWonOnceAndStays() {
    Call won = call(1, 0, "claim claim-1", "DONE");
    Call lost = call(2, 0, "claim claim-1", "REFUSED EEXIST");
    Check check = new NameCheck();
    assertThat(check.findings(List.of(won, lost), bytes("claim-1\n"))).isEmpty();
    assertThat(check.findings(List.of(won, lost), bytes(""))).hasSize(1);
    assertThat(check.findings(List.of(won, won), bytes("claim-1\n"))).hasSize(1);
    assertThat(check.findings(List.of(lost), bytes("claim-1\n"))).hasSize(1);
  }

  @Test
  void namesOfOneHostAreWhereItPutThem() {
    Call made = call(1, 0, "make own-1-1", "DONE");
    Call moved = call(1, 10, "rename own-1-1 moved-own-1-1", "DONE");
    Call perhaps = call(1, 10, "rename own-1-1 moved-own-1-1", "UNKNOWN EIO");
    Call removed = call(1, 20, "remove moved-own-1-1", "DONE");
    Check check = new NameCheck();
    assertThat(check.findings(List.of(made), bytes("own-1-1\n"))).isEmpty();
    assertThat(check.findings(List.of(made), bytes(""))).hasSize(1);
    assertThat(check.findings(List.of(made, moved), bytes("moved-own-1-1\n"))).isEmpty();
    assertThat(check.findings(List.of(made, moved), bytes("own-1-1\n"))).hasSize(1);
    assertThat(check.findings(List.of(made, perhaps), bytes("own-1-1\n"))).isEmpty();
    assertThat(check.findings(List.of(made, perhaps), bytes(""))).hasSize(1);
    assertThat(check.findings(List.of(made, moved, removed), bytes(""))).isEmpty();
    assertThat(check.findings(List.of(made, moved, removed), bytes("moved-own-1-1"))).hasSize(1);
    assertThat(
            check.findings(
                List.of(made, call(1, 10, "remove own-1-1", "REFUSED ENOENT")), bytes("")))
        .hasSize(1);
  }

  @Test
  void aPowerLossExcusesOnlyNamesThatItsHostHadNotSent() {
    PowerLoss loss = new PowerLoss(1, 100, 200, 210);
    Check check = new NameCheck();
    Call synced = call(1, 0, "make own-1-1", "DONE");
    Call unsent = call(1, 150, "rename own-1-1 moved-own-1-1", "DONE");
    Call missed = call(1, 300, "remove moved-own-1-1", "REFUSED ENOENT");
    List<Call> calls = loss.ofNames(List.of(synced, unsent, missed));
    assertThat(check.findings(calls, bytes("own-1-1\n"))).isEmpty();
    assertThat(check.findings(calls, bytes(""))).hasSize(1);
    for (Call kept :
        List.of(
            synced, call(2, 150, "make own-2-1", "DONE"), call(1, 300, "make own-1-2", "DONE"))) {
      assertThat(check.findings(loss.ofNames(List.of(kept)), bytes(""))).hasSize(1);
    }
  }

  @Test
  void aChangeThatAnotherHostHasSeenSurvivesAPowerLoss() {
    PowerLoss loss = new PowerLoss(1, 100, 200, 210);
    Call set = call(1, 150, "set a 1.1", "DONE set");
    Call ownLook = call(1, 160, "get a 1.2", "DONE 1.1");
    Call otherLook = call(2, 160, "get a 2.1", "DONE 1.1");
    Check check = new RegisterCheck();
    assertThat(check.findings(loss.ofNames(List.of(set, ownLook)), bytes(""))).isEmpty();
    assertThat(check.findings(loss.ofNames(List.of(set, otherLook)), bytes(""))).hasSize(1);
  }

  @Test
  void aLostFileGivesNoOtherBytesAndTakesNoWrites() {
    PowerLoss loss = new PowerLoss(1, 100, 200, 210);
    Call written = call(1, 0, "write 0 1", "DONE");
    Call failed = call(2, 300, "read 0", "UNKNOWN EIO");
    Call zeros = call(2, 300, "read 0", "DONE 0");
    Check check = new BlockCheck(4096);
    assertThat(check.findings(loss.ofLostFile(List.of(written, failed)))).isEmpty();
    assertThat(check.findings(loss.ofLostFile(List.of(written, zeros)))).hasSize(1);
    assertThat(loss.acknowledgedInVain(List.of(call(2, 205, "write 1 1", "DONE")))).isEmpty();
    assertThat(loss.acknowledgedInVain(List.of(call(1, 300, "write 0 2", "DONE")))).isEmpty();
    assertThat(loss.acknowledgedInVain(List.of(call(2, 300, "write 1 1", "DONE")))).hasSize(1);
  }

  @Test
  void noMoreIsAcknowledgedThanAQuotaAllows() {
    Call first = call(1, 0, "fill 1-1 30", "DONE");
    Call removal = call(1, 10, "remove 1-1", "UNKNOWN EIO");
    Call second = call(2, 20, "fill 2-1 3", "DONE");
    Check check = new QuotaCheck();
    assertThat(check.findings(List.of(first, removal, second), bytes("2-1 12288\n"))).isEmpty();
    assertThat(check.findings(List.of(first, removal, second), bytes("2-1 0\n"))).hasSize(1);
    assertThat(check.findings(List.of(first, second))).hasSize(1);
  }

  @Test
  void everyPlanOpensWithEveryKindOfFault() {
    for (long seed = 0; seed < 20; seed++) {
      Plan plan = new Plan(seed, 3, 3, 2);
      List<Fault> faults = new ArrayList<>();
      while (plan.isOpening()) {
        faults.addAll(plan.next());
      }
      assertThat(faults).extracting(Fault::kind).contains(Fault.Kind.values());
    }
  }

  @Test
  void theExitCodeTellsLateFromWrong() {
    Report report = new Report(new PrintStream(OutputStream.nullOutputStream()));
    assertThat(report.summary()).isZero();
    report.late("no answer");
    assertThat(report.summary()).isEqualTo(3);
    report.finding("lost");
    assertThat(report.summary()).isEqualTo(1);
  }

  @Test
  void historiesOfRegistersAreLinearizable() {
    Call set = call(1, 0, "set a 1.1", "DONE set");
    Call early = call(2, 3, "get a 2.1", "DONE none");
    Call late = call(2, 10, "get a 2.2", "DONE 1.1");
    Check check = new RegisterCheck();
    assertThat(check.findings(List.of(set, early, late), bytes("a 1.1\n"))).isEmpty();
    assertThat(check.findings(List.of(set, early, late), bytes(""))).hasSize(1);
    Call stale = call(2, 10, "get a 2.2", "DONE none");
    assertThat(check.findings(List.of(set, stale), bytes("a 1.1\n"))).hasSize(1);
    // Two reads one after the other see a change under way in turn: the second goes back.
    Call slow = new Call(1, 0, 100, List.of("set", "a", "1.1"), Call.Outcome.DONE, List.of("set"));
    assertThat(
            check.findings(
                List.of(slow, late, call(3, 20, "get a 3.1", "DONE none")), bytes("a 1.1\n")))
        .singleElement()
        .asString()
        .startsWith("a is not linearizable");
  }

  @Test
  void whatHadNoAnswerMayHappenToARegisterLaterOrNever() {
    Call perhaps = call(1, 0, "set a 1.1", "UNKNOWN EIO");
    Call none = call(2, 10, "get a 2.1", "DONE none");
    Call there = call(2, 20, "get a 2.2", "DONE 1.1");
    Check check = new RegisterCheck();
    assertThat(check.findings(List.of(perhaps, none, there), bytes("a 1.1\n"))).isEmpty();
    assertThat(check.findings(List.of(perhaps, none), bytes(""))).isEmpty();
    Call removed = call(3, 30, "remove a 3.1", "DONE removed");
    assertThat(check.findings(List.of(perhaps, there, removed), bytes(""))).isEmpty();
    assertThat(check.findings(List.of(perhaps, there, removed), bytes("a 1.1\n"))).hasSize(1);
  }

  @Test
  void aRegisterIsMadeAndRemovedOnce() {
    Call made = call(1, 0, "make a 1.1", "DONE made");
    Call again = call(2, 0, "make a 2.1", "DONE made");
    Call exists = call(2, 0, "make a 2.1", "DONE exists");
    Check check = new RegisterCheck();
    assertThat(check.findings(List.of(made, exists), bytes("a 1.1\n"))).isEmpty();
    assertThat(check.findings(List.of(made, again), bytes("a 1.1\n"))).hasSize(1);
    Call removed = call(1, 10, "remove a 1.2", "DONE removed");
    assertThat(check.findings(List.of(made, removed), bytes(""))).isEmpty();
    assertThat(
            check.findings(
                List.of(made, removed, call(2, 10, "remove a 2.2", "DONE removed")), bytes("")))
        .hasSize(1);
  }
}
