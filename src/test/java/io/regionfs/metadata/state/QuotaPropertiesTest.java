package io.regionfs.metadata.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quota.Use;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.proto.Command;
import io.regionfs.proto.RequestAllowance;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

/** After any commands, the use of each quota is what a count of everything gives. */
class QuotaPropertiesTest {
  @Provide
  Arbitrary<List<Command>> commands() {
    return RandomCommands.lists(150);
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void theUseIsWhatACountGives(@ForAll("commands") List<Command> commands) {
    Namespace namespace = new Namespace();
    for (Command command : commands) {
      Map<Quota, Use> before = used(namespace);
      namespace.apply(command);
      Map<Quota, Use> counted = count(namespace.inodes());
      Map<Quota, Use> used = used(namespace);
      used.forEach((quota, use) ->
          assertThat(use)
              .as("%s after %s", quota.record(), command)
              .isEqualTo(counted.getOrDefault(quota, Use.NONE)));
      if (mustKeepLimits(command)) {
        used.forEach((quota, use) -> checkLimit(quota, before.getOrDefault(quota, Use.NONE), use));
      }
      checkNearest(namespace.inodes(), namespace.inodes().get(Tree.ROOT), 0);
    }
  }

  /**
   * Who founds a cluster gets its root without being asked for room, and what a home uses already
   * counts in any case.
   */
  private static boolean mustKeepLimits(Command command) {
    RequestAllowance request = command.getOperation().getRequestAllowance();
    return !command.getOperation().hasSetQuota()
        && !command.getOperation().hasFound()
        && request.getHeld() == 0;
  }

  private static void checkLimit(Quota quota, Use before, Use after) {
    boolean kept =
        (after.inodes() <= before.inodes()
                || quota.maxInodes == 0
                || after.inodes() <= quota.maxInodes)
            && (after.bytes() <= before.bytes()
                || quota.maxBytes == 0
                || after.bytes() <= quota.maxBytes);
    assertThat(kept).as("%s had %s", quota.record(), before).isTrue();
  }

  private static Map<Quota, Use> used(Namespace namespace) {
    Map<Quota, Use> used = new HashMap<>();
    namespace.inodes().quotas().all().forEach(quota -> used.put(quota, quota.use()));
    return used;
  }

  private static Map<Quota, Use> count(Inodes inodes) {
    Quotas quotas = inodes.quotas();
    Map<Quota, Use> counted = new HashMap<>();
    for (Inode one = inodes.table().after(0); one != null; one = inodes.table().after(one.id)) {
      Use use = quotas.use(one);
      quotas.quotas(one.quota, one.uid).forEach(quota -> counted.merge(quota, use, Use::plus));
    }
    return counted;
  }

  /** What has one name counts for the nearest quota above this name. */
  private static void checkNearest(Inodes inodes, Inode inode, long nearest) {
    if (inode.isDirectory() || inode.links == 1) {
      assertThat(inode.quota).as("inode %d", inode.id).isEqualTo(nearest);
    }
    if (inode instanceof Directory directory) {
      boolean limited = inodes.quotas().isLimited(inode.id);
      directory.visitAfter(
          0,
          entry -> {
            checkNearest(inodes, inodes.of(entry), limited ? inode.id : nearest);
            return true;
          });
    }
  }
}
