package io.regionfs.net.verbs.lanes;

import io.regionfs.net.verbs.MemoryAlias;
import io.regionfs.net.verbs.RegisteredMemory;
import java.util.List;
import java.util.function.Consumer;

/**
 * Memory that is registered with each device of a host. Its keys are those of the first device.
 *
 * @param copies by link
 * @param onClose makes the fabric forget it
 */
record MirroredMemory(List<RegisteredMemory> copies, Consumer<MirroredMemory> onClose)
    implements RegisteredMemory {
  @Override
  public long address() {
    return copies.get(0).address();
  }

  @Override
  public long length() {
    return copies.get(0).length();
  }

  @Override
  public long remoteAddress() {
    return copies.get(0).remoteAddress();
  }

  @Override
  public int localKey() {
    return copies.get(0).localKey();
  }

  @Override
  public int remoteKey() {
    return copies.get(0).remoteKey();
  }

  @Override
  public boolean hasOwnMapping() {
    return copies.stream().anyMatch(RegisteredMemory::hasOwnMapping);
  }

  @Override
  public boolean isPinned() {
    return copies.stream().anyMatch(RegisteredMemory::isPinned);
  }

  MemoryAlias aliasAt(int link) {
    RegisteredMemory copy = copies.get(link);
    return new MemoryAlias(remoteAddress(), length(), copy.remoteAddress(), copy.remoteKey());
  }

  @Override
  public void close() {
    onClose.accept(this); // first: the device gives its key to the next registration
    copies.forEach(RegisteredMemory::close);
  }
}
