package io.regionfs.daemon.admin;

import java.time.Duration;

/**
 * A command that a running node answers on its control socket. The constants are the whole
 * protocol.
 *
 * <p>The command line and the node may be of different versions. So the components of the records
 * keep their names, which are also those of {@code --json}, and a reader accepts that a component
 * is missing ({@link Json#convert}).
 *
 * @param timeout how long the caller waits for the reply
 * @param <Q> the request
 * @param <R> the reply
 */
public record ControlCommand<Q, R>(
    String name, Class<Q> request, Class<R> reply, Duration timeout) {
  /** A request or reply without content. */
  public record Empty() {}

  private static final Duration USUAL = Duration.ofSeconds(20);

  public static final ControlCommand<Empty, NodeStatus> STATUS =
      new ControlCommand<>("status", Empty.class, NodeStatus.class, USUAL);
  public static final ControlCommand<Empty, NodeIdentity> IDENTIFY =
      new ControlCommand<>("identify", Empty.class, NodeIdentity.class, Duration.ofSeconds(10));
  public static final ControlCommand<Empty, Platform> PLATFORM =
      new ControlCommand<>("platform", Empty.class, Platform.class, USUAL);
  public static final ControlCommand<HostMessages.ActivityRequest, ActivityReply> ACTIVITY =
      new ControlCommand<>(
          "activity", HostMessages.ActivityRequest.class, ActivityReply.class, USUAL);
  public static final ControlCommand<Empty, HostMessages.History> HISTORY =
      new ControlCommand<>("history", Empty.class, HostMessages.History.class, USUAL);
  public static final ControlCommand<Empty, HostMessages.ServiceAccess> REPLICAS =
      new ControlCommand<>("replicas", Empty.class, HostMessages.ServiceAccess.class, USUAL);
  public static final ControlCommand<HostMessages.Voters, Empty> LEARN_REPLICAS =
      new ControlCommand<>("learn-replicas", HostMessages.Voters.class, Empty.class, USUAL);
  public static final ControlCommand<Empty, HostMessages.Hosts> HOSTS =
      new ControlCommand<>("hosts", Empty.class, HostMessages.Hosts.class, USUAL);
  public static final ControlCommand<HostMessages.Forget, Empty> HOST_FORGET =
      new ControlCommand<>("host-forget", HostMessages.Forget.class, Empty.class, USUAL);
  public static final ControlCommand<HostMessages.Freeze, Empty> FREEZE =
      new ControlCommand<>("freeze", HostMessages.Freeze.class, Empty.class, USUAL);
  public static final ControlCommand<PersistStatus.Report, Empty> PERSISTING =
      new ControlCommand<>(
          "persisting", PersistStatus.Report.class, Empty.class, Duration.ofSeconds(2));
  public static final ControlCommand<FileMessages.Describe, FileMessages.Description> REGION =
      new ControlCommand<>(
          "region", FileMessages.Describe.class, FileMessages.Description.class, USUAL);
  public static final ControlCommand<FileMessages.Compare, FileMessages.Compared> CHECK_COPIES =
      new ControlCommand<>(
          "check-copies",
          FileMessages.Compare.class,
          FileMessages.Compared.class,
          Duration.ofSeconds(30));
  public static final ControlCommand<FileMessages.ListDirectories, FileMessages.Listing> TREE =
      new ControlCommand<>(
          "tree", FileMessages.ListDirectories.class, FileMessages.Listing.class, USUAL);
  public static final ControlCommand<FileMessages.FindAbsentHolder, FileMessages.AbsentHolder>
      ABSENT_HOLDER =
          new ControlCommand<>(
              "absent-holder",
              FileMessages.FindAbsentHolder.class,
              FileMessages.AbsentHolder.class,
              USUAL);

  /** The node asks the metadata service about each file that a host does not have. */
  public static final ControlCommand<FileMessages.FindMissing, FileMessages.Missing> MISSING =
      new ControlCommand<>(
          "missing",
          FileMessages.FindMissing.class,
          FileMessages.Missing.class,
          Duration.ofMinutes(1));

  /** The node waits for the new homes and the metadata service. */
  public static final ControlCommand<MoveMessages.Moves, MoveMessages.Reports> MOVE =
      new ControlCommand<>(
          "move", MoveMessages.Moves.class, MoveMessages.Reports.class, Duration.ofMinutes(1));

  public static final ControlCommand<CachedCopyMessages.Request, CachedCopyMessages.Reports>
      PREFETCH =
          new ControlCommand<>(
              "prefetch",
              CachedCopyMessages.Request.class,
              CachedCopyMessages.Reports.class,
              USUAL);

  public static final ControlCommand<CachedCopyMessages.Request, CachedCopyMessages.Reports> EVICT =
      new ControlCommand<>(
          "evict", CachedCopyMessages.Request.class, CachedCopyMessages.Reports.class, USUAL);

  public static final ControlCommand<MoveMessages.Drain, MoveMessages.Draining> DRAIN =
      new ControlCommand<>("drain", MoveMessages.Drain.class, MoveMessages.Draining.class, USUAL);
  public static final ControlCommand<QuotaMessages.SetLimits, QuotaMessages.LimitsSet> QUOTA_SET =
      new ControlCommand<>(
          "quota-set", QuotaMessages.SetLimits.class, QuotaMessages.LimitsSet.class, USUAL);

  /**
   * Does not wait for the hosts. They need no notice for an empty directory below a quota of
   * memory.
   */
  public static final ControlCommand<QuotaMessages.SetLimits, Empty> QUOTA_COMMIT =
      new ControlCommand<>("quota-commit", QuotaMessages.SetLimits.class, Empty.class, USUAL);

  public static final ControlCommand<Empty, QuotaMessages.Quotas> QUOTA_LIST =
      new ControlCommand<>("quota-list", Empty.class, QuotaMessages.Quotas.class, USUAL);
  public static final ControlCommand<QuotaMessages.Check, QuotaMessages.Checked> QUOTA_CHECK =
      new ControlCommand<>(
          "quota-check",
          QuotaMessages.Check.class,
          QuotaMessages.Checked.class,
          Duration.ofMinutes(10));

  public static final ControlCommand<CacheMessages.Add, Empty> CACHE_ADD =
      new ControlCommand<>(
          "cache-add", CacheMessages.Add.class, Empty.class, Duration.ofMinutes(1));

  public static final ControlCommand<CacheMessages.Options, Empty> CACHE_OPTIONS =
      new ControlCommand<>(
          "cache-options", CacheMessages.Options.class, Empty.class, Duration.ofMinutes(1));

  public static final ControlCommand<CacheMessages.Login, CacheMessages.LoggedIn> CACHE_LOGIN =
      new ControlCommand<>(
          "cache-login",
          CacheMessages.Login.class,
          CacheMessages.LoggedIn.class,
          Duration.ofMinutes(1));

  public static final ControlCommand<CacheMessages.Refresh, CacheMessages.Import> CACHE_REFRESH =
      new ControlCommand<>(
          "cache-refresh",
          CacheMessages.Refresh.class,
          CacheMessages.Import.class,
          Duration.ofMinutes(1));

  public static final ControlCommand<Empty, CacheMessages.Caches> CACHE_LIST =
      new ControlCommand<>(
          "cache-list", Empty.class, CacheMessages.Caches.class, Duration.ofMinutes(1));

  public static final ControlCommand<CacheMessages.Remove, CacheMessages.Removed> CACHE_REMOVE =
      new ControlCommand<>(
          "cache-remove",
          CacheMessages.Remove.class,
          CacheMessages.Removed.class,
          Duration.ofMinutes(1));
  public static final ControlCommand<Empty, RestartMessages.Running> RUNNING =
      new ControlCommand<>("running", Empty.class, RestartMessages.Running.class, USUAL);

  public static final ControlCommand<RestartMessages.Restart, Empty> RESTART =
      new ControlCommand<>(
          "restart", RestartMessages.Restart.class, Empty.class, Duration.ofMinutes(2));

  public static final ControlCommand<RestartMessages.HandOver, Empty> HAND_OVER =
      new ControlCommand<>("hand-over", RestartMessages.HandOver.class, Empty.class, USUAL);

  public ControlCommand<Q, R> within(Duration time) {
    return new ControlCommand<>(name, request, reply, time);
  }
}
