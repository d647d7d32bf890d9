package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.admin.HostMessages;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class StatusTextTest {
  private static HostMessages.Host node(String address) {
    return new HostMessages.Host(
        1, "a", false, address, address, 0, 0, 0, "soft", false, false, "");
  }

  @Test
  void theTableOfNodesHasRoomForIpv6Addresses() {
    StringWriter text = new StringWriter();
    PrintWriter out = new PrintWriter(text);
    StatusText.nodes(
        List.of(node("10.0.0.1:7470"), node("[fd77:1111:2222:3333:4444:5555:6666:7777]:7470")),
        out);
    out.flush();
    List<String> lines = text.toString().lines().toList();
    int fabric = lines.get(0).indexOf("fabric");
    assertThat(lines).hasSize(3);
    assertThat(lines.subList(1, 3))
        .allSatisfy(line -> assertThat(line.indexOf("soft")).isEqualTo(fabric));
  }
}
