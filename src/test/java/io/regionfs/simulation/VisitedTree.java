package io.regionfs.simulation;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.Name;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A growing tree in which each host stores files. Programs stay in one directory for a burst of
 * changes, so their host acquires directories and files that others store.
 */
final class VisitedTree {
  private static final int MOST_DIRECTORIES = 12;

  private final Scheduler scheduler;
  private final Faults faults;
  private final List<List<Name>> directories = new ArrayList<>();
  private final List<VisitedFile> files = new ArrayList<>();
  private int lastNumber;

  VisitedTree(Name top, Scheduler scheduler, Faults faults) {
    this.scheduler = scheduler;
    this.faults = faults;
    directories.add(List.of(top));
  }

  void work(Program program) throws InterruptedException {
    if (files.stream().filter(VisitedFile::mayChange).count() < 4 || scheduler.oneIn(5)) {
      addFiles(program);
    } else if (scheduler.oneIn(4)) {
      scheduler.oneOf(files).check(program);
    } else {
      visit(program, scheduler.oneOf(files).place().path());
    }
  }

  private void addFiles(Program program) {
    List<Name> path = scheduler.oneIn(3) ? scheduler.oneOf(directories) : newDirectory(program);
    for (int i = scheduler.random.nextInt(3); i >= 0; i--) {
      files.add(
          new VisitedFile(
              program, new VisitedFile.Place(path, Name.of("visited" + ++lastNumber)), scheduler));
    }
  }

  /** An old one, if there are enough. */
  private List<Name> newDirectory(Program program) {
    List<Name> path = new ArrayList<>(scheduler.oneOf(directories));
    if (directories.size() < MOST_DIRECTORIES) {
      Name name = Name.of("room" + ++lastNumber);
      var _ =
          program
              .node
              .calls()
              .makeDirectory(VisitedFile.walk(program, path), name, 0777, Program.CALLER);
      program.node.calls().sync();
      path.add(name);
      directories.add(path);
    }
    return path;
  }

  private void visit(Program program, List<Name> path) throws InterruptedException {
    List<VisitedFile> here =
        files.stream().filter(file -> file.place().path().equals(path)).toList();
    List<Name> target = scheduler.oneIn(5) ? newDirectory(program) : path;
    for (int i = scheduler.oneOf(List.of(1, 4, 12)); i > 0; i--) {
      VisitedFile file = scheduler.oneOf(here);
      if (file.mayChange()) {
        file.change(program, target);
      }
    }
    faults.onBurst(program.node);
    faults.rest(
        program.node.process(), scheduler.someNanos(Duration.ofMillis(300), Duration.ofSeconds(8)));
  }

  void checkAll(Program program) {
    for (VisitedFile file : files) {
      try {
        file.check(program);
      } catch (FsException e) {
        if (!Cause.isNamed(e)) {
          throw e;
        }
      }
    }
  }
}
