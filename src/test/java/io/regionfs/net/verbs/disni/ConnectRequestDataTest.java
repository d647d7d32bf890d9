package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** What the ends of a connection tell each other, and which connections end by it. */
class ConnectRequestDataTest {
  private static final InetSocketAddress PEER = new InetSocketAddress("10.0.0.1", 7);
  private final FencedConnections fences = new FencedConnections();

  private static ConnectRequestData sent(ConnectRequestData introduction) {
    byte[] padded = Arrays.copyOf(introduction.encode(), 196); // as InfiniBand pads it
    return Objects.requireNonNull(ConnectRequestData.decode(padded));
  }

  @Test
  void onlyWhatEndedInFlightIsNamed() {
    ConnectRequestData first = fences.introduce(PEER);
    ConnectRequestData second = fences.introduce(PEER);
    fences.endedInFlight(PEER, second.number());
    ConnectRequestData third = sent(fences.introduce(PEER));
    assertThat(third.ends(sent(first))).isFalse();
    assertThat(third.ends(sent(second))).isTrue();
    assertThat(third.ends(third)).isFalse();
  }

  @Test
  void anotherPeerIsNotTold() {
    ConnectRequestData first = fences.introduce(PEER);
    fences.endedInFlight(PEER, first.number());
    ConnectRequestData other = fences.introduce(new InetSocketAddress("10.0.0.2", 7));
    assertThat(sent(other).ends(first)).isFalse();
  }

  @Test
  void anotherFabricsConnectionsAreLeftAlone() {
    ConnectRequestData first = fences.introduce(PEER);
    fences.endedInFlight(PEER, first.number());
    ConnectRequestData stranger = new FencedConnections().introduce(PEER);
    assertThat(sent(fences.introduce(PEER)).ends(stranger)).isFalse();
  }

  @Test
  void itIsToldUntilThePeerHasAccepted() {
    ConnectRequestData first = fences.introduce(PEER);
    fences.endedInFlight(PEER, first.number());
    fences.introduce(PEER); // an attempt that failed
    ConnectRequestData third = fences.introduce(PEER);
    assertThat(sent(third).ends(first)).isTrue();
    fences.told(PEER, third);
    assertThat(sent(fences.introduce(PEER)).ends(first)).isFalse();
  }

  @Test
  void moreThanFitEndAllBefore() {
    ConnectRequestData idle = fences.introduce(PEER);
    for (int i = 0; i < ConnectRequestData.MAX_ENDED + 1; i++) {
      fences.endedInFlight(PEER, fences.introduce(PEER).number());
    }
    ConnectRequestData last = fences.introduce(PEER);
    assertThat(sent(last).ends(idle)).isTrue();
    fences.told(PEER, last);
    assertThat(sent(fences.introduce(PEER)).ends(idle)).isFalse();
  }

  @Test
  void othersPrivateDataMeansNothing() {
    assertThat(ConnectRequestData.decode(new byte[0])).isNull();
    assertThat(ConnectRequestData.decode(new byte[56])).isNull();
    assertThat(AcceptData.decode(new byte[0])).isEqualTo(AcceptData.WITHOUT_PULSE);
    assertThat(AcceptData.decode(new byte[196])).isEqualTo(AcceptData.WITHOUT_PULSE);
    AcceptData welcome = new AcceptData(0x7f00_1234_5678L, -3, -7);
    assertThat(AcceptData.decode(welcome.encode())).isEqualTo(welcome);
  }
}
