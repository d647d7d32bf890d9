package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.net.verbs.soft.SeatedDevice;
import io.regionfs.proto.Expose;
import io.regionfs.proto.Exposure;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A host keeps the key of a file that is gone, and uses it when the memory has another file. */
class WithdrawnKeyTest {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final int BYTES = 1 << 20;
  private static final long SECRET = 0x5ec7e7L;

  private static Exposure expose(RemoteHost home, long inode) throws Exception {
    Expose all = Expose.newBuilder().setLength(BYTES).setWrite(true).build();
    Request request =
        Request.newBuilder()
            .setClientId(1)
            .setSequence(inode)
            .setHome(HomeCall.newBuilder().setInode(inode).setExpose(all))
            .build();
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    home.handler().handle(request, reply::complete);
    return reply.get(LONG.toSeconds(), TimeUnit.SECONDS).getHome().getExposures().getExposures(0);
  }

  /** Writes and reads one word of the local memory, one-sided. */
  private static void use(RemoteHost home, Exposure key, RegisteredMemory local, boolean write)
      throws TransferException, InterruptedException {
    try (Connection connection = home.borrowerFabric.connect(home.dataAddress(), LONG)) {
      Batch batch = connection.newBatch();
      if (write) {
        batch.write(local.address(), local.localKey(), key.getAddress(), key.getKey(), Long.BYTES);
      } else {
        batch.read(local.address(), local.localKey(), key.getAddress(), key.getKey(), Long.BYTES);
      }
      connection.execute(batch, LONG);
    }
  }

  private static void isRefused(
      RemoteHost home, Exposure key, RegisteredMemory local, boolean write) {
    assertThatThrownBy(() -> use(home, key, local, write))
        .isInstanceOfSatisfying(
            TransferException.class, e -> assertThat(e.reason()).isEqualTo(Reason.REMOTE_ACCESS));
  }

  @Test
  void theKeyOfAFileThatIsGoneOpensNothing() throws Exception {
    long buffer = RawMemory.allocate(Long.BYTES);
    try (SeatedDevice device = new SeatedDevice(AtomicCapability.GLOBAL);
        RemoteHost home = new RemoteHost(64L << 20, device);
        RegisteredMemory local = home.borrowerFabric.register(buffer, Long.BYTES, Access.LOCAL)) {
      home.memory().make(new InodeId(1));
      Exposure before = expose(home, 1);
      RawMemory.putLong(buffer, 1);
      use(home, before, local, true);
      home.drop(new InodeId(1));
      isRefused(home, before, local, false);
      home.memory().make(new InodeId(2));
      Exposure after = expose(home, 2);
      RawMemory.putLong(buffer, SECRET);
      use(home, after, local, true);
      RawMemory.putLong(buffer, 0);
      isRefused(home, before, local, false);
      assertThat(RawMemory.getLong(buffer)).as("nothing was read").isZero();
      isRefused(home, before, local, true);
      use(home, after, local, false);
      assertThat(RawMemory.getLong(buffer)).as("nothing was overwritten").isEqualTo(SECRET);
    } finally {
      RawMemory.free(buffer);
    }
  }
}
