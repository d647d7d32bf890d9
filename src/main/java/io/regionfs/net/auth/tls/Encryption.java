package io.regionfs.net.auth.tls;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.ReferenceCountUtil;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.KeyProof;
import io.regionfs.net.auth.KeyProof.Owner;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;

/**
 * Makes the ends of TLS connections. This process has a key pair of its own. Its certificate
 * carries a proof that the key's owner knows the cluster's secret, and the other end's must, too.
 *
 * <p>BoringSSL encrypts. Java's own TLS is many times slower, because nodes run without the
 * optimising compiler.
 */
public final class Encryption {
  private static final String PROTOCOL = "TLSv1.3";

  /** The first byte of a connection that begins with TLS. */
  public static final int FIRST_BYTE = 0x16;

  private final ClusterSecret secret;
  private final SecretTrust trust;
  private final KeyPair keys;

  /** The proof in the certificate; another one is needed when the secret has been replaced. */
  @GuardedBy("this")
  private String proof = "";

  @GuardedBy("this")
  private List<SslContext> contexts = List.of();

  private Encryption(ClusterSecret secret, SecretTrust trust, KeyPair keys) {
    this.secret = secret;
    this.trust = trust;
    this.keys = keys;
  }

  /**
   * Prepares encryption between hosts that know this secret.
   *
   * @throws IOException if this host cannot encrypt; the message says why
   */
  public static Encryption with(ClusterSecret secret) throws IOException {
    return with(secret, Owner.READ_ONLY_HOST);
  }

  /** The same, but read-only hosts cannot connect. */
  public static Encryption withoutReadOnlyHosts(ClusterSecret secret) throws IOException {
    return with(secret, Owner.HOST);
  }

  private static Encryption with(ClusterSecret secret, Owner least) throws IOException {
    if (!secret.isPresent()) {
      throw new IllegalArgumentException("encryption needs a secret");
    }
    if (!OpenSsl.isAvailable()) {
      throw new IOException(
          "cannot encrypt, as BoringSSL cannot be loaded: it needs a directory for temporary files"
              + " that allows programs (java.io.tmpdir): "
              + OpenSsl.unavailabilityCause(),
          OpenSsl.unavailabilityCause());
    }
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"));
      Encryption made =
          new Encryption(secret, new SecretTrust(secret, least), generator.generateKeyPair());
      made.context(0);
      return made;
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot make a key: " + e.getMessage(), e);
    }
  }

  /** The client's end of a connection. {@link #release} frees it. */
  public SSLEngine client() throws IOException {
    return engine(0);
  }

  /** The server's end of a connection. {@link #release} frees it. */
  public SSLEngine server() throws IOException {
    return engine(1);
  }

  /** Whether the other end has proved only that it is a read-only host. */
  public boolean isOfReadOnlyHost(SSLEngine end) {
    try {
      return !(end.getSession().getPeerCertificates()[0] instanceof X509Certificate certificate)
          || trust.ownerOf(certificate) != Owner.HOST;
    } catch (SSLPeerUnverifiedException e) {
      return true;
    }
  }

  /** Frees the memory of an end, which must not be used any more. */
  public static void release(SSLEngine engine) {
    ReferenceCountUtil.release(engine);
  }

  private synchronized SSLEngine engine(int role) throws IOException {
    return context(role).newEngine(UnpooledByteBufAllocator.DEFAULT);
  }

  private synchronized SslContext context(int role) throws IOException {
    String current = KeyProof.of(secret, keys.getPublic().getEncoded());
    if (!current.equals(proof)) {
      List<SslContext> old = contexts;
      contexts = contexts(current);
      proof = current;
      old.forEach(ReferenceCountUtil::release); // its connections go on
    }
    return contexts.get(role);
  }

  private List<SslContext> contexts(String name) throws IOException {
    try {
      X509Certificate certificate = Certificates.make(keys, name);
      return List.of(
          finish(SslContextBuilder.forClient().keyManager(keys.getPrivate(), certificate)),
          finish(
              SslContextBuilder.forServer(keys.getPrivate(), certificate)
                  .clientAuth(ClientAuth.REQUIRE)));
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot make a certificate: " + e.getMessage(), e);
    }
  }

  private SslContext finish(SslContextBuilder builder) throws IOException {
    return builder
        .sslProvider(SslProvider.OPENSSL_REFCNT)
        .protocols(PROTOCOL)
        .trustManager(trust)
        .endpointIdentificationAlgorithm(null) // a certificate proves the secret, and names no host
        .build();
  }
}
