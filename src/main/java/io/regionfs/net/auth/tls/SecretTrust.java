package io.regionfs.net.auth.tls;

import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.KeyProof;
import io.regionfs.net.auth.KeyProof.Owner;
import java.net.Socket;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/** Accepts the certificates that were made with one of the secrets of the cluster. */
final class SecretTrust extends X509ExtendedTrustManager {
  private final ClusterSecret secret;
  private final Owner least;

  /**
   * @param least who is accepted: read-only hosts and hosts, or only hosts
   */
  SecretTrust(ClusterSecret secret, Owner least) {
    this.secret = secret;
    this.least = least;
  }

  Owner ownerOf(X509Certificate certificate) {
    byte[] key = certificate.getPublicKey().getEncoded();
    return KeyProof.ownerOf(secret, key, Certificates.nameIn(certificate));
  }

  private void check(X509Certificate[] chain) throws CertificateException {
    if (chain.length != 1 || ownerOf(chain[0]).compareTo(least) < 0) {
      throw new CertificateException("the certificate was not made with the cluster's secret");
    }
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, @Nullable Socket socket)
      throws CertificateException {
    check(chain);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, @Nullable Socket socket)
      throws CertificateException {
    check(chain);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, @Nullable SSLEngine engine)
      throws CertificateException {
    check(chain);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, @Nullable SSLEngine engine)
      throws CertificateException {
    check(chain);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
    check(chain);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
    check(chain);
  }

  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }
}
