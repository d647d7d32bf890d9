package io.regionfs.metadata;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Holds back what a replica or node of the previous release would not understand, until the {@link
 * ClusterVersion} has risen. A feature has a row here instead of a branch of its own.
 *
 * <p>Each command and query passes the gate at its node, because the leader may be the older one. A
 * command passes it again at the leader. A cluster of the latest version pays only for one
 * comparison.
 */
public final class VersionGate {
  /** The name of the row for changes of the origin's files in a writable cache. */
  public static final String COPY_UP = "CopyUp.bytes";

  /** The name of the row for buffered writes, whose lease older nodes would not notice. */
  public static final String WRITE_BEHIND = "write-behind";

  /** The name of the row for changes of words whose ids reach the backups. */
  public static final String REPLICATED_WORDS = "replicated words";

  /** What this release has added. The next release deletes these rows. */
  static final List<Row> TABLE =
      List.of(
          new Row(11, COPY_UP, Until.REFUSED, "a change of an origin's file in a cache"),
          new Row(11, WRITE_BEHIND, Until.REFUSED, "write-behind"),
          new Row(11, REPLICATED_WORDS, Until.REFUSED, "an atomic change of a replicated file"),
          new Row(11, "Query.is_released", Until.REFUSED, "write-behind"),
          new Row(11, "ChangeCache.hides", Until.REFUSED, "a batch of removals in a cache"));

  /** The last {@link CommandRevision} that the previous release knows. */
  private static final int PREVIOUS_REVISION = CommandRevision.FENCES_LAPSED_WRITES;

  private static final VersionGate GATE = new VersionGate(TABLE);

  private final Map<String, Row> rows;

  /** What becomes of a call with the addition while the cluster's version is lower. */
  enum Until {
    /** It fails with EOPNOTSUPP. */
    REFUSED,
    /** The field is cleared, so the feature must be right without it. */
    UNUSED,
    /** Nothing: older replicas never get it, or it gives them the same state. */
    PASSED
  }

  /**
   * @param name "Message.field" or "Enum.VALUE", as in the .proto files, or a name for {@link
   *     #require}
   * @param feature what a user would call it
   */
  record Row(int version, String name, Until until, String feature) {}

  VersionGate(List<Row> table) {
    rows =
        table.stream()
            .filter(row -> row.until != Until.PASSED)
            .collect(Collectors.toMap(row -> "regionfs." + row.name, Function.identity()));
  }

  /**
   * Returns a command or query as a cluster of this version may get it.
   *
   * @throws FsException EOPNOTSUPP if it has to wait for a higher version
   */
  public static <M extends Message> M pass(M message, int version) {
    return version >= ClusterVersion.LATEST ? message : GATE.filter(message, version);
  }

  /**
   * For a feature that needs all nodes, but no field of a command or query.
   *
   * @throws FsException EOPNOTSUPP if it has to wait for a higher version
   */
  public static void require(String name, int version) {
    GATE.check(name, version);
  }

  /** Whether {@link #require} would return. */
  public static boolean allows(String name, int version) {
    Row row = GATE.rows.get("regionfs." + name);
    return row == null || row.version <= version;
  }

  /** The latest {@link CommandRevision} by which a cluster of this version may apply commands. */
  public static int revision(int version) {
    return version >= ClusterVersion.LATEST ? CommandRevision.LATEST : PREVIOUS_REVISION;
  }

  void check(String name, int version) {
    var _ = isUnused("regionfs." + name, version);
  }

  @SuppressWarnings("unchecked") // a builder makes a message of its own type
  <M extends Message> M filter(M message, int version) {
    return rows.isEmpty() ? message : (M) filtered(message, version);
  }

  private Message filtered(Message message, int version) {
    Message.Builder kept = message.toBuilder();
    for (Map.Entry<FieldDescriptor, Object> entry : message.getAllFields().entrySet()) {
      FieldDescriptor field = entry.getKey();
      Object value = entry.getValue();
      if (isUnused(field.getFullName(), version) || isUnusedConstant(value, version)) {
        kept.clearField(field);
      } else if (value instanceof List<?> values) {
        kept.setField(field, values.stream().map(one -> filteredValue(one, version)).toList());
      } else {
        kept.setField(field, filteredValue(value, version));
      }
    }
    return kept.build();
  }

  private Object filteredValue(Object value, int version) {
    return value instanceof Message inner ? filtered(inner, version) : value;
  }

  private boolean isUnusedConstant(Object value, int version) {
    return value instanceof EnumValueDescriptor constant
        && isUnused(constant.getType().getFullName() + "." + constant.getName(), version);
  }

  /** Throws if the addition is refused instead. */
  private boolean isUnused(String name, int version) {
    Row row = rows.get(name);
    if (row == null || row.version <= version) {
      return false;
    }
    if (row.until == Until.REFUSED) {
      throw new FsException(
          Errno.EOPNOTSUPP,
          ("%s needs RegionFS %s on all replicas and hosts, and the cluster still works as %s:"
                  + " upgrade those that 'regionfs status' names")
              .formatted(
                  row.feature, ClusterVersion.name(row.version), ClusterVersion.name(version)));
    }
    return true;
  }
}
