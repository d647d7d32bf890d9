package io.regionfs.daemon;

import io.regionfs.meta.AllowanceService;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.InodeId;
import io.regionfs.store.LentMemory;
import java.time.Duration;
import java.util.List;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets the memory that this host lends follow the quotas. Files in directories that are delegated
 * to this node are under no quota, so nobody is asked about them.
 */
final class HomeQuotas implements AllowanceService {
  private final LentMemory lent;
  private final MetadataClient metadata;
  private final AllowanceService service;
  private volatile long version;

  /**
   * @param metadata the client of the mount, which knows the delegated directories
   * @param service gives up soon if the metadata service does not answer
   * @param patience how long programs wait for it; null: without limit
   */
  HomeQuotas(
      LentMemory lent,
      MetadataClient metadata,
      AllowanceService service,
      @Nullable Duration patience) {
    this.lent = lent;
    this.metadata = metadata;
    this.service = service;
    lent.limitBy(this, patience);
  }

  void changed(long newVersion, boolean limitBytes) {
    version = newVersion;
    lent.quotasChanged(newVersion, limitBytes ? this : null);
  }

  @Override
  public Allowance request(InodeId inode, long held, long least, long most) {
    long known = version;
    return metadata.isDelegated(inode)
        ? new Allowance(0, true, known, false)
        : service.request(inode, held, least, most);
  }

  @Override
  public List<InodeId> unsettled() {
    return service.unsettled();
  }

  @Override
  public void visitLimited(ObjLongConsumer<InodeId> use) {
    service.visitLimited(use);
  }
}
