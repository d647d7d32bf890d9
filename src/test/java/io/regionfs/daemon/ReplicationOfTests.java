package io.regionfs.daemon;

import io.regionfs.delegation.OwnRegions;
import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.replication.FileHomes;
import io.regionfs.replication.HeldJournals;
import io.regionfs.store.LentMemory;

/** How a node connects replication with the metadata service, for tests of other packages. */
public final class ReplicationOfTests {
  private ReplicationOfTests() {}

  public static FileHomes homes(MetadataClient metadata, Membership membership) {
    return new FileHomesAtService(metadata, membership);
  }

  public static HeldJournals.Service journals(
      MetadataClient metadata, Membership membership, LentMemory memory) {
    return new JournalsAtService(metadata, membership.node(), memory);
  }

  public static OwnRegions regions(LentMemory memory) {
    return new DelegatedRegions(memory);
  }
}
