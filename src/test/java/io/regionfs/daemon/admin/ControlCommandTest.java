package io.regionfs.daemon.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * The records of the protocol have the JSON of the released commands and nodes, in both directions.
 */
class ControlCommandTest {
  /** The record is read from this text, and is written as it. */
  private static <T> T same(Class<T> type, String json) {
    T record = read(type, json);
    assertThat(Json.write(record)).isEqualTo(json.replace('\'', '"'));
    return record;
  }

  private static <T> T read(Class<T> type, String json) {
    return Json.convert(Json.parseObject(json.replace('\'', '"')), type);
  }

  @Test
  void moves() {
    assertThat(
            same(MoveMessages.Moves.class, "{'files':[[5,-9223372036854775807,'b',2,0]]}").files())
        .containsExactly(new MoveMessages.Move(5, -Long.MAX_VALUE, "b", 2, 0));
    String report = "{'to':'','from':0,'copied':0,'size':0,'finished':true,'error':''";
    String reports =
        "{'files':[%s},%<s,'skipped':'gone'},%<s,'skipped':'copy'}]}".formatted(report);
    assertThat(same(MoveMessages.Reports.class, reports).files())
        .extracting(MoveMessages.Report::skipped)
        .containsExactly(null, MoveMessages.Skipped.GONE, MoveMessages.Skipped.BACKUP_STAYS);
    same(MoveMessages.Drain.class, "{'host':'a','drains':true}");
    same(MoveMessages.Draining.class, "{'id':1,'remaining':[5]}");
  }

  @Test
  void files() {
    same(FileMessages.ListDirectories.class, "{'directories':[1],'after':0}");
    String listing =
        "{'entries':[[0,'n',5,1,4294967294,2,10,4096,1,3,[2,3],[4],true]],'done':1,'after':0}";
    assertThat(read(FileMessages.Listing.class, listing).entries())
        .containsExactly(
            new FileMessages.Entry(
                0,
                "n",
                5,
                1,
                4294967294L,
                2,
                10,
                4096,
                1,
                3,
                List.of(2L, 3L),
                List.of(4L),
                true,
                List.of(),
                List.of()));
    same(FileMessages.Listing.class, listing.replace("true]", "true,[[2,4],[3]],[1]]"));
    same(FileMessages.FindMissing.class, "{'home':2,'inodes':[5]}");
    same(FileMessages.Missing.class, "{'missing':[5]}");
    same(FileMessages.Missing.class, "{'missing':[],'away':'b'}");
    same(FileMessages.Compare.class, "{'inode':5,'on':0}");
    assertThat(read(FileMessages.Compared.class, "{'on':0,'missing':1,'different':0}"))
        .isEqualTo(
            same(FileMessages.Compared.class, "{'on':0,'missing':1,'different':0,'lost':false}"));
  }

  @Test
  void aRegionHasOnlyTheFieldsThatAreKnown() {
    String start =
        "{'inode':5,'home':{'id':1,'name':'a','alive':true,'dataAddress':'x','fabric':'f'},"
            + "'local':true,'fabric':'local','size':1,'allocatedBytes':4096,'lifetime':'file',";
    same(FileMessages.Description.class, start + "'replicas':1,'copies':[]}");
    same(
        FileMessages.Description.class,
        start
            + "'exporter':7,'generation':'ab','exposures':0,'pinnedBytes':0,'passedThrough':false,"
            + "'replicas':2,'copies':[{'id':2,'name':'b','complete':true,'copiedBytes':1}]}");
  }

  @Test
  void aQuotaHasEitherAUserOrADirectory() {
    for (String subject : List.of("'user':7", "'directory':'/mnt/d'", "'directory':null")) {
      same(
          QuotaMessages.Quotas.class,
          "{'quotas':[{" + subject + ",'files':1,'maxFiles':null,'bytes':0,'maxBytes':9}]}");
    }
    same(
        QuotaMessages.Checked.class,
        "{'files':3,'misplaced':0,'differences':"
            + "[{'user':7,'files':1,'bytes':2,'filesFound':3,'bytesFound':4}],'hosts':"
            + "[{'name':'a','files':3,'different':0},{'name':'b','error':'e'}],'right':false}");
    assertThat(read(QuotaMessages.SetLimits.class, "{'maxFiles':null,'maxBytes':0,'inode':5}"))
        .isEqualTo(new QuotaMessages.SetLimits(null, 0L, null, 5L));
  }

  @Test
  void aHostThatIsNotUpHasNoNumbers() {
    assertThat(
            same(ActivityReply.Host.class, "{'id':1,'name':'a','address':'x','state':'down'}")
                .reads()
                .rate())
        .isZero();
  }

  @Test
  void aServiceThatDoesNotAnswerHasAnErrorInsteadOfNumbers() {
    same(
        NodeStatus.Service.class,
        "{'reachable':false,'error':'e','term':0,'replicas':"
            + "[{'id':1,'address':'x','reachable':false,'leads':false}],'trouble':'t'}");
    same(NodeStatus.Capacity.class, "{'ownBytes':2,'ownUsedBytes':1}");
  }

  @Test
  void otherVersionsMayHaveFewerOrMoreFields() {
    assertThat(
            read(MoveMessages.Moves.class, "{'files':[[5,6,'b'],[5,6,'b',0,0,'new']],'new':1}")
                .files())
        .hasSize(2)
        .containsOnly(new MoveMessages.Move(5, 6, "b", 0, 0));
    assertThat(read(MoveMessages.Draining.class, "{'id':1}").remaining()).isEmpty();
  }

  @Test
  void aFieldOfAnotherTypeIsRefused() {
    for (String wrong :
        List.of("{'inodes':7}", "{'home':'a'}", "{'home':null}", "{'inodes':['a']}")) {
      assertThatThrownBy(() -> read(FileMessages.FindMissing.class, wrong))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }
}
