package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.RequestAllowance;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The quotas of the directories that are delegated to this node. Safe for use by many threads. */
public interface DelegatedQuotas {
  /** No directory is ever delegated. */
  DelegatedQuotas NONE = new DelegatedQuotas() {};

  /**
   * The quotas have changed.
   *
   * @param users those that have a quota now
   */
  default void changed(long version, Set<Integer> users) {}

  /**
   * Decides how much memory this host may use for a file, as {@link AllowanceService#request}.
   *
   * @return null if the service has to decide. It then knows all earlier commands about the file.
   */
  default AllowanceService.@Nullable Allowance allow(RequestAllowance request) {
    return null;
  }

  /** Whether the file is here, and a quota is known to limit its memory. Does not wait. */
  default boolean isLimited(InodeId file) {
    return false;
  }

  /** Returns when the service has committed all commands, and the return of these allowances. */
  default void returnAllowances(List<HostAllowance> allowances) {}
}
