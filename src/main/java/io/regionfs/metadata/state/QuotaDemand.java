package io.regionfs.metadata.state;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.metadata.state.commands.QuotaCommands;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quota.Use;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.CopyUp;
import io.regionfs.proto.Create;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SetAttributes;
import java.util.List;

/**
 * The room that a command needs, and in which quotas.
 *
 * @param inode that needs it; 0: a new one
 */
record QuotaDemand(List<Quota> quotas, Use use, long inode) {
  private static final QuotaDemand NONE = new QuotaDemand(List.of(), Use.NONE, 0);

  static QuotaDemand of(Inodes inodes, Operation operation) {
    CommandDescription command = CommandDescription.of(operation);
    Inode moved = Footprint.moved(inodes, command);
    try {
      if (moved != null && command.target() != null) {
        return moving(inodes, moved, command.target().directory());
      }
      return switch (operation.getOperationCase()) {
        case CREATE -> of(inodes, operation.getCreate());
        case REQUEST_ALLOWANCE -> of(inodes, operation.getRequestAllowance());
        case SET_ATTRIBUTES -> of(inodes, operation.getSetAttributes());
        case COPY_UP -> of(inodes, operation.getCopyUp());
        default -> NONE;
      };
    } catch (RefusedException refusal) {
      return NONE; // the command fails for another reason
    }
  }

  private static QuotaDemand of(Inodes inodes, Create create) {
    long nearest = inodes.quotas().within(inodes.directory(create.getParent()));
    return new QuotaDemand(inodes.quotas().quotas(nearest, create.getUid()), Use.ONE_INODE, 0);
  }

  private static QuotaDemand of(Inodes inodes, RequestAllowance ask) {
    Inode file = inodes.get(ask.getInode());
    return new QuotaDemand(
        inodes.quotas().quotas(file.quota, file.uid),
        new Use(0, ask.getLeast() - ask.getHeld()),
        file.id);
  }

  private static QuotaDemand of(Inodes inodes, CopyUp copy) {
    Inode file = inodes.get(copy.getOriginal());
    Use bytes = new Use(0, copy.getBytes().getAllocatedBytes());
    return new QuotaDemand(inodes.quotas().quotas(file.quota, file.uid), bytes, file.id);
  }

  private static QuotaDemand of(Inodes inodes, SetAttributes change) {
    Inode inode = inodes.get(change.getInode());
    Quota quota = change.hasUid() ? inodes.quotas().ofUser(change.getUid()) : null;
    return quota == null
        ? NONE
        : new QuotaDemand(List.of(quota), inodes.quotas().use(inode), inode.id);
  }

  private static QuotaDemand moving(Inodes inodes, Inode inode, long parent) {
    List<Quota> entered = inodes.quotas().chain(inodes.quotas().within(inodes.directory(parent)));
    entered.removeAll(inodes.quotas().chain(inode.quota));
    return new QuotaDemand(entered, new QuotaCommands(inodes).size(inode), inode.id);
  }
}
