package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import io.regionfs.net.s3.Bucket;
import io.regionfs.net.s3.S3Server;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BucketTargetTest extends PersistTargetContract {
  private @Nullable S3Server server;
  private int targets;

  @BeforeAll
  void startServer(@TempDir Path directory) throws IOException {
    server = S3Server.start(directory);
    server.createBucket("runs").close();
  }

  @AfterAll
  void stopServer() {
    if (server != null) {
      server.close();
    }
  }

  @Override
  PersistTarget newTarget() throws IOException {
    targets++;
    return new BucketTarget(bucket(), false, warning -> fail(warning));
  }

  private Bucket bucket() throws IOException {
    return Objects.requireNonNull(server).open("s3://runs/" + targets);
  }

  @Test
  void theUnfinishedUploadOfAKilledPassIsAborted() throws IOException {
    write("shard", 17 << 20);
    List<String> keys = new ArrayList<>();
    SteppedTarget.Step kill =
        moment -> {
          keys.add(moment.substring("within write ".length()));
          throw new AssertionError("killed"); // no handler cleans up after an Error
        };
    assertThatThrownBy(() -> persistWith("within write.*", kill)).hasMessageContaining("killed");
    try (Bucket bucket = bucket()) {
      assertThat(bucket.uploads(keys.get(0))).hasSize(1);
      write("shard", 1);
      persist();
      assertThat(bucket.uploads(keys.get(0))).isEmpty();
    }
  }
}
