package io.regionfs.kubernetes;

import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Base64;

/**
 * The secret of a cluster that is installed from plain manifests. They have an empty Secret,
 * because each rendering would draw another value.
 */
public record GeneratedSecret(Api api) {
  private static final String NAME = "regionfs-secret";
  private static final int BYTES = 32;

  /**
   * Gives the Secret a value unless it has one.
   *
   * @throws CommandException if pods run with an earlier value
   */
  public void fill() throws IOException {
    String path = api.core("secrets/" + NAME);
    ApiObject secret = api.get(path);
    if (secret.at("data", "secret").exists()) {
      return;
    }
    if (api.get(api.core("pods?" + Api.ofComponents("meta,node,driver")))
        .list("items")
        .anyMatch(pod -> pod.text("status", "phase").equals("Running"))) {
      throw new CommandException(
          "the Secret "
              + NAME
              + " is lost, and a new one would split the cluster:"
              + " restore its key 'secret' from /etc/regionfs/secret of a running pod");
    }
    if (!secret.exists()) {
      throw new CommandException("the Secret " + NAME + " is missing: apply all manifests");
    }
    byte[] random = new byte[BYTES];
    new SecureRandom().nextBytes(random);
    Base64.Encoder base64 = Base64.getEncoder();
    api.replace(
        path,
        secret
            .with(base64.encodeToString(base64.encode(random)), "data", "secret")
            .with(true, "immutable"));
  }
}
