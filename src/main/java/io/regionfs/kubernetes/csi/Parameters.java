package io.regionfs.kubernetes.csi;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.net.s3.BucketAddress;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The parameters of a StorageClass, or the attributes of an inline volume. The node checks the
 * values when they are set.
 */
record Parameters(Map<String, String> values) {
  /** Kubernetes adds keys with this prefix itself. */
  static final String OF_KUBERNETES = "csi.storage.k8s.io/";

  private static final String ORIGIN = "origin";
  private static final String SECRET = "secret";
  private static final String SIZE = "size";
  private static final String SEALED = "sealed";

  /** The attributes user.regionfs.*, with their forms. */
  private static final Map<String, String> ATTRIBUTES =
      Map.of(
          "replicas",
          "1, 2 or 3",
          "stripe",
          "a number of hosts, as 4 or 4x64Ki",
          "home",
          "'here', 'emptiest' or the name of a node that runs RegionFS",
          SEALED,
          "true or false",
          "evict",
          "lru or off",
          "ttl",
          "a time such as 90s or 7d");

  static Parameters ofClass(Map<String, String> given) {
    Parameters parameters = of(given, ORIGIN, SECRET);
    String origin = parameters.origin();
    boolean isBucket = origin != null && BucketAddress.isOne(origin);
    if (isBucket != (parameters.secret() != null)) {
      throw new IllegalArgumentException(
          "an origin such as s3://BUCKET/PREFIX and a secret go together");
    }
    if (origin != null && isBucket) {
      var _ = BucketAddress.parse(origin); // before it is stored with the volume
    }
    if (origin != null && parameters.values.size() > (isBucket ? 2 : 1)) {
      throw new IllegalArgumentException(
          "a cache is read-only and evicts by itself: give origin without other parameters");
    }
    return parameters;
  }

  /** Whoever may make a pod writes these, so they cannot name an origin. */
  static Parameters ofPod(Map<String, String> given) {
    return of(given, SIZE);
  }

  private static Parameters of(Map<String, String> given, String... furtherKeys) {
    Map<String, String> values = new TreeMap<>(given);
    values.keySet().removeIf(key -> key.startsWith(OF_KUBERNETES));
    values.replaceAll((key, value) -> UserInput.strip(value));
    for (String key : values.keySet()) {
      if (!ATTRIBUTES.containsKey(key) && !List.of(furtherKeys).contains(key)) {
        throw new IllegalArgumentException(
            "unknown parameter '"
                + key
                + "' (known: "
                + String.join(", ", furtherKeys)
                + ", "
                + String.join(", ", new TreeSet<>(ATTRIBUTES.keySet()))
                + ")");
      }
    }
    values.computeIfPresent(SEALED, (key, value) -> UserInput.isOn(key, value) ? "1" : null);
    return new Parameters(values);
  }

  @Nullable String origin() {
    return values.get(ORIGIN);
  }

  /** The name of a {@link BucketSecret}. */
  @Nullable String secret() {
    return values.get(SECRET);
  }

  long size() {
    return Quantities.bytes(
        CsiCallRunner.required(
            values.getOrDefault(SIZE, ""), "volumeAttributes.size, such as 1Gi,"));
  }

  void applyTo(Directory directory) throws SystemCallException {
    for (Map.Entry<String, String> one : values.entrySet()) {
      String forms = ATTRIBUTES.get(one.getKey());
      try {
        if (forms != null) {
          directory.setAttribute("user.regionfs." + one.getKey(), one.getValue());
        }
      } catch (SystemCallException e) {
        if (e.errno() == Errno.EINVAL.code()) {
          throw new IllegalArgumentException(
              one.getKey() + " cannot be '" + one.getValue() + "': write " + forms, e);
        }
        throw e;
      }
    }
  }
}
