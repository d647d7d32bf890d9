package io.regionfs.metadata.state.records;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.EndLapsedWrites;
import io.regionfs.proto.SnapshotMember;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The nodes that have joined. A node is identified by its key, which it keeps over restarts, and so
 * keeps its number. Two living nodes cannot have the same name. When a node joins, nodes that ended
 * more than a day ago are removed if they have the bytes of no file. Their numbers are not given to
 * other nodes.
 */
public final class Nodes {
  private static final int MAX_NAME = 255;
  private static final int MAX_PORT = 65_535;
  private static final Pattern ADDRESS =
      Pattern.compile("(\\d{1,3}(\\.\\d{1,3}){3}|\\[[0-9a-f:]{2,39}(%\\w{1,15})?]):\\d{1,5}");

  private static final long REMEMBERED_NANOS = 86_400_000_000_000L;

  private final Inodes inodes;
  private final TreeMap<Integer, Member> byId = new TreeMap<>();
  private final Map<Long, Member> byKey = new HashMap<>();
  private final LapsedWrites lapsedWrites = new LapsedWrites();
  private int lastId;
  private long version;

  public Nodes(Inodes inodes) {
    this.inodes = inodes;
  }

  /** A node that has joined at least once. */
  public static final class Member {
    private final int id;

    private final TreeSet<Long> opens = new TreeSet<>();
    private AddNode identity;
    private boolean living = true;

    /** Older nodes do not say when they have opened their files again. */
    private boolean reportsReopening;

    /** The time when the node left or its lease expired; 0 while it lives. */
    private long ended;

    /**
     * Whether its lease has expired, and it has not left. This is only reported, and not in the
     * fingerprint, because the snapshots of 0.10.0 lack it.
     */
    private boolean silent;

    private Member(int id, AddNode identity) {
      this.id = id;
      this.identity = identity;
    }

    public int id() {
      return id;
    }

    public AddNode identity() {
      return identity;
    }

    public boolean isLiving() {
      return living;
    }

    /** Whether it is a host that has ended without leaving. */
    public boolean isSilentHost() {
      return silent && !identity.getProgram();
    }

    /** The command that ends its lapsed writes, unless it joins or ends first. */
    public EndLapsedWrites endOfLapsedWrites() {
      return EndLapsedWrites.newBuilder()
          .setNode(id)
          .setIncarnation(identity.getIncarnation())
          .setLostLeases(identity.getLostLeases())
          .setLiving(living)
          .build();
    }

    /** The inodes that the node has open. */
    public Stream<Long> opens() {
      return opens.stream();
    }
  }

  /**
   * Adds a new node, or one that has returned. EEXIST if another living node has the name, EBUSY if
   * another living process has the key, ENOTCONN if the process that returns has been replaced.
   */
  public Member add(AddNode identity, CommandTime now) {
    check(identity);
    Member known = byKey.get(identity.getKey());
    if (known != null) {
      checkSuccession(known, identity);
    }
    forget(now, identity.getKey());
    Member namesake = living(identity.getName());
    if (namesake != null && namesake != known) {
      throw new RefusedException(
          Errno.EEXIST,
          "a node named "
              + identity.getName()
              + " is a member already, at "
              + namesake.identity.getRpcAddress()
              + ": give this one another name, or wait until that one's lease has run out");
    }
    version++;
    if (known == null) {
      known =
          put(
              new Member(
                  isForgotten(identity.getNode()) ? identity.getNode() : ++lastId, identity));
    }
    known.identity = identity;
    known.living = true;
    known.ended = 0;
    known.silent = false;
    known.reportsReopening =
        identity.hasLostLeases() && now.revision() >= CommandRevision.KEEPS_LAPSED_WRITES;
    return known;
  }

  /** Of two processes that the leader has admitted at the same time, only the first gets in. */
  private static void checkSuccession(Member known, AddNode joining) {
    long incarnation = known.identity.getIncarnation();
    if (joining.getNode() != 0 && joining.getIncarnation() != incarnation) {
      throw new RefusedException(Errno.ENOTCONN, replacedBy(known.identity));
    }
    boolean hasEnded =
        !known.living || (joining.hasReplaces() && joining.getReplaces() == incarnation);
    if (isNewProcess(joining, known.identity) && !hasEnded) {
      throw new RefusedException(Errno.EBUSY, stillMember(known.identity));
    }
  }

  /**
   * Whether another process than the earlier one joins for the first time. Older nodes do not say.
   */
  public static boolean isNewProcess(AddNode joining, AddNode earlier) {
    return joining.getNode() == 0
        && joining.getIncarnation() != 0
        && joining.getIncarnation() != earlier.getIncarnation();
  }

  /** Why a new process has to wait. */
  public static String stillMember(AddNode earlier) {
    return "host "
        + earlier.getName()
        + " at "
        + earlier.getRpcAddress()
        + " has the same identity and is still a member: try again when its lease has ended";
  }

  /** Why an earlier process is refused. */
  public static String replacedBy(AddNode later) {
    return "host "
        + later.getName()
        + " at "
        + later.getRpcAddress()
        + " has joined with this node's identity: if it is a clone, unmount it and give it an empty"
        + " state directory; then mount here again";
  }

  private Member put(Member member) {
    byId.put(member.id, member);
    byKey.put(member.identity.getKey(), member);
    return member;
  }

  /**
   * Removes nodes that ended more than a day ago and have the bytes of no file, except the one that
   * is joining.
   */
  private void forget(CommandTime now, long joining) {
    Iterator<Member> members = byId.values().iterator();
    while (members.hasNext()) {
      Member member = members.next();
      member.ended = now.limit(member.ended);
      boolean old = !member.living && now.nanos() - member.ended > REMEMBERED_NANOS;
      boolean empty = !inodes.isHome(member.id) && copiesAt(member) == 0;
      // Under another number, it could neither send its last commands nor be released.
      boolean holds =
          now.revision() >= CommandRevision.KEEPS_HOLDERS
              && inodes.delegations().holdsAny(member.id);
      if (old && member.identity.getKey() != joining && empty && !holds) {
        members.remove();
        lapsedWrites.endAll(member.id);
        byKey.remove(member.identity.getKey());
      }
    }
  }

  /**
   * A forgotten node gets another number when it returns, and drops its copies. These may be all
   * that is left of their files.
   */
  private int copiesAt(Member member) {
    return member.identity.getStaysForCopies() ? inodes.layouts().backupsAt(member.id) : 0;
  }

  /** Removes a node that has ended. EBUSY if it has not, ENOTEMPTY if it has bytes of files. */
  public void forget(int id) {
    Member member = byId.get(id);
    if (member == null) {
      return;
    }
    if (member.living) {
      throw new RefusedException(Errno.EBUSY, "it is at work");
    }
    int files = inodes.countAtHome(id);
    if (files > 0) {
      throw new RefusedException(
          Errno.ENOTEMPTY, "the bytes of " + files + " files are in its memory");
    }
    if (copiesAt(member) > 0) {
      throw new RefusedException(
          Errno.ENOTEMPTY,
          "it has copies of "
              + copiesAt(member)
              + " files. Their homes replace these soon, unless they are away too");
    }
    inodes.dropped(id, inodes.dead(id, Integer.MAX_VALUE));
    byId.remove(id);
    lapsedWrites.endAll(id);
    byKey.remove(member.identity.getKey());
    version++;
  }

  /** Whether the log that is being replayed has a living node from before 0.9.0. */
  public boolean hasOldMember() {
    return livingWithout(node -> !isOld(node)) != null;
  }

  public static boolean isOld(AddNode node) {
    return node.getRelease() == 0 && !node.getKnowsCacheOptions();
  }

  /** A living node that lacks the ability; null: there is none. */
  public @Nullable Member livingWithout(Predicate<AddNode> ability) {
    for (Member member : byId.values()) {
      if (member.living && !ability.test(member.identity)) {
        return member;
      }
    }
    return null;
  }

  /** Whether a node that knows layouts has joined. It does so only after all replicas know them. */
  public boolean anyKnowsLayouts() {
    return byId.values().stream().anyMatch(member -> member.identity.getKnowsLayouts());
  }

  /** Whether this number belonged to a node that was removed. */
  public boolean isForgotten(int id) {
    return id > 0 && id <= lastId && !byId.containsKey(id);
  }

  private static void check(AddNode identity) {
    boolean named = !identity.getName().isEmpty() && identity.getName().length() <= MAX_NAME;
    if (!named || identity.getKey() == 0) {
      throw new RefusedException(
          Errno.EINVAL, "a node needs a name of 1 to 255 characters and a key");
    }
    checkAddress(identity.getRpcAddress());
    checkAddress(identity.getDataAddress());
  }

  /** Checks the form of an address, because every node will parse it. */
  private static void checkAddress(String address) {
    if (!ADDRESS.matcher(address).matches()
        || Integer.parseInt(address.substring(address.lastIndexOf(':') + 1)) > MAX_PORT) {
      throw new RefusedException(Errno.EINVAL, "a node needs addresses of the form IP:PORT");
    }
  }

  private @Nullable Member living(String name) {
    for (Member member : byId.values()) {
      if (member.living && member.identity.getName().equals(name)) {
        return member;
      }
    }
    return null;
  }

  public void expire(int id, boolean silent, long now) {
    Member member = byId.get(id);
    if (member != null) {
      member.silent = silent && (member.living || member.silent);
    }
    if (member != null && member.living) {
      member.living = false;
      member.ended = now;
      version++;
    }
  }

  /** The service's clock was set forward or back. Nodes have been away for as long as before. */
  public void clockStepped(long nanos) {
    for (Member member : byId.values()) {
      member.ended += member.living ? 0 : nanos;
    }
  }

  /** Does something as if a node had not ended yet. */
  public <T> T asLiving(int id, Supplier<T> action) {
    Member member = byId.get(id);
    if (member == null || member.living) {
      return action.get();
    }
    member.living = true;
    try {
      return action.get();
    } finally {
      member.living = false;
    }
  }

  public boolean isLiving(int id) {
    Member member = byId.get(id);
    return member != null && member.living;
  }

  public @Nullable Member find(int id) {
    return byId.get(id);
  }

  /** For messages. */
  public String nameOf(int id) {
    Member member = find(id);
    return member == null ? "host number " + id : member.identity.getName();
  }

  public @Nullable Member withKey(long key) {
    return byKey.get(key);
  }

  public Collection<Member> all() {
    return byId.values();
  }

  /** Grows with every change of the list. */
  public long version() {
    return version;
  }

  public void opened(int id, long inode) {
    Member member = byId.get(id);
    if (member != null) {
      member.opens.add(inode);
    }
  }

  public void closed(int id, long inode) {
    Member member = byId.get(id);
    if (member != null) {
      member.opens.remove(inode);
    }
  }

  public LapsedWrites lapsedWrites() {
    return lapsedWrites;
  }

  /** Whether files stay unsettled because of this node; see {@link LapsedWrites}. */
  public boolean hasLapsedWrites(int id) {
    return lapsedWrites.hasNode(id);
  }

  public void onWriteLapsed(int id, long file) {
    Member member = byId.get(id);
    if (member != null && member.reportsReopening) {
      lapsedWrites.add(id, file);
    }
  }

  public void endLapsedWrites(EndLapsedWrites end) {
    Member member = byId.get(end.getNode());
    if (member != null && member.endOfLapsedWrites().equals(end)) {
      lapsedWrites.endAll(member.id);
    }
  }

  /** Removes the list of what the node had open, and returns it. */
  public List<Long> forgetOpens(int id) {
    Member member = byId.get(id);
    if (member == null) {
      return List.of();
    }
    List<Long> opened = List.copyOf(member.opens);
    member.opens.clear();
    return opened;
  }

  public void addTo(Fingerprint print) {
    print.add(lastId).add(version);
    for (Member member : byId.values()) {
      print.add(member.id).add(member.ended).add(member.identity.toByteString());
      lapsedWrites.filesOf(member.id).forEach(print::add);
    }
  }

  public int lastId() {
    return lastId;
  }

  public List<SnapshotMember> records() {
    List<SnapshotMember> records = new ArrayList<>(byId.size());
    for (Member member : byId.values()) {
      records.add(
          SnapshotMember.newBuilder()
              .setNode(member.id)
              .setIdentity(member.identity)
              .setLiving(member.living)
              .setEnded(member.ended)
              .setSilent(member.silent)
              .setReportsReopening(member.reportsReopening)
              .addAllLapsedWrites(lapsedWrites.filesOf(member.id))
              .build());
    }
    return records;
  }

  /** Restores a node. What it has open is restored with the inodes. */
  public void restore(SnapshotMember record) {
    Member member = put(new Member(record.getNode(), record.getIdentity()));
    member.living = record.getLiving();
    member.ended = record.getEnded();
    member.silent = record.getSilent();
    member.reportsReopening = record.getReportsReopening();
    record.getLapsedWritesList().forEach(file -> lapsedWrites.add(member.id, file));
  }

  public void restore(int last, long listVersion) {
    lastId = last;
    version = listVersion;
  }
}
