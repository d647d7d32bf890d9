package io.regionfs.client.nio;

import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/** The JDK's own provider: what the contracts demand is what programs have today. */
@SuppressWarnings("NullAway.Init") // set by JUnit
class DefaultProviderTest
    implements PathContract,
        ChannelContract,
        AsynchronousContract,
        LockContract,
        TreeContract,
        AttributesContract,
        WatchContract,
        ProgramsContract {
  @TempDir private Path directory;

  @Override
  public Path directory() {
    return directory;
  }
}
