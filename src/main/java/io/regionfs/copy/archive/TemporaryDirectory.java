package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.util.List;
import java.util.Map;

/**
 * A private, temporary subdirectory in which files are made, and from which they are renamed into
 * their directory. A stage-out keeps its unfinished copies there. A load needs it for files with
 * another placement than their directory gives: a file gets its stripes only when it is made.
 *
 * @param parentNames the path of the directory that the files belong into
 * @param parent its descriptor
 * @param failures the parts of the placement that could not be set
 */
public record TemporaryDirectory(
    List<String> parentNames,
    Map<String, String> placement,
    int parent,
    String name,
    int descriptor,
    List<Attributes.Failure> failures) {
  private static final int FLAGS = AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW | LibC.O_DIRECTORY;

  /** The caller calls {@link #remove}, and may close {@code directory} before. */
  public static TemporaryDirectory in(
      int directory, String name, List<String> names, Map<String, String> placement)
      throws SystemCallException {
    int parent = AtSyscalls.open(directory, ".", FLAGS, 0);
    try {
      int descriptor = makeAndOpen(parent, name);
      List<Attributes.Failure> failures = Attributes.place(placement, parent, name);
      return new TemporaryDirectory(names, placement, parent, name, descriptor, failures);
    } catch (SystemCallException e) {
      LibC.INSTANCE.close(parent);
      throw e;
    }
  }

  private static int makeAndOpen(int parent, String name) throws SystemCallException {
    AtSyscalls.makeDirectory(parent, name, 0700);
    try {
      return AtSyscalls.open(parent, name, FLAGS, 0);
    } catch (SystemCallException e) {
      AtSyscalls.remove(parent, name, true);
      throw e;
    }
  }

  public boolean serves(List<String> names, Map<String, String> wanted) {
    return parentNames.equals(names) && placement.equals(wanted);
  }

  public void remove(Progress progress) {
    LibC.INSTANCE.close(descriptor);
    try {
      AtSyscalls.remove(parent, name, true);
    } catch (SystemCallException e) {
      progress.problem(String.join("/", parentNames), name + " is left in it: " + e.getMessage());
    } finally {
      LibC.INSTANCE.close(parent);
    }
  }
}
