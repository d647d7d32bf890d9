package io.regionfs.cli.status;

import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.monitor.PageData;
import io.regionfs.daemon.monitor.PageToken;
import io.regionfs.daemon.monitor.RetainedHistory;
import io.regionfs.daemon.monitor.WebPage;
import io.regionfs.jobs.RemoteMount;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the web page from a command instead of a node. On a host without a mount, the data comes
 * from a command on another host, which answers a line of stdin with a line of JSON.
 */
final class TopPage {
  private static final Logger LOG = LoggerFactory.getLogger(TopPage.class);
  private static final String NOW = "now";
  private static final String HISTORY = "history";
  private static final String ENDED = "The job has ended, and its filesystem with it";

  private TopPage() {}

  /** The data as a node of this host has it. */
  record OfNode(ControlClient node) implements WebPage.Source {
    @Override
    public String now() {
      return Json.write(node.askForJson(ControlCommand.ACTIVITY, PageData.REQUEST));
    }

    @Override
    public String history() {
      return node.ask(ControlCommand.HISTORY).json();
    }
  }

  /** The data from the first host that answers. Its command ends with this process's pipe. */
  static final class OfCluster implements WebPage.Source {
    private final RemoteMount cluster;
    private final List<Path> paths;
    private @Nullable Process remote;
    private boolean ended;
    private long nextAttempt = System.nanoTime();

    /**
     * @param paths the one that the user has given, or none
     */
    OfCluster(RemoteMount cluster, List<Path> paths) {
      this.paths = paths;
      this.cluster = cluster;
    }

    @Override
    public String now() {
      return ask(NOW);
    }

    @Override
    public String history() {
      return ask(HISTORY);
    }

    synchronized boolean hasEnded() {
      return ended;
    }

    private synchronized String ask(String question) {
      Optional<String> answer = remote == null ? Optional.empty() : ask(remote, question);
      if (answer.isEmpty() && !ended && System.nanoTime() - nextAttempt >= 0) {
        answer = reconnect(question);
      }
      return answer.orElseThrow(() -> ended ? new CommandException(ENDED) : cluster.noAnswer());
    }

    /** After a failure there is a pause, because each attempt is a job step or a login. */
    private Optional<String> reconnect(String question) {
      List<String> words = new ArrayList<>(List.of("top", TopCommand.PAGE_DATA));
      paths.forEach(path -> words.add(path.toString()));
      try {
        ended = remote != null && cluster.hasEnded();
        for (String host : ended ? List.<String>of() : cluster.hosts()) {
          remote =
              cluster
                  .commandOn(host, words, paths.isEmpty(), RemoteMount.Input.PIPE)
                  .redirectError(ProcessBuilder.Redirect.INHERIT)
                  .start();
          Optional<String> answer = ask(remote, question);
          if (answer.isPresent()) {
            return answer;
          }
        }
      } catch (IOException e) {
        throw new CommandException("cannot reach a host of the cluster: " + e.getMessage(), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt(); // the page is being closed
      }
      nextAttempt = System.nanoTime() + PageData.PERIOD.toNanos();
      return Optional.empty();
    }

    /** Empty if the command has ended. Other lines than JSON are those of a login script. */
    private static Optional<String> ask(Process command, String question) {
      try {
        command.getOutputStream().write((question + "\n").getBytes(StandardCharsets.UTF_8));
        command.getOutputStream().flush();
        BufferedReader lines = command.inputReader(StandardCharsets.UTF_8);
        String line = lines.readLine();
        while (line != null && !line.startsWith("{")) {
          line = lines.readLine();
        }
        return Optional.ofNullable(line);
      } catch (IOException e) {
        return Optional.empty();
      }
    }
  }

  /** Serves until the process is ended, or the job whose page it is. */
  static void serve(InetSocketAddress address, WebPage.Source data, PrintWriter out)
      throws IOException, InterruptedException {
    var _ = data.now(); // a cluster that does not answer is reported here, not in the browser
    RetainedHistory retained = new RetainedHistory(data);
    collect(retained);
    PageToken token = PageToken.random();
    try (WebPage page = WebPage.open(address, retained, Addresses.hostName(), token)) {
      out.println("The page is at " + token.url(page.address()) + " until Ctrl-C");
      out.flush();
      while (!(data instanceof OfCluster cluster && cluster.hasEnded())) {
        Thread.sleep(PageData.PERIOD.toMillis());
        collect(retained);
      }
      out.println(ENDED);
      out.flush();
    }
  }

  private static void collect(RetainedHistory history) {
    try {
      history.collect();
    } catch (CommandException | IllegalArgumentException e) {
      LOG.debug("No new history; the page says so if the cluster does not answer", e);
    }
  }

  /** The other end of {@link OfCluster}. */
  static void answer(WebPage.Source data, PrintWriter out) throws IOException {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      out.println(line.equals(HISTORY) ? data.history() : data.now());
      out.flush();
    }
  }
}
