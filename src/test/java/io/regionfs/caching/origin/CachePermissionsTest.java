package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CachePermissionsTest {
  private static final int READER = 0;

  /** Owner 1 or 2, group 1 or 2, and each mode that reads or searches. */
  private static List<CachePermissions> all() {
    List<CachePermissions> all = new ArrayList<>();
    for (int mode = 0500; mode <= 0555; mode++) {
      for (int ids = 0; ids < 4 && (mode & 0222) == 0; ids++) {
        all.add(new CachePermissions(1 + ids / 2, 1 + ids % 2, mode));
      }
    }
    return all;
  }

  /**
   * @param groups has the bit 1 for group 1, and 2 for group 2
   */
  private static int bitsOf(CachePermissions permissions, int user, int groups) {
    return permissions.mode()
            >> (permissions.uid() == user ? 6 : (groups & permissions.gid()) != 0 ? 3 : 0)
        & 05;
  }

  @Test
  void nobodyGainsByALimit() {
    for (CachePermissions permissions : all()) {
      assertThat(permissions.within(permissions, READER)).isEqualTo(permissions);
      for (CachePermissions limit : all()) {
        CachePermissions both = permissions.within(limit, READER);
        for (int user = 1; user <= 3; user++) {
          for (int groups = 0; groups < 4; groups++) {
            int permitted = bitsOf(permissions, user, groups) & bitsOf(limit, user, groups);
            assertThat(bitsOf(both, user, groups) & ~permitted)
                .as("%s within %s for user %d in %d", permissions, limit, user, groups)
                .isZero();
          }
        }
      }
    }
  }

  @Test
  void anOpenDirectoryBelowThatOfATeamIsForTheTeam() {
    assertThat(
            new CachePermissions(1, 1, 0755)
                .within(new CachePermissions(2, 2, 0710).below(), READER))
        .isEqualTo(new CachePermissions(READER, 2, 0750));
  }
}
