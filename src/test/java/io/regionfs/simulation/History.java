package io.regionfs.simulation;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongUnaryOperator;

/**
 * The calls on one directory or file, whose state is a number. They are linearizable if each can be
 * given a moment between its start and its end, so that in this order each has the result that it
 * had.
 */
final class History {
  /** In place of a state: the call cannot have had its result in the state before. */
  static final long IMPOSSIBLE = -1;

  /** A call. Until it has ended, it may take effect at any time, or never. */
  static final class Call {
    private LongUnaryOperator effect;
    private String text = "";
    private long endedAt;
    private final Object process;
    private boolean onlyLooked;

    private Call(Object process, LongUnaryOperator effect) {
      this.process = process;
      this.effect = effect;
    }
  }

  /** A state, and the calls in progress that have taken effect in it. */
  private record Course(long state, Set<Call> done) {
    Course with(Call call) {
      Set<Call> more = new HashSet<>(done);
      more.add(call);
      return new Course(call.effect.applyAsLong(state), more);
    }

    Course without(Call call) {
      Set<Call> less = new HashSet<>(done);
      less.remove(call);
      return new Course(state, less);
    }

    Course withoutEndless() {
      Set<Call> less = new HashSet<>(done);
      less.removeIf(call -> call.text.isEmpty());
      return new Course(state, less);
    }
  }

  /**
   * A call that never ends need not happen, so a course that has used up fewer of them can do all
   * that one with more can. Keeping both would double the courses with each such call.
   */
  private static final class Courses {
    private final Map<Course, List<Course>> alike = new HashMap<>();

    /** Returns whether the course can do more than those before. */
    boolean add(Course course) {
      List<Course> others =
          alike.computeIfAbsent(course.withoutEndless(), key -> new ArrayList<>());
      if (others.stream().anyMatch(other -> course.done.containsAll(other.done))) {
        return false;
      }
      others.removeIf(other -> other.done.containsAll(course.done));
      return others.add(course);
    }

    List<Course> all() {
      return alike.values().stream().flatMap(List::stream).toList();
    }
  }

  final String subject;

  private final Scheduler scheduler;

  /** Each call is here for its start, and again for its end. */
  private final List<Call> events = new ArrayList<>();

  History(String subject, Scheduler scheduler) {
    this.subject = subject;
    this.scheduler = scheduler;
  }

  /**
   * @param effect what the call does if it succeeds
   */
  Call begin(Object process, String text, LongUnaryOperator effect) {
    scheduler.story.tell(subject, text + " ...");
    Call call = new Call(process, effect);
    events.add(call);
    return call;
  }

  /**
   * @param effect what the call has done, or seen
   */
  void end(Call call, String text, LongUnaryOperator effect) {
    scheduler.story.tell(subject, text);
    call.onlyLooked = !effect.equals(call.effect);
    call.effect = effect;
    call.text = text;
    call.endedAt = scheduler.now();
    events.add(call);
  }

  /**
   * The process has lost power or its directories. Its own calls may have seen changes that were in
   * progress, and are lost.
   */
  void forgetUnsafeReads(Object process) {
    boolean unsafe = false;
    for (Call call : events) {
      if (call.process.equals(process)) {
        unsafe |= call.text.isEmpty();
        if (unsafe && call.onlyLooked) {
          call.effect = LongUnaryOperator.identity();
        }
      }
    }
  }

  /** Fails the story at the first result that no order explains. The first state is 0. */
  void check() {
    Set<Call> inProgress = new HashSet<>();
    List<Course> courses = List.of(new Course(0, Set.of()));
    for (Call call : events) {
      if (!inProgress.add(call)) {
        courses = ending(call, courses, inProgress);
        inProgress.remove(call);
        if (courses.isEmpty()) {
          scheduler.story.fail(
              call.endedAt, subject, "no order of the calls explains " + call.text);
          return;
        }
      }
    }
  }

  /** The courses in which this call has taken effect, after any others. */
  private static List<Course> ending(Call ended, List<Course> courses, Set<Call> inProgress) {
    Courses found = new Courses();
    Courses seen = new Courses();
    Deque<Course> open = new ArrayDeque<>(courses);
    while (!open.isEmpty()) {
      Course course = open.remove();
      if (course.done.contains(ended)) {
        found.add(course.without(ended));
      } else if (seen.add(course)) {
        inProgress.stream()
            .filter(call -> !course.done.contains(call))
            .map(course::with)
            .filter(next -> next.state != IMPOSSIBLE)
            .forEach(open::add);
      }
    }
    return found.all();
  }
}
