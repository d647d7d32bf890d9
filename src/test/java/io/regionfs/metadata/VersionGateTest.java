package io.regionfs.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.metadata.VersionGate.Row;
import io.regionfs.metadata.VersionGate.Until;
import io.regionfs.proto.Batch;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class VersionGateTest {
  /**
   * What the log and the queries of the last release can have. {@code -Dregionfs.api.release=true}
   * renews it.
   */
  private static final Path RELEASED = Path.of("src/test/resources/io/regionfs/logged-fields.txt");

  private static final int OLD = ClusterVersion.PREVIOUS;
  private static final int NEW = ClusterVersion.LATEST;

  private final VersionGate gate =
      new VersionGate(
          List.of(
              new Row(NEW, "CacheEntry.hole_bytes", Until.UNUSED, "holes"),
              new Row(NEW, "ChangeCache.options", Until.REFUSED, "--writable"),
              new Row(NEW, "ListQuery.only_new", Until.REFUSED, "a list of new files"),
              new Row(NEW, "waits", Until.REFUSED, "a wait for a word"),
              new Row(NEW, "Operation.set_quota", Until.REFUSED, "a quota"),
              new Row(NEW, "FileType.FILE_TYPE_FIFO", Until.REFUSED, "a FIFO")));

  @Test
  void eachFieldThatTheLastReleaseLacksHasARow() throws IOException {
    Set<String> logged = loggedFields();
    if (Boolean.getBoolean("regionfs.api.release")) {
      Files.write(RELEASED, logged);
      return;
    }
    Set<String> released = new HashSet<>(Files.readAllLines(RELEASED));
    Set<String> oldTypes = new HashSet<>();
    released.forEach(name -> oldTypes.add(typeOf(name)));
    List<String> rows = VersionGate.TABLE.stream().map(Row::name).toList();

    // A new message is gated by the field that holds it.
    assertThat(logged)
        .filteredOn(name -> !released.contains(name) && oldTypes.contains(typeOf(name)))
        .as("An older replica ignores these and diverges: give each a row in VersionGate.TABLE")
        .isSubsetOf(rows);
    assertThat(rows).filteredOn(row -> row.contains(".")).as("Rows name fields").isSubsetOf(logged);
    assertThat(logged).as("Stored logs have these").containsAll(released);
  }

  private static String typeOf(String name) {
    return name.substring(0, name.lastIndexOf('.'));
  }

  private static Set<String> loggedFields() {
    Set<String> names = new TreeSet<>();
    collect(Batch.getDescriptor(), names);
    collect(Query.getDescriptor(), names);
    return names;
  }

  private static void collect(Descriptor message, Set<String> names) {
    for (FieldDescriptor field : message.getFields()) {
      if (!names.add(message.getName() + "." + field.getName())) {
        return;
      }
      if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
        collect(field.getMessageType(), names);
      } else if (field.getJavaType() == FieldDescriptor.JavaType.ENUM) {
        String type = field.getEnumType().getName();
        field.getEnumType().getValues().forEach(value -> names.add(type + "." + value.getName()));
      }
    }
  }

  @Test
  void queriesAndFeaturesWithoutAFieldWaitToo() {
    Query.Builder query = Query.newBuilder();
    query.getListBuilder().setDirectory(2);
    assertThat(gate.filter(query.build(), OLD)).isEqualTo(query.build());
    query.getListBuilder().setOnlyNew(true);

    assertThatThrownBy(() -> gate.filter(query.build(), OLD)).hasMessageContaining("new files");
    assertThatThrownBy(() -> gate.check("waits", OLD)).hasMessageContaining("a wait for a word");
    assertThat(gate.filter(query.build(), NEW)).isEqualTo(query.build());
    gate.check("waits", NEW);
  }

  @Test
  void aCommandCannotBeLeftUnused() {
    assertThat(VersionGate.TABLE)
        .filteredOn(row -> row.name().startsWith("Operation.") && row.until() == Until.UNUSED)
        .allSatisfy(row -> {
          String field = row.name().substring("Operation.".length());
          assertThat(Operation.getDescriptor().findFieldByName(field).getContainingOneof())
              .isNull();
        });
  }

  @Test
  void theLatestVersionIsTheReleaseOfThePom() throws IOException {
    Matcher version =
        Pattern.compile("<version>(.*?)</version>").matcher(Files.readString(Path.of("pom.xml")));

    assertThat(version.find()).isTrue();
    assertThat(ClusterVersion.releaseOf(version.group(1))).isEqualTo(ClusterVersion.LATEST);
  }

  @Test
  void anUnusedFieldIsClearedAtAnyDepthUntilTheVersionHasRisen() {
    Operation asked = withEntry(CacheEntry.newBuilder().setSize(9).setHoleBytes(5));

    assertThat(gate.filter(asked, OLD)).isEqualTo(withEntry(CacheEntry.newBuilder().setSize(9)));
    assertThat(gate.filter(asked, NEW)).isEqualTo(asked);
  }

  private static Operation withEntry(CacheEntry.Builder entry) {
    Operation.Builder operation = Operation.newBuilder();
    operation.getChangeCacheBuilder().setDirectory(2).addEntries(entry);
    return operation.build();
  }

  @Test
  void aRefusedFieldCommandOrConstantNamesTheFeatureAndBothReleases() {
    Operation.Builder field = Operation.newBuilder();
    field.getChangeCacheBuilder().getOptionsBuilder().setWritable(true);
    Operation.Builder command = Operation.newBuilder();
    command.getSetQuotaBuilder().setDirectory(2);
    Operation.Builder inJournal = Operation.newBuilder();
    inJournal
        .getDelegatedBuilder()
        .addCommandsBuilder()
        .getOperationBuilder()
        .setCreate(Create.newBuilder().setType(FileType.FILE_TYPE_FIFO));

    assertRefused(field.build(), "--writable");
    assertRefused(command.build(), "a quota");
    assertRefused(inJournal.build(), "a FIFO");
  }

  private void assertRefused(Operation operation, String feature) {
    assertThatThrownBy(() -> gate.filter(operation, OLD))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EOPNOTSUPP))
        .hasMessageContainingAll(feature, ClusterVersion.name(OLD), ClusterVersion.name(NEW));
    assertThat(gate.filter(operation, NEW)).isEqualTo(operation);
  }
}
