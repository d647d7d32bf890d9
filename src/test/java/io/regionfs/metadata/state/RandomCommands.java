package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.bytes;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.Acl;
import io.regionfs.metadata.state.records.AclTest;
import io.regionfs.proto.AddReplica;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.Command;
import io.regionfs.proto.Dropped;
import io.regionfs.proto.EndLocks;
import io.regionfs.proto.EndSessions;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.ExportFile;
import io.regionfs.proto.Exporter;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Found;
import io.regionfs.proto.LayoutRecord;
import io.regionfs.proto.Link;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.LockMarkList;
import io.regionfs.proto.Open;
import io.regionfs.proto.OpenSession;
import io.regionfs.proto.Operation;
import io.regionfs.proto.PartRecord;
import io.regionfs.proto.Remove;
import io.regionfs.proto.RemoveXattr;
import io.regionfs.proto.Rename;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.SetCopies;
import io.regionfs.proto.SetQuota;
import io.regionfs.proto.SetXattr;
import io.regionfs.proto.Settle;
import io.regionfs.proto.TakeHome;
import io.regionfs.proto.Time;
import java.util.ArrayList;
import java.util.List;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.RandomDistribution;
import net.jqwik.api.Tuple;

/**
 * Commands of all kinds about few things, so that they meet: 30 inodes, four names, three nodes,
 * two clients. The clock jumps by an hour, forth and back.
 */
final class RandomCommands {
  private static final int NODES = 3;
  private static final long SECOND = 1_000_000_000L;
  private static final long HOUR = 3_600 * SECOND;
  private static final long DAY = 24 * HOUR;
  private static final Arbitrary<Long> INODE =
      Arbitraries.frequencyOf(
          Tuple.of(2, Arbitraries.longs().between(1, 6)),
          Tuple.of(2, Arbitraries.longs().between(7, 14)),
          Tuple.of(1, Arbitraries.longs().between(15, 30)));
  private static final Arbitrary<ByteString> NAME =
      Arbitraries.of("a", "b", "c", "d").map(Tree::bytes);
  private static final Arbitrary<Integer> NODE = Arbitraries.integers().between(1, NODES);
  private static final Arbitrary<Boolean> FLAG = Arbitraries.of(true, false);
  private static final Arbitrary<Integer> NUMBER = Arbitraries.integers().between(0, 5);

  /** Directories first: most commands need one. */
  private static final Arbitrary<Long> PARENT =
      Arbitraries.frequencyOf(
          Tuple.of(3, Arbitraries.just(Tree.ROOT)),
          Tuple.of(4, Arbitraries.of(2L, 3L)),
          Tuple.of(1, INODE));

  private static final List<Command> BEGINNING = beginning();

  private RandomCommands() {}

  /**
   * Begins with three members, two directories and a file, so that there is something to change.
   */
  static Arbitrary<List<Command>> lists(int size) {
    return commands()
        .list()
        .ofMaxSize(size)
        .withSizeDistribution(RandomDistribution.uniform())
        .map(commands -> {
          List<Command> all = new ArrayList<>(BEGINNING);
          all.addAll(commands);
          return all;
        });
  }

  private static List<Command> beginning() {
    Tree tree = new Tree();
    tree.run(Tree.openSession(7));
    tree.run(Tree.openSession(-8));
    for (int node = 1; node <= NODES; node++) {
      tree.join("n" + node, node);
    }
    tree.directory(Tree.ROOT, "a");
    tree.directory(2, "b");
    tree.file(Tree.ROOT, "c");
    return List.copyOf(tree.history);
  }

  static Arbitrary<Command> commands() {
    Arbitrary<Long> stamps =
        Arbitraries.frequencyOf(
            Tuple.of(
                8,
                Arbitraries.longs().between(1, 50).map(seconds -> 100 * HOUR + seconds * SECOND)),
            Tuple.of(1, Arbitraries.of(99 * HOUR, 101 * HOUR)),
            Tuple.of(1, Arbitraries.of(0L, 100 * HOUR + 3 * DAY)));
    Arbitrary<Long> sequences = Arbitraries.longs().between(1, 100);
    return Combinators.combine(
            operations(), stamps, Arbitraries.of(0L, 0L, 0L, 7L, -8L), sequences, NUMBER)
        .as((operation, stamp, client, sequence, back) ->
            Command.newBuilder()
                .setStamp(ProtoConversions.time(stamp))
                .setClientId(client)
                .setSequence(client == 0 ? 0 : sequence)
                .setAcknowledged(client == 0 ? 0 : Math.max(0, sequence - 3 - back))
                .setOperation(operation)
                .build());
  }

  static Arbitrary<Operation> operations() {
    return Arbitraries.frequencyOf(
        Tuple.of(12, names()),
        Tuple.of(8, opens()),
        Tuple.of(8, locks()),
        Tuple.of(4, attributes()),
        Tuple.of(3, exports()),
        Tuple.of(4, quotas()),
        Tuple.of(3, copies()),
        Tuple.of(3, layouts()),
        Tuple.of(1, service()));
  }

  private static Arbitrary<Operation> names() {
    Arbitrary<Operation> create =
        Combinators.combine(
                PARENT, NAME, Arbitraries.of(1, 1, 1, 2, 2, 2, 3, 4, 7), NODE, NUMBER, NUMBER)
            .as((parent, name, type, home, open, number) -> {
              FileType kind = FileType.forNumber(type);
              var made = Tree.creation(parent, name.toStringUtf8(), kind).setUid(home);
              if (kind == FileType.FILE_TYPE_FILE) {
                made.setHome(home);
                if (open == 4) {
                  made.setExporter(Exporter.newBuilder().setPid(9).setStart(1));
                }
                if (open < 3) {
                  made.setOpenBy(home).setOpenForWrite(open > 0);
                  made.setUnnamed(number == 5).setLinkable(open > 0);
                }
              } else if (kind == FileType.FILE_TYPE_BLOCK_DEVICE) {
                made.setDevice(number);
              }
              return Operation.newBuilder().setCreate(made).build();
            });
    Arbitrary<Operation> link =
        Combinators.combine(INODE, PARENT, NAME)
            .as((inode, parent, name) ->
                Operation.newBuilder()
                    .setLink(Link.newBuilder().setInode(inode).setParent(parent).setName(name))
                    .build());
    Arbitrary<Operation> remove =
        Combinators.combine(PARENT, NAME, FLAG)
            .as((parent, name, directory) ->
                Operation.newBuilder()
                    .setRemove(
                        Remove.newBuilder().setParent(parent).setName(name).setDirectory(directory))
                    .build());
    Arbitrary<Operation> rename =
        Combinators.combine(PARENT, NAME, PARENT, NAME, Arbitraries.of(0, 0, 0, 1, 2, 2))
            .as((from, old, to, name, flags) ->
                Operation.newBuilder()
                    .setRename(
                        Rename.newBuilder()
                            .setOldParent(from)
                            .setOldName(old)
                            .setNewParent(to)
                            .setNewName(name)
                            .setFlags(flags))
                    .build());
    return Arbitraries.frequencyOf(
        Tuple.of(4, create), Tuple.of(1, link), Tuple.of(2, remove), Tuple.of(2, rename));
  }

  /** Of directories and of those users that own something; and what homes need. */
  private static Arbitrary<Operation> quotas() {
    Arbitrary<Operation> set =
        Combinators.combine(
                PARENT,
                NODE,
                FLAG,
                Arbitraries.of(0L, 1L, 3L, 8L, 20L),
                Arbitraries.of(0L, 4L, 9L).injectNull(0.4))
            .as((directory, user, ofUser, files, bytes) -> {
              SetQuota.Builder quota =
                  SetQuota.newBuilder()
                      .setDirectory(ofUser ? 0 : directory)
                      .setUser(ofUser ? user : 0)
                      .setMaxInodes(files);
              if (bytes != null) {
                quota.setMaxBytes(bytes);
              }
              return Operation.newBuilder().setSetQuota(quota).build();
            });
    Arbitrary<Operation> request =
        Combinators.combine(INODE, NUMBER, NUMBER, NUMBER, Arbitraries.of(0, 1, 2))
            .as((inode, held, more, ahead, host) ->
                Operation.newBuilder()
                    .setRequestAllowance(
                        RequestAllowance.newBuilder()
                            .setInode(inode)
                            .setHost(host)
                            .setHeld(held)
                            .setLeast(held + more)
                            .setMost(held + more + ahead))
                    .build());
    return Arbitraries.oneOf(set, request);
  }

  private static Arbitrary<Operation> layouts() {
    Arbitrary<PartRecord> part =
        Combinators.combine(NODE, NODE.set().ofMaxSize(1), NODE.set().ofMaxSize(1))
            .as((primary, inSync, syncing) ->
                PartRecord.newBuilder()
                    .setPrimary(primary)
                    .addAllInSync(inSync)
                    .addAllSyncing(syncing)
                    .build());
    return Combinators.combine(
            INODE, NODE, Arbitraries.integers().between(0, 1), part.list().ofMaxSize(2), FLAG)
        .as((inode, node, version, parts, lost) -> {
          LayoutRecord.Builder layout = LayoutRecord.newBuilder().setVersion(version);
          parts.forEach(one -> layout.addParts(one.toBuilder().setStart(layout.getPartsCount())));
          return Operation.newBuilder()
              .setChangeLayout(
                  ChangeLayout.newBuilder()
                      .setInode(inode)
                      .setNode(node)
                      .setLayout(layout)
                      .setLost(lost))
              .build();
        });
  }

  private static Arbitrary<Operation> copies() {
    Arbitrary<Operation> set =
        Combinators.combine(INODE, NODE, NODE.set().ofMaxSize(2))
            .as((inode, home, hosts) ->
                Operation.newBuilder()
                    .setSetCopies(
                        SetCopies.newBuilder().setInode(inode).setHome(home).addAllCopies(hosts))
                    .build());
    Arbitrary<Operation> take =
        Combinators.combine(INODE, NODE, NODE, FLAG)
            .as((inode, from, to, lost) ->
                Operation.newBuilder()
                    .setTakeHome(
                        TakeHome.newBuilder().setInode(inode).setFrom(from).setTo(to).setLost(lost))
                    .build());
    Arbitrary<Operation> dropped =
        Combinators.combine(NODE, INODE.set().ofMaxSize(4))
            .as((node, inodes) ->
                Operation.newBuilder()
                    .setDropped(Dropped.newBuilder().setNode(node).addAllInodes(inodes))
                    .build());
    return Arbitraries.frequencyOf(Tuple.of(3, set), Tuple.of(1, take), Tuple.of(3, dropped));
  }

  private static Arbitrary<Time> times() {
    return Arbitraries.of(-1, 0, 1, 40)
        .map(seconds -> ProtoConversions.time(100 * HOUR + seconds * HOUR));
  }

  private static Arbitrary<Settle> values() {
    return Combinators.combine(INODE, NUMBER, times(), times())
        .as((inode, size, mtime, ctime) ->
            Settle.newBuilder()
                .setInode(inode)
                .setSize(size)
                .setAllocatedBytes(size)
                .setMtime(mtime)
                .setCtime(ctime)
                .build());
  }

  private static Arbitrary<Operation> opens() {
    Arbitrary<Operation> open =
        Combinators.combine(INODE, NODE, FLAG)
            .as((inode, node, write) ->
                Operation.newBuilder()
                    .setOpen(Open.newBuilder().setInode(inode).setNode(node).setWrite(write))
                    .build());
    Arbitrary<Operation> close =
        Combinators.combine(values(), NODE, FLAG, FLAG, times().injectNull(0.5))
            .as((values, node, write, settled, atime) -> {
              Close.Builder made =
                  Close.newBuilder().setInode(values.getInode()).setNode(node).setWrite(write);
              if (settled) {
                made.setSettled(values);
              }
              if (atime != null) {
                made.setAtime(atime);
              }
              return Operation.newBuilder().setClose(made).build();
            });
    Arbitrary<Operation> settle =
        values().map(values -> Operation.newBuilder().setSettle(values).build());
    Arbitrary<Operation> closeFiles =
        close
            .map(Operation::getClose)
            .list()
            .ofMaxSize(3)
            .map(closes ->
                Operation.newBuilder()
                    .setCloseFiles(CloseFiles.newBuilder().addAllCloses(closes))
                    .build());
    return Arbitraries.oneOf(open, close, closeFiles, settle);
  }

  /** Of the file and the first few inodes, by two owners of each node. */
  private static Arbitrary<Operation> locks() {
    Arbitrary<FileLock> lock =
        Combinators.combine(
                Arbitraries.longs().between(4, 7), NODE, NUMBER, NUMBER, Arbitraries.of(1, 2, 3))
            .as((inode, node, range, request, kind) ->
                FileLock.newBuilder()
                    .setInode(inode)
                    .setNode(node)
                    .setOwner(range % 2)
                    .setFlock(request == 5)
                    .setKind(LockKind.forNumber(kind))
                    .setFirst(request == 5 ? 0 : range * 3L)
                    .setLast(request == 5 ? Long.MAX_VALUE : range * 3L + 4)
                    .setPid(node)
                    .setRequest(request)
                    .build());
    // Of other inodes: a logged lock of a marked file needs a leader's verdict.
    Arbitrary<LockMark> mark =
        lock.map(one ->
            LockMark.newBuilder()
                .setInode(one.getInode() + 4)
                .setNode(one.getNode())
                .setNumber(one.getRequest())
                .build());
    return Arbitraries.frequencyOf(
        Tuple.of(3, mark.map(one -> Operation.newBuilder().setAddLockMark(one).build())),
        Tuple.of(
            1,
            mark.map(one ->
                Operation.newBuilder()
                    .setEndLockMarks(LockMarkList.newBuilder().addMarks(one))
                    .build())),
        Tuple.of(8, lock.map(one -> Operation.newBuilder().setLock(one).build())),
        Tuple.of(2, lock.map(one -> Operation.newBuilder().setCancelLock(one).build())),
        Tuple.of(
            1,
            lock.map(one ->
                Operation.newBuilder()
                    .setEndLocks(
                        EndLocks.newBuilder()
                            .setInode(one.getInode())
                            .setNode(one.getNode())
                            .setOwner(one.getOwner())
                            .setFlock(one.getFlock()))
                    .build())));
  }

  private static Arbitrary<Operation> attributes() {
    Arbitrary<Operation> set =
        Combinators.combine(INODE, NUMBER, NUMBER)
            .as((inode, mode, uid) -> {
              SetAttributes.Builder change = SetAttributes.newBuilder().setInode(inode);
              if (mode > 0) {
                change.setMode(mode);
              }
              if (uid > 2) {
                change.setUid(uid).setGid(uid);
              }
              change.setMtimeNow(uid == 1);
              return Operation.newBuilder().setSetAttributes(change).build();
            });
    Arbitrary<Operation> setXattr =
        Combinators.combine(INODE, NAME, NUMBER, Arbitraries.of(0, 0, 1, 2))
            .as((inode, name, value, flags) ->
                Operation.newBuilder()
                    .setSetXattr(
                        SetXattr.newBuilder()
                            .setInode(inode)
                            .setName(name)
                            .setValue(bytes("v" + value))
                            .setFlags(flags))
                    .build());
    Arbitrary<Operation> removeXattr =
        Combinators.combine(INODE, NAME)
            .as((inode, name) ->
                Operation.newBuilder()
                    .setRemoveXattr(RemoveXattr.newBuilder().setInode(inode).setName(name))
                    .build());
    return Arbitraries.oneOf(set, setXattr, removeXattr, acls());
  }

  private static Arbitrary<Operation> acls() {
    Arbitrary<ByteString> values =
        Arbitraries.of(
            AclTest.list("u::7 g::5 o::1"),
            AclTest.list("u::7 u:5:6 g::5 m::4 o::0"),
            AclTest.list("u::6 g::5 g:8:7 m::7 o::0"),
            AclTest.list("u::6 g::5"));
    return Combinators.combine(
            INODE, Arbitraries.of(Acl.ACCESS, Acl.DEFAULT), values.injectNull(0.2))
        .as((inode, name, value) ->
            value == null
                ? Operation.newBuilder()
                    .setRemoveXattr(RemoveXattr.newBuilder().setInode(inode).setName(name))
                    .build()
                : Operation.newBuilder()
                    .setSetXattr(
                        SetXattr.newBuilder().setInode(inode).setName(name).setValue(value))
                    .build());
  }

  private static Arbitrary<Operation> exports() {
    Arbitrary<Operation> export =
        Combinators.combine(INODE, NUMBER)
            .as((inode, pid) -> {
              ExportFile.Builder made = ExportFile.newBuilder().setInode(inode);
              if (pid > 0) {
                made.setExporter(Exporter.newBuilder().setPid(pid).setStart(5));
              }
              return Operation.newBuilder().setExportFile(made).build();
            });
    Arbitrary<Operation> end =
        INODE.map(inode -> Operation.newBuilder().setEndExport(inode).build());
    return Arbitraries.frequencyOf(Tuple.of(2, export), Tuple.of(1, end));
  }

  private static Arbitrary<Operation> service() {
    Arbitrary<Operation> join =
        Combinators.combine(NODE, NUMBER)
            .as((node, key) -> Tree.joining("n" + node, key == 5 ? 77 : node));
    Arbitrary<Operation> expire =
        NODE.map(node ->
            Operation.newBuilder().setExpireNode(ExpireNode.newBuilder().setNode(node)).build());
    Arbitrary<Operation> forget =
        NODE.map(node -> Operation.newBuilder().setForgetNode(node).build());
    Arbitrary<Operation> rest =
        NUMBER
            .map(number ->
                switch (number) {
                  case 0 ->
                      Operation.newBuilder()
                          .setFound(Found.newBuilder().setClusterId("c" + number).setUid(3));
                  case 1 ->
                      Operation.newBuilder()
                          .setAddReplica(AddReplica.newBuilder().setId(2).setDisk(5));
                  case 2 ->
                      Operation.newBuilder().setEndSessions(EndSessions.newBuilder().addClients(7));
                  case 3 ->
                      Operation.newBuilder()
                          .setOpenSession(OpenSession.newBuilder().setClusterId("c0"));
                  default ->
                      Operation.newBuilder().setOpenSession(OpenSession.getDefaultInstance());
                })
            .map(Operation.Builder::build);
    return Arbitraries.frequencyOf(
        Tuple.of(4, join), Tuple.of(1, expire), Tuple.of(1, forget), Tuple.of(2, rest));
  }
}
