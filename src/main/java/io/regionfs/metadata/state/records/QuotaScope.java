package io.regionfs.metadata.state.records;

import io.regionfs.proto.HostAllowance;

/**
 * Names the quotas that a file counts for.
 *
 * @param nearest the nearest directory above the file that has a quota; 0: none
 * @param user the owner; 0 may stand for any user without a quota
 */
public record QuotaScope(long nearest, int user) {
  public static QuotaScope of(HostAllowance allowance) {
    return new QuotaScope(allowance.getQuota(), allowance.getUser());
  }

  public HostAllowance.Builder allowance() {
    return HostAllowance.newBuilder().setQuota(nearest).setUser(user);
  }
}
