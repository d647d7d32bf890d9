package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FileExchangeTest {
  private static List<String> hosts(int count) {
    return IntStream.range(0, count).mapToObj(i -> "gpu" + i).toList();
  }

  @ParameterizedTest
  @CsvSource({
    "1, 1, 1",
    "3, 3, 9",
    "100, 100, 400",
    "1000, 1000, 4000",
    "100, 1, 100",
    "100, 50, 400",
    "9, 0, 0"
  })
  void readsGrowInProportionToTheHosts(int count, int added, int reads) {
    List<String> hosts = hosts(count);
    List<String> writers = hosts.subList(count - added, count);
    FileExchange exchange = new FileExchange(hosts, writers);
    assertThat(hosts.stream().flatMap(host -> exchange.readBy(host).names().stream()))
        .hasSize(reads);
    for (String writer : writers) {
      String before = hosts.get((hosts.indexOf(writer) + count - 1) % count);
      assertThat(exchange.readBy(before).names()).containsAll(exchange.writtenBy(writer).names());
    }
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "2, 2", "5, 4", "1000, 4"})
  void eachHostProbesAFewAndHasAPlaceOfItsOwnAtEach(int count, int each) {
    List<String> hosts = hosts(count);
    Map<String, List<String>> probed = Neighbours.of(hosts, hosts);
    assertThat(probed).allSatisfy((host, own) -> assertThat(own).hasSize(each).startsWith(host));
    for (int place = 0; place < each; place++) {
      int at = place;
      assertThat(probed.values().stream().map(own -> own.get(at)).distinct()).hasSize(count);
    }
  }
}
