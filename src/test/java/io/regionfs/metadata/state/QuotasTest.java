package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.errno;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.proto.Allowance;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.QuotaDifference;
import io.regionfs.proto.QuotaUse;
import io.regionfs.proto.QuotasChecked;
import io.regionfs.proto.QuotasQuery;
import io.regionfs.proto.Reply;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SetAttributes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What counts for the quotas of directories and users, and what they refuse. */
class QuotasTest {
  private static final Errno DONE = Errno.of(0);
  private static final int OWNER = 7;

  private final Tree tree = new Tree();
  private final long home = inode(tree.directory(ROOT, "home"));
  private final long mine = inode(tree.directory(home, "mine"));

  private static void done(Reply reply) {
    assertThat(reply.getErrno()).as(reply.getDetail()).isZero();
  }

  private static void refused(Errno errno, Reply reply) {
    assertThat(errno(reply)).as(reply.getDetail()).isEqualTo(errno).isNotEqualTo(DONE);
  }

  private List<QuotaUse> listed() {
    List<QuotaUse> all = new ArrayList<>();
    QuotasQuery.Builder query = QuotasQuery.newBuilder();
    boolean more = true;
    while (more) {
      Reply reply = tree.namespace.query(Query.newBuilder().setQuotas(query).build());
      for (QuotaUse use : reply.getQuotas().getQuotasList()) {
        all.add(use);
        query.setAfterDirectory(Math.max(query.getAfterDirectory(), use.getDirectory()));
        query.setAfterUser(use.getUser());
      }
      more = reply.getQuotas().getMore();
    }
    return all;
  }

  private long used(long directory) {
    return listed().stream()
        .filter(use -> use.getDirectory() == directory)
        .findFirst()
        .orElseThrow()
        .getInodes();
  }

  @Test
  void nothingMoreIsCreatedAtTheLimit() {
    done(tree.quota(mine, 3));
    done(tree.file(mine, "a"));
    done(tree.symlink(mine, "b"));
    long sub = inode(tree.directory(mine, "sub"));
    refused(Errno.EDQUOT, tree.file(mine, "c"));
    refused(Errno.EDQUOT, tree.directory(sub, "c"));
    done(tree.file(home, "c"));
    done(tree.unlink(mine, "a"));
    done(tree.file(sub, "c"));
    refused(Errno.EDQUOT, tree.file(sub, "d"));
  }

  @Test
  void whatIsThereCountsAndMayBeTooMuch() {
    for (int i = 0; i < 5; i++) {
      done(tree.file(mine, "f" + i));
    }
    done(tree.quota(mine, 2));
    assertThat(used(mine)).isEqualTo(5);
    refused(Errno.EDQUOT, tree.file(mine, "g"));
    done(tree.quota(mine, 0));
    assertThat(listed()).isEmpty();
    done(tree.file(mine, "g"));
  }

  @Test
  void allQuotasAboveApply() {
    done(tree.quota(mine, 10));
    done(tree.quota(home, 3));
    assertThat(used(home)).as("the directory itself").isEqualTo(1);
    done(tree.file(mine, "a"));
    done(tree.file(mine, "b"));
    refused(Errno.EDQUOT, tree.file(mine, "c"));
    assertThat(used(mine)).isEqualTo(2);
    assertThat(used(home)).isEqualTo(3);
    done(tree.quota(home, 0));
    done(tree.file(mine, "c"));
    assertThat(used(mine)).isEqualTo(3);
  }

  @Test
  void aMovedDirectoryTakesItsUseAlong() {
    long other = inode(tree.directory(ROOT, "other"));
    long sub = inode(tree.directory(mine, "sub"));
    done(tree.file(sub, "a"));
    done(tree.file(sub, "b"));
    done(tree.quota(mine, 10));
    done(tree.quota(other, 2));
    refused(Errno.EDQUOT, tree.rename(mine, "sub", other, "sub"));
    assertThat(used(mine)).isEqualTo(3);
    done(tree.quota(other, 3));
    done(tree.rename(mine, "sub", other, "sub"));
    assertThat(used(mine)).isZero();
    assertThat(used(other)).isEqualTo(3);
    done(tree.unlink(sub, "a"));
    assertThat(used(other)).isEqualTo(2);
  }

  @Test
  void exchangedDirectoriesExchangeTheirUse() {
    long other = inode(tree.directory(ROOT, "other"));
    long one = inode(tree.directory(mine, "one"));
    done(tree.file(one, "a"));
    done(tree.file(other, "two"));
    done(tree.quota(mine, 2));
    done(tree.quota(other, 2));
    done(tree.rename(mine, "one", other, "two", 2));
    assertThat(used(mine)).isEqualTo(1);
    assertThat(used(other)).isEqualTo(2);
  }

  @Test
  void aFileHasNamesUnderOneQuotaOnly() {
    long file = inode(tree.file(mine, "a"));
    done(tree.quota(mine, 10));
    refused(Errno.EXDEV, tree.link(file, home, "b"));
    done(tree.link(file, mine, "b"));
    assertThat(used(mine)).isEqualTo(1);
    refused(Errno.EXDEV, tree.rename(mine, "b", home, "b"));
    done(tree.unlink(mine, "a"));
    done(tree.rename(mine, "b", home, "b"));
    assertThat(used(mine)).isZero();
  }

  @Test
  void aDirectoryWithAFileThatHasANameOutsideGetsNoQuota() {
    long file = inode(tree.file(mine, "a"));
    done(tree.link(file, home, "b"));
    Reply refusal = tree.quota(mine, 10);
    refused(Errno.EXDEV, refusal);
    assertThat(refusal.getDetail()).contains("'a'");
    assertThat(tree.namespace.inodes().quotas().isEmpty()).isTrue();
    done(tree.quota(home, 10)); // has both names
    refused(Errno.EXDEV, tree.quota(mine, 10));
    done(tree.unlink(home, "b"));
    done(tree.quota(mine, 10));
    assertThat(used(mine)).isEqualTo(1);
  }

  @Test
  void aRemovedFileCountsUntilItIsClosed() {
    done(tree.join("n", 1));
    long file = inode(tree.file(mine, "a"));
    done(tree.quota(mine, 1));
    done(tree.open(file, 1, false));
    done(tree.unlink(mine, "a"));
    refused(Errno.EDQUOT, tree.file(mine, "b"));
    done(tree.rmdir(home, "mine"));
    assertThat(listed()).isEmpty();
    done(tree.close(file, 1));
    assertThat(tree.namespace.inodes().quotas().isEmpty()).isTrue();
  }

  @Test
  void whatAUserOwnsCounts() {
    done(tree.userQuota(OWNER, 4));
    assertThat(listed()).extracting(QuotaUse::getInodes).containsExactly(2L);
    done(tree.file(ROOT, "a"));
    long second = inode(tree.file(mine, "b"));
    refused(Errno.EDQUOT, tree.file(ROOT, "c"));
    done(tree.create(Tree.creation(ROOT, "c", FileType.FILE_TYPE_FILE).setUid(9)));
    long others = inode(tree.create(Tree.creation(ROOT, "d", FileType.FILE_TYPE_FILE).setUid(9)));
    refused(Errno.EDQUOT, tree.set(SetAttributes.newBuilder().setInode(others).setUid(OWNER)));
    done(tree.set(SetAttributes.newBuilder().setInode(second).setUid(9)));
    done(tree.set(SetAttributes.newBuilder().setInode(others).setUid(OWNER)));
    done(tree.userQuota(OWNER, 0));
    done(tree.file(ROOT, "e"));
  }

  private Allowance ask(long file, long least, long most) {
    RequestAllowance.Builder ask =
        RequestAllowance.newBuilder().setInode(file).setLeast(least).setMost(most);
    return tree.run(Operation.newBuilder().setRequestAllowance(ask)).getAllowance();
  }

  /** A home that is away gives nothing back soon. */
  @Test
  void homesThatAskAheadMayGiveSomethingBack() {
    long one = inode(tree.file(mine, "a"));
    long other = inode(tree.file(mine, "b"));
    assertThat(ask(one, 1, 2).getUnlimited()).isTrue();
    done(tree.bytesQuota(mine, 8 << 20));
    assertThat(ask(one, 1 << 20, 4 << 20).getBytes()).isBetween(1L << 20, 2L << 20);
    assertThat(ask(other, 7 << 20, 7 << 20).getOthersAhead()).isFalse();
    done(tree.join("n", 1));
    Allowance refused = ask(other, 7 << 20, 7 << 20);
    assertThat(refused.getBytes()).isZero();
    assertThat(refused.getOthersAhead()).isTrue();
    assertThat(ask(one, 1 << 20, 1 << 20).getBytes()).isEqualTo(1 << 20);
    assertThat(ask(other, 7 << 20, 7 << 20).getBytes()).isEqualTo(7 << 20);
  }

  private QuotasChecked check(boolean repair) {
    Reply reply =
        repair
            ? tree.run(Operation.newBuilder().setRepairQuotas(Ping.getDefaultInstance()))
            : tree.namespace.query(
                Query.newBuilder().setCheckQuotas(Ping.getDefaultInstance()).build());
    return reply.getQuotasChecked();
  }

  @Test
  void aCheckFindsAndRepairsWhatIsWrong() {
    long file = inode(tree.file(mine, "a"));
    done(tree.quota(mine, 10));
    done(tree.quota(home, 10));
    assertThat(check(false).getDifferencesList()).isEmpty();
    tree.namespace.inodes().quotas().count(mine, new Quota.Use(2, 5), 1);
    tree.namespace.inodes().recharge(tree.namespace.inodes().get(file), home);
    QuotasChecked found = check(false);
    assertThat(found.getMisplaced()).isEqualTo(1);
    assertThat(found.getDifferencesList())
        .extracting(difference -> difference.getQuota().getInodes(), QuotaDifference::getInodes)
        .containsExactly(tuple(4L, 2L), tuple(3L, 0L));
    assertThat(check(true).getDifferencesCount()).isEqualTo(2);
    assertThat(check(false).getDifferencesList()).isEmpty();
    assertThat(check(false).getMisplaced()).isZero();
    assertThat(used(mine)).isEqualTo(1);
  }

  @Test
  void rootAndFilesHaveNoQuota() {
    refused(Errno.EINVAL, tree.userQuota(0, 5));
    refused(Errno.ENOTDIR, tree.quota(inode(tree.file(ROOT, "f")), 5));
    refused(Errno.ENOENT, tree.quota(999, 5));
  }

  @Test
  void aListHasThePathsAndComesInParts() {
    int users = QuotaList.MOST_AT_ONCE + 10;
    done(tree.quota(ROOT, 100));
    done(tree.quota(mine, 7));
    for (int user = 1; user <= users; user++) {
      done(tree.userQuota(user, user));
    }
    List<QuotaUse> all = listed();
    assertThat(all).hasSize(users + 2);
    assertThat(all.get(0).getPath()).isEqualTo(Tree.bytes("/"));
    assertThat(all.get(1).getPath()).isEqualTo(Tree.bytes("/home/mine"));
    assertThat(all.get(1).getMaxInodes()).isEqualTo(7);
    assertThat(all.get(users + 1).getUser()).isEqualTo(users);
  }
}
