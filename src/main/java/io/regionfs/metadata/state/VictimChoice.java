package io.regionfs.metadata.state;

import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.state.EvictionIndex.File;
import io.regionfs.metadata.state.EvictionIndex.Tree;
import io.regionfs.metadata.state.commands.EvictCommand;
import io.regionfs.metadata.state.commands.Leftovers;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quota.Use;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.Operation;
import io.regionfs.proto.QuotaAmount;
import io.regionfs.proto.Victim;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Chooses the least recently opened files that give a host or a quota room. Changes nothing. For
 * one state of the namespace.
 */
public final class VictimChoice {
  /** So many files are chosen at most beyond those that are needed at once. */
  private static final int MOST_AHEAD = 2_000;

  /** A quota keeps between one and two of these shares free. */
  private static final int QUOTA_SHARES = 32;

  /** But this reserve costs at most two of these shares of the files that may be evicted. */
  private static final int CACHE_SHARES = 16;

  /** The close of a file that was opened so recently may be on its way to the service. */
  private static final long CLOSING_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Inodes inodes;
  private final Quotas quotas;
  private final EvictionIndex index;
  private final long now;

  /**
   * @param bytes that the victims free
   * @param enough whether they free what is needed at once
   * @param closing whether further files may be closed in a moment
   */
  public record Chosen(List<Victim> victims, long bytes, boolean enough, boolean closing) {
    private static final Chosen NOT_NEEDED = new Chosen(List.of(), 0, true, false);
  }

  /**
   * @param gain what the removal of a file frees; {@link Use#NONE}: the file is of no use
   * @param spared the inodes that need the room
   * @param leftovers whether {@link Leftovers} are chosen too
   */
  private record Need(
      Predicate<Tree> trees,
      Function<Inode, Use> gain,
      Use least,
      Use most,
      List<Long> spared,
      boolean leftovers) {}

  /**
   * @param now in nanoseconds since 1970
   */
  public VictimChoice(Namespace names, EvictionIndex index, long now) {
    this.inodes = names.inodes();
    this.quotas = inodes.quotas();
    this.index = index;
    this.now = now;
  }

  /** The memory of all files that may be evicted, with their replicas not counted. */
  public long evictableBytes() {
    return evictable(tree -> true).bytes();
  }

  private Use evictable(Predicate<Tree> wanted) {
    return index.trees().stream()
        .filter(wanted)
        .map(tree -> new Use(tree.order.size(), tree.orderedBytes))
        .reduce(Use.NONE, Use::plus);
  }

  /** Files that free {@code most} bytes at a host, or as many as possible. */
  public Chosen atHost(int host, long least, long most, long spared) {
    NodeId id = new NodeId(host);
    return choose(
        new Need(
            tree -> true,
            file -> gainAt(id, file),
            new Use(0, least),
            new Use(0, most),
            List.of(spared),
            false));
  }

  private static Use gainAt(NodeId host, Inode file) {
    Layout layout = file.layout();
    int part = layout.partOf(host);
    if (part < 0) {
      return Use.NONE;
    }
    long bytes = file.allocatedBytes();
    return new Use(
        1,
        layout.hasSeveralParts() ? Math.min(bytes, layout.bytesIn(part, file.shownSize())) : bytes);
  }

  /**
   * The homes of the oldest eighth of the files, that of the oldest first.
   *
   * @param hosts those that count
   */
  public List<Integer> homesOfOldest(IntPredicate hosts) {
    Use eighth = new Use(evictable(tree -> true).inodes() / 8 + 1, 0);
    Function<Inode, Use> gain = file -> hosts.test(file.home()) ? Use.ONE_INODE : Use.NONE;
    return choose(new Need(tree -> true, gain, Use.NONE, eighth, List.of(), false)).victims.stream()
        .map(victim -> inodes.get(victim.getInode()).home())
        .distinct()
        .toList();
  }

  /** For the first quota that has no room for a command. No files if no eviction can be enough. */
  public Chosen forQuotas(Operation operation) {
    QuotaDemand demand = QuotaDemand.of(inodes, operation);
    for (Quota quota : demand.quotas()) {
      Use left = quotas.left(quota);
      if (!demand.use().fitsInto(left)) {
        Use least = lacking(demand.use(), left);
        Use reserve = reserve(quota);
        Use most = lacking(demand.use().plus(reserve).plus(reserve), left);
        Need need = need(quota, least, most, operation);
        Chosen chosen = choose(need);
        return chosen.enough || isEnoughWithEmptiedDirectories(chosen, need)
            ? chosen
            : new Chosen(List.of(), 0, false, chosen.closing);
      }
    }
    return Chosen.NOT_NEEDED;
  }

  /** Later rounds of eviction remove the directories that the victims leave empty. */
  private boolean isEnoughWithEmptiedDirectories(Chosen chosen, Need need) {
    Stream<Inode> victims = chosen.victims.stream().map(victim -> inodes.get(victim.getInode()));
    List<Directory> emptied =
        need.leftovers ? Leftovers.after(inodes, chosen.victims, need.spared) : List.of();
    return need.least.fitsInto(
        Stream.concat(victims, emptied.stream()).map(need.gain).reduce(Use.NONE, Use::plus));
  }

  /** Whether a quota that the command has used has less left than its reserve. */
  public boolean isShortAfter(Operation operation) {
    return !quotas.isEmpty()
        && QuotaDemand.of(inodes, operation).quotas().stream().anyMatch(this::isShort);
  }

  private boolean isShort(Quota quota) {
    Use left = quotas.left(quota);
    return !shareOf(quota).fitsInto(left) && !reserve(quota).fitsInto(left);
  }

  /** Files that fill up the reserve of such a quota. */
  public Chosen aheadOf(Operation operation) {
    QuotaDemand demand = QuotaDemand.of(inodes, operation);
    for (Quota quota : demand.quotas()) {
      if (isShort(quota)) {
        Use reserve = reserve(quota);
        return choose(
            need(quota, Use.NONE, lacking(reserve.plus(reserve), quotas.left(quota)), operation));
      }
    }
    return Chosen.NOT_NEEDED;
  }

  /**
   * What a holder that asks ahead should get at least. The usual small part of a nearly full quota
   * would cost it a commit for each file, and here more room can be made for others.
   */
  public QuotaAmount leastWithReserve(HostAllowance ask) {
    List<Quota> limiting = quotas.quotas(ask.getQuota(), ask.getUser());
    Use left = quotas.left(limiting);
    int holders = Math.max(1, inodes.delegations().busy().size());
    Use reserve = Use.NONE;
    for (Quota quota : limiting) {
      Use own = reserve(quota);
      reserve =
          new Use(Math.max(reserve.inodes(), own.inodes()), Math.max(reserve.bytes(), own.bytes()));
    }
    Use share = new Use(left.inodes() / holders, left.bytes() / holders).min(reserve.plus(reserve));
    return QuotaAmount.newBuilder()
        .setInodes(
            Math.max(
                ask.getLeast().getInodes(), Math.min(ask.getMost().getInodes(), share.inodes())))
        .setBytes(
            Math.max(ask.getLeast().getBytes(), Math.min(ask.getMost().getBytes(), share.bytes())))
        .build();
  }

  /** The most that a reserve can be. It needs no look at the trees. */
  private static Use shareOf(Quota quota) {
    return new Use(quota.maxInodes / QUOTA_SHARES, quota.maxBytes / QUOTA_SHARES);
  }

  private Use reserve(Quota quota) {
    Use cache = evictable(tree -> overlaps(tree, quota));
    return shareOf(quota).min(new Use(cache.inodes() / CACHE_SHARES, cache.bytes() / CACHE_SHARES));
  }

  private static Use lacking(Use wanted, Use left) {
    return new Use(lacking(wanted.inodes(), left.inodes()), lacking(wanted.bytes(), left.bytes()));
  }

  private static long lacking(long wanted, long left) {
    return wanted <= 0 || wanted <= left ? 0 : wanted - left;
  }

  private Need need(Quota quota, Use least, Use most, Operation operation) {
    List<Long> spared = new ArrayList<>(CommandDescription.of(operation).inodes());
    spared.add(QuotaDemand.of(inodes, operation).inode());
    return new Need(
        tree -> overlaps(tree, quota),
        file -> quotas.quotas(file.quota, file.uid).contains(quota) ? quotas.use(file) : Use.NONE,
        least,
        most,
        spared,
        index.evictsLeftovers());
  }

  private boolean overlaps(Tree tree, Quota quota) {
    return quota.directory == 0
        || (inodes.find(tree.top) instanceof Directory top
            && inodes.find(quota.directory) instanceof Directory limited
            && (inodes.isWithin(top, limited) || inodes.isWithin(limited, top)));
  }

  /** The next file of a tree, and those behind it. */
  private record Cursor(File file, Iterator<File> rest) {}

  private Chosen choose(Need need) {
    EvictCommand check = new EvictCommand(inodes, EvictReason.EVICT_REASON_ROOM, now);
    PriorityQueue<Cursor> next =
        new PriorityQueue<>(Comparator.comparing(Cursor::file, EvictionIndex.OLDEST_FIRST));
    List<Victim> victims = new ArrayList<>();
    Use freed = Use.NONE;
    boolean closing = false;
    index.trees().stream()
        .filter(need.trees)
        .forEach(tree -> {
          advance(next, tree.order.iterator());
          if (need.leftovers) {
            advance(next, tree.leftovers.iterator());
          }
        });
    while (!next.isEmpty()
        && (!need.least.fitsInto(freed)
            || (!need.most.fitsInto(freed) && victims.size() < MOST_AHEAD))) {
      Cursor cursor = next.remove();
      if (!cursor.file.regular && freed.inodes() >= need.most.inodes()) {
        continue; // leftovers free no bytes
      }
      advance(next, cursor.rest);
      Inode file = inodes.find(cursor.file.inode);
      Use gain = file == null || need.spared.contains(file.id) ? Use.NONE : need.gain.apply(file);
      if (file != null && !gain.equals(Use.NONE)) {
        Victim victim = check.victim(file, cursor.file.names);
        if (victim != null) {
          victims.add(victim);
          freed = freed.plus(gain);
        }
        closing |= file.opens != null && now - cursor.file.opened < CLOSING_NANOS;
      }
    }
    boolean useless = need.most.inodes() == 0 && freed.bytes() == 0; // only empty files
    return new Chosen(
        useless ? List.of() : victims, freed.bytes(), need.least.fitsInto(freed), closing);
  }

  private static void advance(PriorityQueue<Cursor> next, Iterator<File> files) {
    if (files.hasNext()) {
      next.add(new Cursor(files.next(), files));
    }
  }
}
