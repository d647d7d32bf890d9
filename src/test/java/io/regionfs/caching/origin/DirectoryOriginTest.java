package io.regionfs.caching.origin;

import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;

class DirectoryOriginTest extends OriginContract {
  @BeforeAll
  void open(@TempDir Path directory) throws IOException {
    OriginIdentity identity = new OriginIdentity(1);
    CacheRecord.Builder record =
        CacheRecord.newBuilder().setOrigin(directory.toRealPath().toString());
    record.getReaderBuilder().setUid(ActingUser.own().uid()).setGid(ActingUser.own().gid());
    cache = record.setMount(identity.of(record.build())).build();
    Environment environment = SystemEnvironment.ofProcess();
    origin =
        new DirectoryOrigin(environment, identity, new Samples(), new Fingerprints(environment));
  }

  @Override
  void write(String path, String content) throws IOException {
    Files.createDirectories(Path.of(cache.getOrigin(), OriginDirectory.parentOf(path)));
    Files.writeString(Path.of(cache.getOrigin(), path), content);
  }

  @Override
  void delete(String path) throws IOException {
    Files.delete(Path.of(cache.getOrigin(), path));
  }
}
