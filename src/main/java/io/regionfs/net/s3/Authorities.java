package io.regionfs.net.s3;

import io.regionfs.net.s3.BucketException.Kind;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * The certificate authorities that may vouch for a server.
 *
 * @param pem certificates
 * @param withPublic whether those of Java's trust store count too
 */
public record Authorities(String pem, boolean withPublic) {
  public static final Authorities PUBLIC = new Authorities("", true);

  private static final String BEGIN = "-----BEGIN CERTIFICATE-----";
  private static final String END = "-----END CERTIFICATE-----";

  /** A bundle of up to so many certificates is kept as it is. */
  private static final int FEW = 10;

  /** Reads a CA bundle. Many have all public authorities, which are reduced to a flag. */
  public static Authorities in(Path bundle) throws BucketException {
    try {
      List<Certificate> own = parse(Files.readString(bundle, StandardCharsets.ISO_8859_1));
      if (own.isEmpty()) {
        throw new CertificateException("it has no certificate");
      }
      boolean withPublic = own.size() > FEW && own.removeAll(publicOnes());
      StringBuilder pem = new StringBuilder();
      for (Certificate one : own) {
        pem.append(
            BEGIN
                + "\n"
                + Base64.getMimeEncoder().encodeToString(one.getEncoded())
                + "\n"
                + END
                + "\n");
      }
      return new Authorities(pem.toString(), withPublic);
    } catch (IOException | GeneralSecurityException e) {
      String why = e instanceof IOException ? "cannot be read" : "has no valid certificates";
      throw new BucketException(
          Kind.OTHER,
          "the CA bundle " + bundle + " " + why + ": name a PEM file with --ca-bundle",
          e);
    }
  }

  private static List<Certificate> parse(String text) throws CertificateException {
    CertificateFactory factory = CertificateFactory.getInstance("X.509");
    List<Certificate> all = new ArrayList<>();
    for (Matcher block = Pattern.compile(BEGIN + "[^-]+" + END).matcher(text); block.find(); ) {
      byte[] bytes = block.group().getBytes(StandardCharsets.ISO_8859_1);
      all.add(factory.generateCertificate(new ByteArrayInputStream(bytes)));
    }
    return all;
  }

  private static List<Certificate> publicOnes() throws GeneralSecurityException {
    return List.of(((X509TrustManager) managersOf(null)[0]).getAcceptedIssuers());
  }

  TrustManager[] trustManagers() {
    try {
      List<Certificate> all = parse(pem);
      all.addAll(withPublic ? publicOnes() : List.of());
      KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null, null);
      for (Certificate one : all) {
        store.setCertificateEntry(String.valueOf(store.size()), one);
      }
      return managersOf(store);
    } catch (IOException | GeneralSecurityException e) {
      throw new IllegalArgumentException("the CA bundle is damaged", e);
    }
  }

  private static TrustManager[] managersOf(@Nullable KeyStore store)
      throws GeneralSecurityException {
    TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
    factory.init(store);
    return factory.getTrustManagers();
  }
}
