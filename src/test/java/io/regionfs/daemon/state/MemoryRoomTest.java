package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class MemoryRoomTest {
  private static final long MIB = 1 << 20;
  private static final MemoryRoom GROUP =
      new MemoryRoom(300 * MIB, 200 * MIB, true, "the group is small", "raise it");
  private static final MemoryRoom MACHINE =
      new MemoryRoom(300 * MIB, 100 * MIB, false, "others lend", "unmount others");

  @Test
  void whatIsAskedForFitsOrIsRefused() {
    assertThat(GROUP.budget(200 * MIB, 900 * MIB, 0))
        .isEqualTo(new MemoryRoom.Budget(200 * MIB, ""));
    assertThatThrownBy(() -> GROUP.budget(301 * MIB, 900 * MIB, 0))
        .isInstanceOf(CommandException.class)
        .hasMessageContainingAll("--memory 301 MiB", "small", "--memory 200M or less", "raise it");
    assertThatThrownBy(() -> MACHINE.budget(301 * MIB, 900 * MIB, 0))
        .hasMessageContainingAll("others lend", "--memory 300M or less", "unmount others");
  }

  @Test
  void whatMayGetTheNodeKilledIsLowered() {
    MemoryRoom.Budget lowered = GROUP.budget(250 * MIB, 900 * MIB, 0);
    assertThat(lowered.bytes()).isEqualTo(200 * MIB);
    assertThat(lowered.remark()).contains("200 MiB instead of --memory 250 MiB", "raise it");
    MemoryRoom.Budget shared = MACHINE.budget(250 * MIB, 900 * MIB, 0);
    assertThat(shared.bytes()).isEqualTo(250 * MIB);
    assertThat(shared.remark()).contains("others lend");
  }

  @Test
  void theDefaultIsHalfOfWhatIsLeft() {
    assertThat(GROUP.budget(0, 900 * MIB, 0).bytes()).isEqualTo(100 * MIB);
    assertThat(GROUP.budget(0, 900 * MIB, 0).note()).contains("small");
    assertThat(GROUP.budget(0, 900 * MIB, 0).remark()).isEmpty();
    assertThat(GROUP.budget(0, 100 * MIB, 0)).isEqualTo(new MemoryRoom.Budget(50 * MIB, ""));
    assertThat(MACHINE.budget(0, 900 * MIB, 0)).isEqualTo(new MemoryRoom.Budget(150 * MIB, ""));
  }

  @Test
  void whoHasFilesAlwaysStarts() {
    assertThat(GROUP.budget(900 * MIB, 900 * MIB, 250 * MIB).bytes()).isEqualTo(250 * MIB);
    MemoryRoom none = new MemoryRoom(0, 0, true, "full", "raise it");
    assertThat(none.budget(0, 0, 5 * MIB).bytes()).isEqualTo(5 * MIB);
    assertThatThrownBy(() -> none.budget(0, 9 * MIB, 0)).hasMessageContainingAll("full", "raise");
  }

  @Test
  void whatOthersLendIsNotLentTwice() throws IOException {
    long all = MemoryRoom.of(0, List.of()).sureBytes();
    MemoryPromises.Lender other =
        new MemoryPromises.Lender(Path.of("/other"), 0, 900 * MIB, 64 * MIB);
    MemoryPromises.Lender alive =
        new MemoryPromises.Lender(Path.of("/alive"), ProcessHandle.current().pid(), 128 * MIB, 0);
    assertThat(MemoryRoom.of(0, List.of(other, alive)).sureBytes())
        .isLessThanOrEqualTo(all - 128 * MIB);
  }
}
