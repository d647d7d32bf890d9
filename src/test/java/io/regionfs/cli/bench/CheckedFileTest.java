package io.regionfs.cli.bench;

import static io.regionfs.cli.bench.CheckedFile.BLOCK;
import static io.regionfs.cli.bench.CheckedFile.PAGE;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CheckedFileTest {
  enum Damage {
    CHANGED_BYTE,
    PAGE_OF_ANOTHER_BLOCK,
    LOST_OVERWRITE
  }

  @ParameterizedTest
  @EnumSource
  void aReadFinds(Damage damage, @TempDir Path directory) throws IOException {
    CheckedFile contents = new CheckedFile(new Random(1));
    try (FileChannel file = FileChannel.open(directory.resolve("file"), CREATE, READ, WRITE)) {
      contents.write(file, 0, BLOCK);
      contents.write(file, BLOCK, BLOCK);
      ByteBuffer page = ByteBuffer.allocate(PAGE);
      file.read(page, damage == Damage.PAGE_OF_ANOTHER_BLOCK ? BLOCK : 0);
      if (damage == Damage.CHANGED_BYTE) {
        page.put(100, (byte) ~page.get(100));
      } else if (damage == Damage.LOST_OVERWRITE) {
        contents.write(file, 0, PAGE);
      }
      contents.read(file, 0, BLOCK);

      file.write(page.flip(), 0);

      assertThatThrownBy(() -> contents.read(file, 0, BLOCK))
          .hasMessageEndingWith("is not what was written");
    }
  }
}
