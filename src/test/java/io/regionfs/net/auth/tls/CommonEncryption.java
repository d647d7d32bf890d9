package io.regionfs.net.auth.tls;

import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import java.io.IOException;
import java.io.UncheckedIOException;

/** One key for the contracts of encrypted devices, because making one takes longer than a test. */
public final class CommonEncryption {
  public static final ClusterSecret SECRET = Secrets.fresh();
  public static final Encryption INSTANCE = make();

  private CommonEncryption() {}

  private static Encryption make() {
    try {
      return Encryption.with(SECRET);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
