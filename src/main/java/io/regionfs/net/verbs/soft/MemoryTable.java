package io.regionfs.net.verbs.soft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.security.SecureRandom;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * The registered memory of a device, by key. {@link MemoryKeys} never gives a key twice, so a peer
 * cannot use a key that it has learned for later memory. Look-ups take no lock and allocate no
 * objects; changes are synchronized.
 */
class MemoryTable {
  /** An entry in the linked list of a bucket. Entries are copied, never changed. */
  private record Node(SoftMemoryRegion region, @Nullable Node next) {}

  @GuardedBy("this")
  private final MemoryKeys keys = new MemoryKeys(new SecureRandom());

  private volatile AtomicReferenceArray<@Nullable Node> buckets = new AtomicReferenceArray<>(1024);
  private volatile int size;

  /** The memory with this key, or null. */
  @Nullable SoftMemoryRegion find(int key) {
    AtomicReferenceArray<@Nullable Node> table = buckets;
    for (Node n = table.get(key & (table.length() - 1)); n != null; n = n.next) {
      if (n.region.key() == key) {
        return n.region;
      }
    }
    return null;
  }

  /**
   * Returns an unused key. The caller holds this object's monitor until it has added a region with
   * this key.
   */
  @GuardedBy("this")
  int freeKey() {
    int key = 0;
    while (key == 0 || find(key) != null) {
      key = keys.next();
    }
    return key;
  }

  synchronized void add(SoftMemoryRegion region) {
    if (size > 2 * buckets.length()) {
      grow();
    }
    AtomicReferenceArray<@Nullable Node> table = buckets;
    int bucket = region.key() & (table.length() - 1);
    table.set(bucket, new Node(region, table.get(bucket)));
    size++;
  }

  private void grow() {
    AtomicReferenceArray<@Nullable Node> old = buckets;
    AtomicReferenceArray<@Nullable Node> wider = new AtomicReferenceArray<>(old.length() * 4);
    for (int i = 0; i < old.length(); i++) {
      for (Node n = old.get(i); n != null; n = n.next) {
        int bucket = n.region.key() & (wider.length() - 1);
        wider.set(bucket, new Node(n.region, wider.get(bucket)));
      }
    }
    buckets = wider;
  }

  synchronized void remove(SoftMemoryRegion region) {
    AtomicReferenceArray<@Nullable Node> table = buckets;
    int bucket = region.key() & (table.length() - 1);
    Node kept = null;
    for (Node n = table.get(bucket); n != null; n = n.next) {
      if (n.region == region) {
        size--;

      } else {
        kept = new Node(n.region, kept);
      }
    }
    table.set(bucket, kept);
  }

  int size() {
    return size;
  }
}
