package io.regionfs.base.posix;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import jnr.ffi.LibraryLoader;
import jnr.ffi.annotations.Out;
import org.jspecify.annotations.Nullable;

/**
 * MD5, by the host's OpenSSL if it has one. Java's own has half that speed without the compiler C2,
 * which commands do not use.
 */
public final class Md5 {
  private static final int DIGEST_BYTES = 16;

  /** For fewer bytes, it does not pay to load the library. */
  private static final int NATIVE_BYTES = 1 << 20;

  /** Public only because jnr-ffi implements it. Source: EVP_DigestInit(3). */
  public interface LibCrypto {
    long EVP_md5();

    /** Returns 0 on failure, as where a FIPS policy forbids MD5. */
    int EVP_Digest(
        ByteBuffer data, long count, @Out byte[] digest, long size, long type, long engine);
  }

  /** Loads the library at its first use. */
  private static final class Host {
    static final @Nullable LibCrypto LIBRARY = load("libcrypto.so.3", "libcrypto.so.1.1");

    private static @Nullable LibCrypto load(String... names) {
      for (String name : names) {
        try {
          return LibraryLoader.create(LibCrypto.class).failImmediately().load(name);
        } catch (UnsatisfiedLinkError missing) {
          // The next one, or Java's own, will do.
        }
      }
      return null;
    }
  }

  private Md5() {}

  /** Of the remaining bytes. Leaves the position as it is. */
  public static byte[] of(ByteBuffer bytes) {
    LibCrypto library = bytes.isDirect() && bytes.remaining() >= NATIVE_BYTES ? Host.LIBRARY : null;
    byte[] digest = new byte[DIGEST_BYTES];
    if (library != null
        && library.EVP_Digest(bytes.slice(), bytes.remaining(), digest, 0, library.EVP_md5(), 0)
            == 1) {
      return digest;
    }
    try {
      MessageDigest sum = MessageDigest.getInstance("MD5");
      sum.update(bytes.slice());
      return sum.digest();
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("this Java has no MD5", e);
    }
  }
}
