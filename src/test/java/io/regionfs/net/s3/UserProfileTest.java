package io.regionfs.net.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** No test makes a request. */
@SuppressWarnings("NullAway.Init") // JUnit sets the directory
class UserProfileTest {
  private static final UserProfile.Options NO_OPTIONS =
      new UserProfile.Options(null, null, null, null, false);
  private static final String URL = "https://s3.site.test:9443";

  @TempDir private Path home;
  private final Map<String, String> variables = new HashMap<>();

  private UserProfile profile(String config) throws IOException {
    Files.writeString(Files.createDirectories(home.resolve(".aws")).resolve("config"), config);
    variables.put("HOME", home.toString());
    return new UserProfile(null, variables);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "[default]\nENDPOINT_URL = @",
        "[default]\nendpoint_url\u00a0=\u00a0@\u00a0",
        "[default] ; mine\r\nEndpoint_Url: @\r\n  # until March\r\n",
        "[profile other]\n  region = x\n[default]\n\tregion = y\n\tendpoint_url=@",
        "[DEFAULT]\nendpoint_url = @\n[default]",
        "[default]\ns3 =\n  # tuned\n\n  endpoint_url = @",
        "[default]\nservices = my site\n[services 'my site']\nS3 =\n  endpoint_url = @",
        "[default]\nendpoint_url = @ # ours"
      })
  void theEndpointIsFoundHoweverItIsWritten(String config) throws IOException {
    assertThat(profile(config.replace("@", URL)).endpoint(NO_OPTIONS).url()).isEqualTo(URL);
  }

  @Test
  void aWrongLineIsNamedButNotShown() {
    assertThatThrownBy(() -> profile("[default]\nhidden"))
        .hasMessageContaining("line 2")
        .hasMessageNotContaining("hidden");
  }

  @ParameterizedTest
  @CsvSource({
    "'',true",
    "*,false",
    "'localhost, .SITE.test',false",
    "site.test,false",
    "ite.test,true",
    "s3.site.test:9443,false",
    "s3.site.test:443,true"
  })
  void theProxyServesAllButTheExemptServers(String exempt, boolean proxied) throws IOException {
    variables.putAll(
        Map.of("HTTPS_PROXY", "u:hidden@proxy:3128", "http_proxy", "other:1", "NO_PROXY", exempt));
    UserProfile user = profile("[default]\nendpoint_url = " + URL);
    assertThat(user.endpoint(NO_OPTIONS).proxy()).isEqualTo(proxied ? "http://proxy:3128" : "");
    assertThat(user.unsigned().current().proxies()).containsExactly("u:hidden@proxy:3128");
  }

  @Test
  void aProxyOfAnotherKindIsRefusedWithoutItsPassword() {
    variables.put("https_proxy", "socks5://u:hidden@proxy:1080");
    assertThatThrownBy(() -> profile("[default]\nendpoint_url = " + URL).endpoint(NO_OPTIONS))
        .hasMessageContaining("HTTPS_PROXY")
        .hasMessageNotContaining("hidden");
  }
}
