package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileOwnerAttributeView;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Attributes of files, by views and by names. */
public interface AttributesContract {
  /** An empty directory. */
  Path directory();

  private Path file() throws IOException {
    return Files.writeString(directory().resolve("file"), "abc");
  }

  @Test
  default void aFileSaysWhatItIs() throws IOException {
    Path file = file();
    BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
    assertThat(attributes.isRegularFile()).isTrue();
    assertThat(attributes.isDirectory()).isFalse();
    assertThat(attributes.isOther()).isFalse();
    assertThat(attributes.size()).isEqualTo(3);
    assertThat(attributes.fileKey())
        .isEqualTo(Files.getAttribute(file, "fileKey"))
        .isNotEqualTo(Files.getAttribute(directory(), "fileKey"));
    Path link = Files.createSymbolicLink(directory().resolve("link"), file.getFileName());
    assertThat(Files.readAttributes(link, BasicFileAttributes.class).isRegularFile()).isTrue();
    PosixFileAttributes own =
        Files.readAttributes(link, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    assertThat(own.isSymbolicLink()).isTrue();
    assertThat(own.size()).isEqualTo(4);
    assertThatThrownBy(
            () -> Files.readAttributes(directory().resolve("none"), BasicFileAttributes.class))
        .isInstanceOf(NoSuchFileException.class);
  }

  @Test
  default void timesCanBeSet() throws IOException {
    Path file = file();
    FileTime time = FileTime.from(Instant.parse("2001-02-03T04:05:06.789Z"));
    FileTime later = FileTime.from(Instant.parse("2002-02-03T04:05:06.789Z"));
    Files.setLastModifiedTime(file, time);
    assertThat(Files.getLastModifiedTime(file)).isEqualTo(time);
    BasicFileAttributeView view = Files.getFileAttributeView(file, BasicFileAttributeView.class);
    assertThat(view.name()).isEqualTo("basic");
    view.setTimes(null, later, null);
    view.setTimes(null, null, null);
    assertThat(view.readAttributes().lastModifiedTime()).isEqualTo(time);
    assertThat(view.readAttributes().lastAccessTime()).isEqualTo(later);
    Files.setAttribute(file, "lastModifiedTime", later);
    assertThat(Files.getAttribute(file, "basic:lastModifiedTime")).isEqualTo(later);
  }

  @Test
  default void permissionsCanBeSet() throws IOException {
    Path file = file();
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-x--x"));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rwxr-x--x");
    assertThat((int) Files.getAttribute(file, "unix:mode")).isEqualTo(0100751);
    Files.setAttribute(file, "unix:mode", 0640);
    PosixFileAttributeView view = Files.getFileAttributeView(file, PosixFileAttributeView.class);
    assertThat(view.name()).isEqualTo("posix");
    assertThat(view.readAttributes().permissions())
        .isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
    Path made =
        Files.createDirectory(
            directory().resolve("own"),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    assertThat(Files.getPosixFilePermissions(made))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }

  @Test
  default void newInodesObeyTheUmask() throws IOException {
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file())))
        .isEqualTo("rw-r--r--");
    Path made = Files.createDirectory(directory().resolve("made"));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(made)))
        .isEqualTo("rwxr-xr-x");
  }

  @Test
  default void ownersHaveNames() throws IOException {
    Path file = file();
    UserPrincipalLookupService users = directory().getFileSystem().getUserPrincipalLookupService();
    UserPrincipal root = users.lookupPrincipalByName("root");
    assertThat(root.getName()).isEqualTo("root");
    assertThat(users.lookupPrincipalByName("0")).isEqualTo(root);
    assertThat(users.lookupPrincipalByGroupName("root")).hasToString("root");
    assertThatThrownBy(() -> users.lookupPrincipalByName("no such user"))
        .isInstanceOf(UserPrincipalNotFoundException.class);
    UserPrincipal owner = Files.getOwner(file);
    assertThat(users.lookupPrincipalByName(owner.getName())).isEqualTo(owner);
    Files.setOwner(file, owner);
    assertThat(Files.getFileAttributeView(file, FileOwnerAttributeView.class).getOwner())
        .isEqualTo(owner);
    PosixFileAttributes attributes = Files.readAttributes(file, PosixFileAttributes.class);
    Files.getFileAttributeView(file, PosixFileAttributeView.class).setGroup(attributes.group());
    assertThat(Files.getAttribute(file, "posix:group")).isEqualTo(attributes.group());
    assertThat(Files.getAttribute(file, "owner:owner")).isEqualTo(owner);
  }

  @Test
  default void attributesHaveNames() throws IOException {
    Path file = file();
    Map<String, Object> basic = Files.readAttributes(file, "*");
    assertThat(basic)
        .containsOnlyKeys(
            "size",
            "creationTime",
            "lastAccessTime",
            "lastModifiedTime",
            "isDirectory",
            "isRegularFile",
            "isSymbolicLink",
            "isOther",
            "fileKey");
    assertThat(Files.readAttributes(file, "posix:size,permissions"))
        .containsOnlyKeys("size", "permissions");
    assertThat(Files.readAttributes(file, "unix:*"))
        .containsKeys("ino", "dev", "rdev", "nlink", "uid", "gid", "ctime", "mode", "owner");
    assertThatThrownBy(() -> Files.getAttribute(file, "colour"))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> Files.getAttribute(file, "acl:acl"))
        .isInstanceOf(UnsupportedOperationException.class);
    assertThatThrownBy(() -> Files.setAttribute(file, "size", 7L))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  default void usersDefineAttributes() throws IOException {
    Path file = file();
    UserDefinedFileAttributeView view =
        Files.getFileAttributeView(file, UserDefinedFileAttributeView.class);
    assertThat(view.name()).isEqualTo("user");
    assertThat(view.list()).isEmpty();
    assertThat(view.write("colour", ByteBuffer.wrap("blue".getBytes(StandardCharsets.UTF_8))))
        .isEqualTo(4);
    assertThat(view.list()).containsExactly("colour");
    assertThat(view.size("colour")).isEqualTo(4);
    ByteBuffer read = ByteBuffer.allocate(10);
    assertThat(view.read("colour", read)).isEqualTo(4);
    assertThat(StandardCharsets.UTF_8.decode(read.flip()).toString()).isEqualTo("blue");
    assertThatThrownBy(() -> view.read("colour", ByteBuffer.allocate(1)))
        .isInstanceOf(IOException.class);
    Files.setAttribute(file, "user:shape", "round".getBytes(StandardCharsets.UTF_8));
    assertThat((byte[]) Files.getAttribute(file, "user:shape")).asString().isEqualTo("round");
    view.delete("colour");
    assertThat(view.list()).containsExactly("shape");
    assertThatThrownBy(() -> view.size("colour")).isInstanceOf(IOException.class);
  }

  @Test
  default void accessIsChecked() throws IOException {
    Path file = file();
    assertThat(Files.isReadable(file)).isTrue();
    assertThat(Files.isWritable(file)).isTrue();
    assertThat(Files.isExecutable(file)).isFalse();
    assertThat(Files.isReadable(directory().resolve("none"))).isFalse();
    assertThat(Files.isHidden(directory().resolve(".hidden"))).isTrue();
    assertThat(Files.isHidden(file)).isFalse();
  }

  @Test
  default void theStoreHasSpace() throws IOException {
    FileStore store = Files.getFileStore(file());
    assertThat(store.getUsableSpace()).isBetween(0L, store.getTotalSpace());
    assertThat(store.supportsFileAttributeView("posix")).isTrue();
    assertThat(store.supportsFileAttributeView(PosixFileAttributeView.class)).isTrue();
    assertThat(store.getAttribute("totalSpace")).isEqualTo(store.getTotalSpace());
    assertThat(store.isReadOnly()).isFalse();
    assertThatThrownBy(() -> Files.getFileStore(directory().resolve("none")))
        .isInstanceOf(NoSuchFileException.class);
  }
}
