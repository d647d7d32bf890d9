package io.regionfs.metadata.client;

import io.regionfs.base.model.Credentials;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.Requester;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Names in commands the program that asks for them. Most commands are permitted to the user as
 * such, so the service first hears only of the user. If that is not enough, the command is sent
 * again with all groups and capabilities. If these cannot be found out, nobody is named: the kernel
 * has checked the program, and a refusal might be wrong.
 */
final class Requesters {
  /** A program in more groups than fit a message is not named. */
  private static final int MOST_GROUPS = 4096;

  private static final int MOST_USERS = 1024;

  /** Not static: a request to one mount names nobody in the commands of another. */
  private final ScopedValue<Optional<Requester>> current = ScopedValue.newInstance();

  /** Users for whom the service needed to know more. */
  private final Set<Integer> inGroups = ConcurrentHashMap.newKeySet();

  /** Names this program in the commands that the thread sends meanwhile. */
  void run(Requester requester, Runnable request) {
    ScopedValue.where(current, Optional.of(requester)).run(request);
  }

  /** Names nobody in the commands that the thread sends meanwhile. */
  <T> T without(Supplier<T> calls) {
    return ScopedValue.where(current, Optional.empty()).call(calls::get);
  }

  /**
   * @param service carries out a command and returns the reply, also a refusal
   */
  Reply send(Request.Builder request, Function<Request.Builder, Reply> service) {
    Requester requester = current.orElse(Optional.empty()).orElse(null);
    if (requester == null || CommandDescription.of(request.getOperation()).permission() == null) {
      return service.apply(request);
    }
    int uid = requester.known().uid();
    if (!inGroups.contains(uid)) {
      request.setCaller(ProtoConversions.caller(requester.known()));
      Reply reply = service.apply(request);
      if (!reply.getCallerIncomplete()) {
        return reply;
      }
      if (inGroups.size() >= MOST_USERS) {
        inGroups.clear();
      }
      inGroups.add(uid);
    }
    Credentials complete = requester.complete();
    if (complete == null || complete.groups().size() > MOST_GROUPS) {
      request.clearCaller();
    } else {
      request.setCaller(ProtoConversions.caller(complete));
    }
    return service.apply(request);
  }
}
