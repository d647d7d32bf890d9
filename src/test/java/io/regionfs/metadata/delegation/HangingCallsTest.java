package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.DelegatedDirectories.Service;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.proto.Create;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.simulation.NodeHost;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Whatever one thread waits for, the node goes on in its other directories, and answers recalls.
 */
class HangingCallsTest extends DelegationScript implements Service, JournalBackups {
  enum Call {
    BATCH,
    ACQUIRE,
    CONTENTS,
    KERNEL,
    BACKUPS
  }

  private final NodeHost a = add(ALWAYS_ASKS);
  private final NodeHost b = add(ALWAYS_ASKS);
  private final Service real = a.metadata().delegationService();
  private final CompletableFuture<Void> hangs = new CompletableFuture<>();
  private final CompletableFuture<Void> released = new CompletableFuture<>();
  private @Nullable Call hanging;

  @ParameterizedTest
  @EnumSource
  void otherWorkGoesOn(Call call, @TempDir Path journals) throws IOException {
    List<Path> files = List.of(journals.resolve("0"), journals.resolve("1"));
    try (var local = new LocalDirectories(this, a.id(), files, null, new FakeRegions(), this)) {
      a.metadata().delegate(local);
      InodeId first = mkdir(a, InodeId.ROOT, "first");
      InodeId second = mkdir(a, InodeId.ROOT, "second");
      InodeId third = mkdir(a, InodeId.ROOT, "third");
      InodeId shared = mkdir(b, InodeId.ROOT, "shared");
      file(a, shared, "w");
      file(a, first, "x");
      file(a, second, "x");
      a.metadata().list(InodeId.ROOT, 0);
      hanging = call;
      var done = cluster.runInBackground(() -> provoke(call, local, first, shared));
      cluster.join(hangs);

      InodeId made = file(a, second, "y");
      assertThat(a.metadata().lookup(second, Name.of("y")).inode()).isEqualTo(made);
      file(b, InodeId.ROOT, "recalls-the-listing");
      local.onRecall(List.of(third.value()), true);
      assertThat(local.holds(third)).isFalse();
      assertThat(done).isNotDone();

      released.complete(null);
      cluster.join(done);
      assertThat(b.metadata().lookup(second, Name.of("y")).inode()).isEqualTo(made);
    }
  }

  private void provoke(Call call, LocalDirectories local, InodeId own, InodeId shared) {
    switch (call) {
      case BATCH -> {
        file(a, own, "z");
        local.sync();
      }
      case ACQUIRE, CONTENTS -> file(a, shared, "z");
      case KERNEL -> local.onRecall(List.of(own.value()), false);
      case BACKUPS -> {
        Create.Builder file = Create.newBuilder().setParent(own.value()).setReplicas(2);
        file.setType(io.regionfs.proto.FileType.FILE_TYPE_FILE).setHome(a.id().value());
        assertThat(local.execute(Operation.newBuilder().setCreate(file))).isNull();
      }
    }
  }

  /** Only the first such call hangs. */
  private void onCall(Call call) {
    if (call == hanging && hangs.complete(null)) {
      try {
        environment().await(released);
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }
  }

  @Override
  public Reply send(Operation.Builder operation) {
    onCall(operation.hasAcquireInodes() ? Call.ACQUIRE : Call.BATCH);
    return real.send(operation);
  }

  @Override
  public Reply ask(Query.Builder query) {
    onCall(Call.CONTENTS);
    return real.ask(query);
  }

  @Override
  public void forget(List<InodeId> inodes) {
    onCall(Call.KERNEL);
    real.forget(inodes);
  }

  @Override
  public @Nullable Session open(int hosts) {
    onCall(Call.BACKUPS);
    return null;
  }

  @Override
  public Environment environment() {
    return real.environment();
  }

  @Override
  public boolean isLeaseHeld() {
    return real.isLeaseHeld();
  }
}
