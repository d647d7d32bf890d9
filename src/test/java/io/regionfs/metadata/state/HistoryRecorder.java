package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.zip.GZIPOutputStream;

/**
 * Wrote the resource history.gz for {@link StateBeforeLayoutsTest}. It must run with the jar of
 * commit b45da8c:
 *
 * <pre>java -cp regionfs-*-all.jar HistoryRecorder.java history.gz</pre>
 *
 * <p>The file has some rounds. Each has a snapshot, then the number of commands, then each command
 * with its reply and the fingerprint after it. A last snapshot follows.
 */
final class HistoryRecorder {
  private static final int HOSTS = 4;
  private static final int ROUNDS = 3;
  private static final int COMMANDS = 400;

  private final Random random = new Random(34);
  private final MetaReplicaState replicaState = new MetaReplicaState();
  private final Map<String, Integer> outcomes = new TreeMap<>();
  private long sequence;

  public static void main(String[] arguments) throws IOException {
    try (var out = new DataOutputStream(new GZIPOutputStream(new FileOutputStream(arguments[0])))) {
      new HistoryRecorder().write(out);
    }
  }

  private void write(DataOutputStream out) throws IOException {
    Operation.Builder session = Operation.newBuilder();
    session.getOpenSessionBuilder();
    replicaState.apply(command(session));
    for (int host = 1; host <= HOSTS; host++) {
      replicaState.apply(command(join(host)));
    }
    out.writeInt(ROUNDS);
    for (int round = 0; round < ROUNDS; round++) {
      snapshot(out);
      out.writeInt(COMMANDS);
      for (int i = 0; i < COMMANDS; i++) {
        Command command = command(operation());
        Reply reply = replicaState.apply(command);
        String kind = command.getOperation().getOperationCase() + " " + reply.getErrno();
        outcomes.merge(kind, 1, Integer::sum);
        command.writeDelimitedTo(out);
        reply.writeDelimitedTo(out);
        out.writeLong(replicaState.read(Namespace::fingerprint));
      }
    }
    snapshot(out);
    System.out.println(outcomes);
  }

  private void snapshot(DataOutputStream out) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      snapshot.writeTo(bytes);
    }
    out.writeInt(bytes.size());
    bytes.writeTo(out);
  }

  private Command command(Operation.Builder operation) {
    return Command.newBuilder()
        .setClientId(7)
        .setSequence(++sequence)
        .setAcknowledged(Math.max(0, sequence - 5))
        .setStamp(ProtoConversions.time(sequence * 1_000_000_000L))
        .setOperation(operation)
        .build();
  }

  private int host() {
    return 1 + random.nextInt(HOSTS);
  }

  /** Mostly one of these hosts. */
  private int host(List<Integer> likely) {
    return likely.isEmpty() || random.nextInt(6) == 0
        ? host()
        : likely.get(random.nextInt(likely.size()));
  }

  private ByteString name() {
    return ByteString.copyFromUtf8("f" + random.nextInt(30));
  }

  private Attributes file() {
    Query.Builder query = Query.newBuilder();
    query.getLookupBuilder().setParent(1).setName(name());
    return replicaState.read(names -> names.query(query.build())).getAttributes();
  }

  private static Operation.Builder join(int host) {
    Operation.Builder operation = Operation.newBuilder();
    operation
        .getAddNodeBuilder()
        .setName("host" + host)
        .setKey(host)
        .setRpcAddress("10.0.0.1:1")
        .setDataAddress("10.0.0.1:2")
        .setFollowsFiles(true)
        .setKnowsCopies(true)
        .setStaysForCopies(true);
    return operation;
  }

  private Operation.Builder operation() {
    Operation.Builder operation = Operation.newBuilder();
    Attributes file = file();
    for (int tries = 0; tries < 2 && file.getCopiesCount() == 0; tries++) {
      Attributes other = file();
      file = other.getInode() == 0 ? file : other;
    }
    long inode = file.getInode();
    boolean striped = file.getStripeHostsCount() > 0;
    int home = host(striped ? file.getStripeHostsList() : List.of(file.getHome()));
    ByteString replicas = ByteString.copyFromUtf8("regionfs.replicas");
    // Nodes never gave a striped file copies.
    switch (striped ? random.nextInt(12) : random.nextInt(20)) {
      case 0, 1, 2 -> create(operation.getCreateBuilder());
      case 3 -> operation.getRemoveBuilder().setParent(1).setName(name());
      case 4, 5 -> operation.mergeFrom(join(host()).build());
      case 6 -> operation.getExpireNodeBuilder().setNode(host());
      case 7 -> operation.getSettleBuilder().setInode(inode).setSize(random.nextInt(9));
      case 8 -> operation.getOpenBuilder().setInode(inode).setNode(host()).setWrite(true);
      case 9, 10, 11 ->
          operation
              .getMoveFileBuilder()
              .setInode(inode)
              .setFrom(home)
              .setTo(host())
              .setCtime(random.nextInt(8) == 0 ? ProtoConversions.time(1) : file.getCtime());
      case 12, 13, 14, 15 ->
          operation
              .getSetCopiesBuilder()
              .setInode(inode)
              .setHome(home)
              .addAllCopies(
                  random.ints(random.nextInt(3), 1, HOSTS + 1).distinct().boxed().toList());
      case 16, 17 ->
          operation
              .getTakeHomeBuilder()
              .setInode(inode)
              .setFrom(home)
              .setTo(host(file.getCopiesList()))
              .setLost(random.nextBoolean())
              .setAdoptsCopies(random.nextInt(4) > 0);
      case 18 ->
          operation
              .getSetXattrBuilder()
              .setInode(inode)
              .setName(replicas)
              .setValue(ByteString.copyFromUtf8(String.valueOf(1 + random.nextInt(3))));
      default -> operation.getRemoveXattrBuilder().setInode(inode).setName(replicas);
    }
    return operation;
  }

  private void create(Create.Builder create) {
    create.setParent(1).setName(name()).setType(FileType.FILE_TYPE_FILE).setHome(host());
    create.setReplicas(random.nextInt(4));
    if (random.nextBoolean()) {
      create.setStripeBytes(1 << 16).addStripeHosts(create.getHome()).addStripeHosts(host());
    }
  }
}
