package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.memory.ShortenedMapping;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.soft.SeatedDevice;
import io.regionfs.proto.Attach;
import io.regionfs.proto.ChangeWord;
import io.regionfs.proto.Expose;
import io.regionfs.proto.Exposure;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Store;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class LentBufferTest {
  private static HomeCall exposing(boolean write) {
    return HomeCall.newBuilder()
        .setExpose(Expose.newBuilder().setLength(8).setWrite(write))
        .build();
  }

  private static void refuses(LentBuffer lent, HomeCall call, Access access, Errno errno) {
    assertThatThrownBy(() -> lent.answer(call, access))
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Test
  void aReadOnlyHostGetsNoKeyThatWrites() throws IOException {
    HomeCall attach =
        HomeCall.newBuilder().setInode(2).setAttach(Attach.getDefaultInstance()).build();
    try (SeatedDevice device = new SeatedDevice(AtomicCapability.GLOBAL);
        Fabric fabric = device.open()) {
      try (LentBuffer lent = new LentBuffer(ByteBuffer.allocateDirect(64), fabric)) {
        Exposure writable =
            lent.answer(exposing(true), Access.REMOTE_WRITE).getExposures().getExposures(0);
        int slotKey = lent.answer(attach, Access.REMOTE_WRITE).getAttached().getSlotKey();
        for (Access access : new Access[] {Access.REMOTE_READ, Access.READ_ONLY_HOSTS}) {
          Exposure readable = lent.answer(exposing(false), access).getExposures().getExposures(0);
          assertThat(readable.getWritable()).isFalse();
          assertThat(readable.getKey()).isNotEqualTo(writable.getKey());
          assertThat(lent.answer(attach, access).getAttached().getSlotKey()).isNotEqualTo(slotKey);
          refuses(lent, exposing(true), access, Errno.EROFS);
        }
      }
      assertThat(fabric.registrations()).isZero();
    }
  }

  @Test
  void aChangeOfAMissingPageFails() throws IOException {
    long missing = ShortenedMapping.PAGE;
    Store store =
        Store.newBuilder().setOffset(missing).setData(ByteString.copyFromUtf8("x")).build();
    ChangeWord add = ChangeWord.newBuilder().setOffset(missing).setAdd(true).build();
    try (ShortenedMapping mapping = new ShortenedMapping();
        SeatedDevice device = new SeatedDevice(AtomicCapability.GLOBAL);
        Fabric fabric = device.open();
        LentBuffer lent = new LentBuffer(mapping.buffer(), fabric)) {
      refuses(lent, HomeCall.newBuilder().setStore(store).build(), Access.REMOTE_WRITE, Errno.EIO);
      refuses(
          lent, HomeCall.newBuilder().setChangeWord(add).build(), Access.REMOTE_WRITE, Errno.EIO);
    }
  }
}
