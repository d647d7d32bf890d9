package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.SmallRead;
import io.regionfs.net.rpc.Payload;
import io.regionfs.proto.CachedAt;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The hosts in the layout of a sealed file. */
final class HomeSource implements PieceSource {
  private final FetchContext context;
  private final Peers peers;
  private final Attributes file;
  private final AtomicReference<@Nullable Region> region = new AtomicReference<>();

  HomeSource(FetchContext context, Attributes file) {
    this.context = context;
    this.peers = context.peers();
    this.file = file;
  }

  @Override
  public List<CachedAt> join(long number) {
    return context.host().isOnlyPrimary(file) ? List.of() : peers.join(file, number, 0, false);
  }

  @Override
  public SmallRead readAtTracker(long number, Payload bytes) {
    if (file.layout().hasSeveralParts()
        || context.host().isOnlyPrimary(file)
        || peers.isSilent(file.home())
        || !isQuick()) {
      return SmallRead.NOTHING;
    }
    SmallRead read = peers.regions().joinAndReadSmall(file, peers.own(file.inode(), number), bytes);
    context.cached().counts().sourceBytes().add(read.arrived() ? file.size() : 0);
    return new SmallRead(read.arrived(), peers.others(read.holders()));
  }

  @Override
  public void read(Range range, PieceTarget target, long since) {
    int length = range.length();
    byte[] all =
        PieceSource.isAllOfSmall(file, range) && !file.layout().hasSeveralParts()
            ? context
                .host()
                .regions()
                .readSmall(List.of(file.inode()), file.home())
                .get(file.inode())
            : null;
    if (all != null && all.length == length) {
      RawMemory.put(target.address(), all, 0, length);
    } else {
      target.transfer(
          length,
          buffer -> region().read(range.offset(), length, buffer, ReadSink.into(buffer, length)));
    }
  }

  @Override
  public boolean isQuick() {
    return peers.living().contains(file.home());
  }

  @Override
  @SuppressWarnings("MustBeClosedChecker") // closed in close()
  public Region region() {
    Region known = region.get();
    if (known != null) {
      return known;
    }
    Region opened = context.host().regions().open(file.inode(), file.layout(), false);
    known = region.compareAndExchange(null, opened);
    if (known == null) {
      return opened;
    }
    opened.close();
    return known;
  }

  @Override
  public void close() {
    Region opened = region.get();
    if (opened != null) {
      opened.close();
    }
  }
}
