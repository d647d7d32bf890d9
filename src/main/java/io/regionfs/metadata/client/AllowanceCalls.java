package io.regionfs.metadata.client;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.AllowanceService;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.proto.AllowanceList;
import io.regionfs.proto.AllowancesQuery;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;

/**
 * Asks how much memory a home may use for its files: first the node's delegated directories, then
 * the metadata service.
 */
final class AllowanceCalls implements AllowanceService {
  private final Commands commands;
  private final Function<Query.Builder, Reply> queries;
  private final NodeId home;
  private final Supplier<DelegatedDirectories> delegated;

  AllowanceCalls(
      Commands commands,
      Function<Query.Builder, Reply> queries,
      NodeId home,
      Supplier<DelegatedDirectories> delegated) {
    this.delegated = delegated;
    this.commands = commands;
    this.queries = queries;
    this.home = home;
  }

  @Override
  public Allowance request(InodeId inode, long held, long least, long most) {
    Operation.Builder operation = Operations.requestAllowance(inode, held, least, most);
    operation.getRequestAllowanceBuilder().setHost(home.value());
    Allowance own = delegated.get().quotas().allow(operation.getRequestAllowance());
    return own != null ? own : send(operation);
  }

  @Override
  public boolean isKnownLimited(InodeId inode) {
    return delegated.get().quotas().isLimited(inode);
  }

  private Allowance send(Operation.Builder operation) {
    Reply reply;
    try {
      reply = commands.send(operation);
    } catch (FsException e) {
      if (e.errno() == Errno.EBUSY) { // the part is moving
        throw new FsException(Errno.EAGAIN, String.valueOf(e.getMessage()), e);
      }
      throw e;
    }
    io.regionfs.proto.Allowance allowance = reply.getAllowance();
    return new Allowance(
        allowance.getBytes(),
        allowance.getUnlimited(),
        allowance.getQuotasVersion(),
        allowance.getOthersAhead());
  }

  @Override
  public List<InodeId> unsettled() {
    List<InodeId> all = new ArrayList<>();
    visit(false, (inode, bytes) -> all.add(inode));
    return all;
  }

  @Override
  public void visitLimited(ObjLongConsumer<InodeId> use) {
    visit(true, use);
  }

  private void visit(boolean all, ObjLongConsumer<InodeId> use) {
    AllowancesQuery.Builder query = AllowancesQuery.newBuilder().setHome(home.value()).setAll(all);
    AllowanceList part;
    do {
      part = queries.apply(Query.newBuilder().setAllowances(query)).getAllowances();
      for (int i = 0; i < part.getInodesCount(); i++) {
        use.accept(new InodeId(part.getInodes(i)), part.getBytes(i));
      }
      query.setAfter(part.getLast());
    } while (part.getMore());
  }
}
