package io.regionfs.client.nio;

import io.regionfs.base.posix.Users;
import java.io.IOException;
import java.nio.file.ProviderMismatchException;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import org.jspecify.annotations.Nullable;

/**
 * The users and groups of this host. A cluster stores their numbers. A number without a name is its
 * own name, in both directions.
 */
final class Principals extends UserPrincipalLookupService {
  private record User(int id, String name) implements UserPrincipal {
    @Override
    public String getName() {
      return name;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof User user && user.id == id;
    }

    @Override
    public int hashCode() {
      return id;
    }

    @Override
    public String toString() {
      return name;
    }
  }

  private record Group(int id, String name) implements GroupPrincipal {
    @Override
    public String getName() {
      return name;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Group group && group.id == id;
    }

    @Override
    public int hashCode() {
      return id;
    }

    @Override
    public String toString() {
      return name;
    }
  }

  static UserPrincipal user(int id) {
    String name = Users.nameOf(id);
    return new User(id, name == null ? Integer.toUnsignedString(id) : name);
  }

  static GroupPrincipal group(int id) {
    String name = Users.nameOfGroup(id);
    return new Group(id, name == null ? Integer.toUnsignedString(id) : name);
  }

  /** The number of a user that this class has made. */
  static int uid(UserPrincipal principal) {
    if (principal instanceof User user) {
      return user.id;
    }
    throw new ProviderMismatchException(principal + " is no user of this filesystem");
  }

  static int gid(GroupPrincipal principal) {
    if (principal instanceof Group group) {
      return group.id;
    }
    throw new ProviderMismatchException(principal + " is no group of this filesystem");
  }

  @Override
  public UserPrincipal lookupPrincipalByName(String name) throws IOException {
    return new User(number(name, Users.numberOf(name)), name);
  }

  @Override
  public GroupPrincipal lookupPrincipalByGroupName(String name) throws IOException {
    return new Group(number(name, Users.numberOfGroup(name)), name);
  }

  private static int number(String name, @Nullable Integer known)
      throws UserPrincipalNotFoundException {
    if (known != null) {
      return known;
    }
    try {
      return Integer.parseUnsignedInt(name);
    } catch (NumberFormatException e) {
      throw new UserPrincipalNotFoundException(name);
    }
  }
}
