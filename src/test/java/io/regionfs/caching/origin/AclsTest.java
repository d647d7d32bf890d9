package io.regionfs.caching.origin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** NFSv4 ACLs that only other servers than Linux's have. */
class AclsTest {
  /** Encodes entries as nfs4_acl(5) writes them. */
  private static byte[] xdr(String text) {
    String[] entries = text.split(" ", -1);
    ByteBuffer out = ByteBuffer.allocate(1024).putInt(entries.length);
    for (String entry : entries) {
      String[] fields = entry.split(":", -1);
      byte[] who = fields[2].getBytes(UTF_8);
      out.putInt("ADU".indexOf(fields[0])).putInt(fields[1].contains("i") ? 0x8 : 0);
      out.putInt((fields[3].contains("r") ? 0x1 : 0) | (fields[3].contains("x") ? 0x20 : 0));
      out.putInt(who.length).put(Arrays.copyOf(who, (who.length + 3) / 4 * 4));
    }
    return Arrays.copyOf(out.array(), out.position());
  }

  @ParameterizedTest
  @CsvSource({
    "A::EVERYONE@:rx, 755",
    "D::bob@example.org:r A::EVERYONE@:rx, 711",
    "A::EVERYONE@:rx D::bob@example.org:r, 755",
    "A::GROUP@:rx D:g:guests:rx A::EVERYONE@:rx, 750",
    "D::GROUP@:x D::OWNER@:r A::EVERYONE@:rx, 745",
    "A::OWNER@:rx A::bob@example.org:rx, 700",
    "A:i:EVERYONE@:rx A::GROUP@:r, 740",
    "D:i:EVERYONE@:rx U::EVERYONE@:rx A::EVERYONE@:rx, 755"
  })
  void theModeLosesWhatAnybodyIsDenied(String acl, String mode) {
    assertThat(Integer.toOctalString(Acls.withinNfs4(0755, xdr(acl)))).isEqualTo(mode);
  }

  @Test
  void aTruncatedAclAdmitsOnlyTheOwner() {
    byte[] acl = xdr("A::EVERYONE@:rx A::GROUP@:rx");
    for (int length = 0; length < acl.length; length++) {
      assertThat(Acls.withinNfs4(0755, Arrays.copyOf(acl, length))).isEqualTo(0700);
    }
  }
}
