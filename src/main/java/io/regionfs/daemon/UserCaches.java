package io.regionfs.daemon;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.InodeId;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.ControlServer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * Answers the commands about caches of an ordinary user on root's mount, and of a container that
 * sees a part of a mount. The origin is read with the rights that the user's process had, and a
 * user changes no cache of another.
 */
record UserCaches(CacheControl control, UserPaths paths) {
  List<ControlServer.Handler<?, ?>> handlers() {
    return List.of(
        new ControlServer.Handler<>(ControlCommand.CACHE_ADD, this::add),
        new ControlServer.Handler<>(ControlCommand.CACHE_OPTIONS, this::addOptions),
        new ControlServer.Handler<>(ControlCommand.CACHE_LOGIN, this::login),
        new ControlServer.Handler<>(ControlCommand.CACHE_REFRESH, this::refresh),
        new ControlServer.Handler<>(ControlCommand.CACHE_REMOVE, this::remove),
        new ControlServer.Handler<>(ControlCommand.CACHE_LIST, _ -> list()));
  }

  ControlCommand.Empty add(CacheMessages.Add request) {
    Credentials user = paths.user();
    checkView(request, paths.view());
    if (request.user() != null && request.user().intValue() != user.uid()) {
      throw new CommandException("permission denied: only root can name another user");
    }
    if (control.metadata().attributes(new InodeId(request.directory())).uid() != user.uid()) {
      throw new CommandException("permission denied: the directory has to be your own");
    }
    return control.add(request, user);
  }

  static void checkView(CacheMessages.Add request, CallerView view) {
    view.checkChange(request.directory());
    if (request.bucket() == null) {
      view.checkOrigin(request.origin());
    }
  }

  private CacheMessages.LoggedIn login(CacheMessages.Login request) {
    paths.view().checkChange(request.directory());
    return control.login(request, paths.user());
  }

  ControlCommand.Empty addOptions(CacheMessages.Options request) {
    checkOwn(request.directory());
    return control.addOptions(request);
  }

  CacheMessages.Import refresh(CacheMessages.Refresh request) {
    checkOwn(request.directory());
    return control.refresh(request);
  }

  CacheMessages.Removed remove(CacheMessages.Remove request) {
    checkOwn(request.directory());
    return control.remove(request);
  }

  private void checkOwn(long top) {
    paths.view().checkChange(top);
    if (control.recordOf(new InodeId(top)).getReader().getUid() != paths.user().uid()) {
      throw new CommandException("permission denied: another user has added this cache");
    }
  }

  CacheMessages.Caches list() {
    return control.list(
        cache -> paths.maySee(cache.getPath().toString(StandardCharsets.ISO_8859_1)));
  }
}
