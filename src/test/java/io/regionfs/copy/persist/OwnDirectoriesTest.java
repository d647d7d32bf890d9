package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.copy.archive.OwnDirectories;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OwnDirectoriesTest extends PersistFixture {
  @ParameterizedTest
  @ValueSource(strings = {"", "x", "1234", "00000000c0ffee00"})
  void aUsersFilesAreCopiedWhateverTheirDirectoryIsCalled(String end) throws IOException {
    write(OwnDirectories.PREFIX + end + "/result", 10);
    write("below/" + OwnDirectories.PREFIX + end, 10);
    persist();
    assertRestorable();
  }

  @Test
  void marksAndMailAreLeftOut() throws IOException {
    write("result", 10);
    Files.createDirectory(tree.resolve(OwnDirectories.PREFIX + 1234));
    String host = OwnDirectories.PREFIX + Mailbox.word("box") + "/" + Mailbox.word("host");
    write(host + Mailbox.PRESENCE, 0);
    write(host + Mailbox.CALL, 0);
    for (String kind : List.of(Mailbox.ORDER, Mailbox.BEAT, Mailbox.ANSWER + ".new")) {
      write(host + "." + TargetKeys.random() + kind, 10);
    }
    assertThat(persist().manifest().entries())
        .map(Manifest.Entry::name)
        .containsExactly("", "result");
  }
}
