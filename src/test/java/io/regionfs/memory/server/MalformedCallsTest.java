package io.regionfs.memory.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.MutatedBytes;
import io.regionfs.memory.store.LentMemoryFixture;
import io.regionfs.proto.Allocate;
import io.regionfs.proto.AllocateMode;
import io.regionfs.proto.CommitAppend;
import io.regionfs.proto.CopyFrom;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Ping;
import io.regionfs.proto.ReadFiles;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Seek;
import io.regionfs.proto.SetTimes;
import io.regionfs.proto.Store;
import io.regionfs.proto.Time;
import io.regionfs.proto.Truncate;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.lifecycle.AfterContainer;
import net.jqwik.api.lifecycle.BeforeContainer;

/** Calls with mistakes, as a faulty host would send them: each is carried out or refused. */
@SuppressWarnings("NullAway.Init") // set before the first try
class MalformedCallsTest {
  private static final int MIB = 1 << 20;
  private static final long REGION = 5;
  private static final Ping NOTHING = Ping.getDefaultInstance();
  private static final List<HomeCall.Builder> VALID =
      List.of(
          HomeCallSender.attach(REGION, true),
          HomeCallSender.exposing(REGION, 4096, MIB, true),
          HomeCallSender.exposing(REGION, 0, MIB, false),
          HomeCallSender.stat(REGION),
          HomeCallSender.grow(REGION, 0, 1000),
          HomeCallSender.append(REGION, new byte[100]),
          HomeCallSender.to(REGION).setTruncate(Truncate.newBuilder().setSize(3 * MIB)),
          HomeCallSender.to(REGION)
              .setAllocate(
                  Allocate.newBuilder()
                      .setMode(AllocateMode.ALLOCATE_MODE_PUNCH_HOLE)
                      .setOffset(4096)
                      .setLength(MIB)),
          HomeCallSender.to(REGION)
              .setSetTimes(SetTimes.newBuilder().setMtime(Time.newBuilder().setSeconds(1L << 33))),
          HomeCallSender.to(REGION).setReserveAppend(100),
          HomeCallSender.to(REGION)
              .setCommitAppend(CommitAppend.newBuilder().setToken(1).setLength(100)),
          HomeCallSender.to(REGION).setSeek(Seek.newBuilder().setOffset(10).setHole(true)),
          HomeCallSender.to(REGION).setDescribe(NOTHING),
          HomeCallSender.to(REGION).setTrim(NOTHING),
          HomeCallSender.to(REGION).setStage(4096),
          HomeCallSender.to(REGION)
              .setStore(
                  Store.newBuilder().setOffset(100).setData(ByteString.copyFrom(new byte[100]))),
          HomeCallSender.to(REGION)
              .setCopyFrom(
                  CopyFrom.newBuilder().setInode(6).setOffset(1).setLength(MIB).setTarget(4096)),
          HomeCall.newBuilder()
              .setReadFiles(ReadFiles.newBuilder().addInodes(REGION).addInodes(6).addInodes(7)));

  private static LentMemoryFixture host;
  private static HomeHandler handler;
  private static HomeCallSender client;

  @BeforeContainer
  static void start() throws Exception {
    host = new LentMemoryFixture(16 * MIB);
    handler = new HomeHandler(host.memory, host.memory, null, null);
    client = new HomeCallSender(handler, 1);
  }

  @AfterContainer
  static void stop() throws Exception {
    handler.close();
    host.close();
  }

  @Property(shrinking = ShrinkingMode.OFF)
  void eachCallHasAnAnswer(@ForAll long seed) throws Exception {
    HomeCall valid = VALID.get((int) Math.floorMod(seed, (long) VALID.size())).build();
    HomeCall malformed;
    try {
      malformed = HomeCall.parseFrom(MutatedBytes.of(valid.toByteArray(), seed));
    } catch (InvalidProtocolBufferException e) {
      return; // ends the connection
    }
    Reply answer = client.send(malformed.toBuilder());
    assertThat(answer.getDetail()).as("%s", malformed).doesNotContain("the home failed");
    assertThat(client.ask(HomeCallSender.attach(REGION, true)).hasAttached()).isTrue();
  }
}
