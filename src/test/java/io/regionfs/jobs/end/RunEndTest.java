package io.regionfs.jobs.end;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.jobs.end.RunEnd.Action;
import io.regionfs.jobs.end.RunEnd.Left;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * Seeded jobs get signals and lose their filesystem at any time. The manual's promises must hold.
 */
class RunEndTest {
  private static final int JOBS = 5000;

  /** All times are milliseconds. */
  private static final long STEP = 250;

  private static final long NEVER = Long.MAX_VALUE / 4;

  private enum Event {
    CTRL_C,
    HANG_UP,
    WARNING_SIGTERM,
    JOB_END,
    USR1,
    LOSS
  }

  @Test
  void everyJobEndsAsTheManualSays() {
    Set<Action> seen = EnumSet.noneOf(Action.class);
    for (int seed = 0; seed < JOBS; seed++) {
      Job job = new Job(new Random(seed));
      try {
        job.run();
      } catch (AssertionError e) {
        throw new AssertionError("seed " + seed + ": " + job.history, e);
      }
      seen.addAll(job.done.keySet());
    }
    assertThat(seen).containsExactlyInAnyOrder(Action.values());
  }

  @Test
  void theUsualKillWaitIsDividedAsDocumented() {
    KillWait usual = new KillWait(Duration.ofSeconds(30));
    assertThat(List.of(usual.secondPassTime(), usual.commandTime(), usual.mountTime()))
        .extracting(Duration::toSeconds)
        .containsExactly(10L, 20L, 25L);
    assertThat(new KillWait(Duration.ofSeconds(2)).mountTime()).isZero();
  }

  /** The command, Slurm and an agent, with what the manual says about times. */
  private static final class Job {
    final List<String> history = new ArrayList<>();
    final Map<Action, Long> done = new EnumMap<>(Action.class);
    private final Random random;
    private final long grace;
    private final KillWait killWait;
    private final RunEnd run;
    private final ShareEnd agent = new ShareEnd();
    private final boolean hasSrun;
    private final long saveTime;
    private long now;
    private long exitAt;
    private long goneAt;
    private long stopAt = NEVER;
    private long lossAt = NEVER;
    private long jobEndAt = NEVER;
    private long sigtermAt = NEVER;
    private long answerAt = NEVER;
    private boolean answerEndsJob;
    private int ctrlCs;
    private boolean mayInterrupt = true;

    Job(Random random) {
      this.random = random;
      grace = pick(0, 3_000, 10_000, 60_000);
      killWait = new KillWait(Duration.ofSeconds(pick(10, 30, 60)));
      run = new RunEnd(Duration.ofMillis(grace), killWait);
      hasSrun = random.nextBoolean();
      saveTime = pick(0, 1_000, 8_000, 40_000, NEVER);
      exitAt = pick(2_000, 6_000, 20_000);
      goneAt = exitAt + pick(0, 1_000, NEVER);
    }

    private long pick(long... values) {
      return values[random.nextInt(values.length)];
    }

    private long nanos() {
      return TimeUnit.MILLISECONDS.toNanos(now);
    }

    private long at(Action action) {
      return done.getOrDefault(action, NEVER);
    }

    private long terminatedAt() {
      return Math.min(at(Action.TERMINATE), at(Action.TERMINATE_AFTER_SLURM));
    }

    void run() {
      while (now < 1_000 || run.awaitsSlurm()) {
        step();
      }
      boolean starts = run.onReady(nanos());
      assertThat(starts).isEqualTo(stopAt == NEVER && lossAt == NEVER);
      assertThat(done.containsKey(Action.INTERRUPT)).isEqualTo(stopAt != NEVER);
      if (starts) {
        mayInterrupt = false;
        agent.onCommandStarts(killWait.mountTime());
        followCommand();
        finish();
      }
    }

    private void followCommand() {
      while (run.hasCommand()) {
        step();
        look();
        assertThat(now).as("the end of a command that never saves").isLessThan(200_000);
        if (run.hasCommand() && !run.awaitsSlurm()) {
          checkIsNotLate();
        }
      }
      assertThat(now).as("no process is left").isGreaterThanOrEqualTo(goneAt);
      assertThat(run.wasKilled()).isEqualTo(done.containsKey(Action.KILL_STEPS));
      assertThat(run.isJobEnding()).isEqualTo(jobEndAt != NEVER);
      assertThat(run.wasStopped() && stopAt == NEVER).isFalse();
      if (jobEndAt != NEVER) {
        assertThat(agent.isNeeded(Duration.ofMillis(now - jobEndAt)))
            .as("the mounts stay for the last pass")
            .isTrue();
      }
    }

    private void look() {
      for (boolean acts = true; acts && run.hasCommand(); ) {
        List<Action> actions = run.onLook(left(), nanos());
        perform(actions);
        acts = !actions.isEmpty();
      }
    }

    private Left left() {
      if (now >= goneAt) {
        return Left.NOTHING;
      }
      if (run.isRunning()) {
        return now < exitAt ? Left.COMMAND : Left.CHILDREN;
      }
      return hasSrun ? Left.STEPS : Left.CHILDREN;
    }

    /** When the command's processes are first told to end. */
    private long endBegan() {
      return Math.min(at(Action.WARN_STEPS), at(Action.TERMINATE_AFTER_SLURM));
    }

    /** The latest time for the kill, whatever the grace. */
    private long limit() {
      return Math.min(
          jobEndAt + killWait.commandTime().toMillis(), Math.max(lossAt, endBegan() + 10_000));
    }

    private long terminationDue() {
      return ctrlCs == 1 && at(Action.WARN_STEPS) != NEVER
          ? Math.min(limit(), at(Action.TELL_OF_SECOND_CTRL_C) + grace)
          : endBegan();
    }

    private long killDue() {
      return Math.min(limit(), jobEndAt == NEVER ? terminatedAt() + grace : NEVER);
    }

    private void checkIsNotLate() {
      boolean mustEnd = Math.min(stopAt, lossAt) <= now || exitAt + 2_000 + 2_000 <= now;
      assertThat(mustEnd && endBegan() == NEVER).as("nothing ends the command").isFalse();
      assertThat(terminationDue() <= now && terminatedAt() == NEVER).as("no SIGTERM").isFalse();
      assertThat(killDue() <= now && !run.wasKilled()).as("no kill").isFalse();
    }

    private void finish() {
      long ended = now;
      boolean interruptible = random.nextBoolean();
      boolean hadStop = stopAt != NEVER;
      run.onFinishing(interruptible, nanos());
      while (now < ended + 3_000) {
        mayInterrupt = interruptible && !hadStop && now + STEP >= ended + 500;
        step();
      }
      assertThat(done.containsKey(Action.INTERRUPT))
          .isEqualTo(interruptible && stopAt != NEVER && stopAt >= ended + 500);
    }

    private void step() {
      now += STEP;
      if (answerAt <= now) {
        answerAt = NEVER;
        stopAt = Math.min(stopAt, now);
        boolean begins = answerEndsJob && jobEndAt == NEVER;
        jobEndAt = begins ? sigtermAt : jobEndAt;
        List<Action> actions =
            run.onSlurmAnswer(answerEndsJob, TimeUnit.MILLISECONDS.toNanos(sigtermAt), nanos());
        assertThat(actions.contains(Action.PASS)).isEqualTo(begins);
        perform(actions);
      }
      if (random.nextInt(25) == 0) {
        happen(List.of(Event.values()).get(random.nextInt(Event.values().length)));
      }
    }

    private void happen(Event event) {
      history.add(now + " " + event);
      switch (event) {
        case CTRL_C, HANG_UP -> {
          stopAt = Math.min(stopAt, now);
          ctrlCs += event == Event.CTRL_C ? 1 : 0;
          perform(run.onStop(event == Event.CTRL_C, nanos()));
        }
        case WARNING_SIGTERM, JOB_END -> {
          if (answerAt == NEVER) {
            run.onSigterm();
            sigtermAt = now;
            answerAt = now + pick(STEP, 1_000);
            answerEndsJob = event == Event.JOB_END;
          }
        }
        case USR1 -> {
          List<Action> actions = run.onWarning();
          assertThat(actions).contains(Action.PASS);
          assertThat(run.wasWarned()).isTrue();
          perform(actions);
        }
        case LOSS -> {
          lossAt = Math.min(lossAt, now);
          run.onLoss();
        }
      }
    }

    private void perform(List<Action> actions) {
      for (Action action : actions) {
        history.add(now + " -> " + action);
        check(action);
        Long earlier = done.put(action, now);
        assertThat(earlier == null || action == Action.PASS || action == Action.FORWARD)
            .as("%s is done once", action)
            .isTrue();
        if (terminatedAt() == now) {
          goneAt = Math.min(goneAt, now + saveTime);
        }
        goneAt = action == Action.KILL ? now : goneAt;
      }
    }

    private void check(Action action) {
      switch (action) {
        case INTERRUPT -> assertThat(mayInterrupt && stopAt == now).isTrue();
        case FORWARD -> assertThat(run.hasCommand() && stopAt == NEVER).isTrue();
        case NAME_LEFTOVERS -> assertThat(now).isGreaterThanOrEqualTo(exitAt + 2_000);
        case WARN_STEPS, TERMINATE_AFTER_SLURM -> {
          assertThat(Math.min(Math.min(stopAt, lossAt), at(Action.NAME_LEFTOVERS)))
              .isLessThanOrEqualTo(now);
          assertThat(action == Action.WARN_STEPS).isEqualTo(jobEndAt == NEVER);
          assertThat(endBegan()).isEqualTo(NEVER);
        }
        case TELL_OF_SECOND_CTRL_C -> {
          assertThat(ctrlCs).isOne();
          assertThat(now).isGreaterThanOrEqualTo(endBegan() + 2_000);
        }
        case TERMINATE -> assertThat(now).isGreaterThanOrEqualTo(terminationDue());
        case KILL_STEPS -> {
          assertThat(now).isGreaterThanOrEqualTo(Math.max(killDue(), terminatedAt()));
          assertThat(run.overdue() == RunEnd.Overdue.KILL_WAIT).isEqualTo(jobEndAt != NEVER);
        }
        case KILL -> {
          long forSrun =
              Math.min(
                  at(Action.KILL_STEPS) + 10_000, jobEndAt + killWait.commandTime().toMillis());
          assertThat(now).isGreaterThanOrEqualTo(hasSrun ? forSrun : at(Action.KILL_STEPS));
        }
        case PASS -> {}
      }
    }
  }
}
