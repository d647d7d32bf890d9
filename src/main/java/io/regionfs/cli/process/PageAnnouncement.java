package io.regionfs.cli.process;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.PageLink;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Optional;

/** Tells the user the URL of the web page of a node or replica that has started. */
public final class PageAnnouncement {
  private PageAnnouncement() {}

  /** Other users can read the journal of systemd and the log of a pod, so these get no token. */
  public static void print(Path stateDirectory, PrintWriter out) {
    PageLink link = new PageLink(stateDirectory);
    boolean isLogged =
        !Processes.isOutputTerminal()
            && (System.getenv("JOURNAL_STREAM") != null
                || System.getenv("KUBERNETES_SERVICE_HOST") != null);
    try {
      Optional<String> url = link.url();
      if (url.isPresent()) {
        out.println(
            isLogged ? "The page's URL is in " + link.file() : "The page is at " + url.get());
      }
    } catch (IOException e) {
      out.println("The page's URL cannot be read: " + DefaultDirectories.explain(e));
    }
    out.flush();
  }
}
