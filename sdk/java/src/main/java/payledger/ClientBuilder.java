package payledger;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** The options of a client. Wrong ones make {@link #build} throw IllegalArgumentException. */
public final class ClientBuilder {
  private static final Pattern NODE = Pattern.compile("(https?://[^/?#\\s]+[^?#\\s]*?)(/v1)?/?");

  private String nodes = System.getenv().getOrDefault("PAYLEDGER_NODES", "");
  private String key; // null: that of the environment
  private String ca;
  private Duration timeout = Duration.ofSeconds(15);
  private boolean coalesce = true;
  private boolean inOrder;
  private Consumer<Client.Retry> onRetry = retry -> {};

  ClientBuilder() {}

  /** URLs or HOST:PORT. The default is PAYLEDGER_NODES. */
  public ClientBuilder nodes(String... nodes) {
    this.nodes = String.join(",", nodes);
    return this;
  }

  /** The API key, or an empty string for none. The default is PAYLEDGER_KEY. */
  public ClientBuilder key(String key) {
    check(key != null, "key must not be null: pass a key, \"\" for none, or omit it to use PAYLEDGER_KEY");
    this.key = key.strip();
    return this;
  }

  /** The PEM text of a private CA. The default is the file in PAYLEDGER_CA, or the JDK's CAs. */
  public ClientBuilder ca(String pem) {
    ca = pem;
    return this;
  }

  /** The deadline of each call, including queueing and retries. The default is 15 s. */
  public ClientBuilder timeout(Duration timeout) {
    this.timeout = timeout;
    return this;
  }

  /** Whether concurrent payments travel in one request. The default is true. */
  public ClientBuilder coalesce(boolean coalesce) {
    this.coalesce = coalesce;
    return this;
  }

  /** Whether to start at the first node, fail over in the given order, and measure nothing. */
  public ClientBuilder inOrder(boolean inOrder) {
    this.inOrder = inOrder;
    return this;
  }

  /** Called before each retry, on one of the library's threads. It should not block. */
  public ClientBuilder onRetry(Consumer<Client.Retry> listener) {
    onRetry = listener;
    return this;
  }

  /** Returns a client, which connects on first use. */
  public Client build() {
    String variable = System.getenv("PAYLEDGER_KEY");
    check(this.key != null || variable == null || !variable.isBlank(),
        "PAYLEDGER_KEY is empty: set it to an API key, or unset it");
    String key = this.key != null ? this.key : variable != null ? variable.strip() : "";
    check(key.matches("|plk1_[\\w-]{43}"),
        "the key is malformed: an API key is plk1_ followed by 43 characters");
    check(!nodes.contains("@") && !nodes.contains("plk1_"),
        "a node address must not contain credentials; use the option key");
    String pem = ca;
    String file = System.getenv().getOrDefault("PAYLEDGER_CA", "");
    try {
      if (pem == null && !file.isEmpty() && !nodes.contains("http://")) {
        pem = Files.readString(Path.of(file));
      }
    } catch (IOException e) {
      throw new IllegalArgumentException("PAYLEDGER_CA: cannot read " + file, e);
    }
    boolean tls = pem != null;
    List<URI> urls = Stream.of(nodes.split("[\\s,]+")).filter(node -> !node.isEmpty())
        .map(node -> url(node, tls)).distinct().toList();
    check(!urls.isEmpty(), "no nodes: call nodes() or set PAYLEDGER_NODES");
    Transport transport = new Transport(key, tls ? trust(pem) : null);
    return new Client(new Engine(urls, transport, coalesce, inOrder, onRetry), timeout);
  }

  static void check(boolean condition, String problem, Object... values) {
    if (!condition) {
      throw new IllegalArgumentException(problem.formatted(values));
    }
  }

  private static URI url(String node, boolean tls) {
    Matcher match =
        NODE.matcher(node.matches("[^/]+:[0-9]+") ? (tls ? "https://" : "http://") + node : node);
    URI url = match.matches() ? URI.create(match.group(1) + "/v1") : null;
    check(url != null && url.getHost() != null && url.getPort() != 0 && url.getPort() <= 65_535,
        "node %s is neither HOST:PORT nor an http or https URL; this client speaks "
        + "HTTP only, and a host name must not contain an underscore", node);
    check(!tls || url.getScheme().equals("https"),
        "a CA is set, but node %s does not use TLS; use https", node);
    return url;
  }

  private static SSLContext trust(String pem) {
    try {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      for (var certificate : CertificateFactory.getInstance("X.509")
          .generateCertificates(new ByteArrayInputStream(pem.getBytes(UTF_8)))) {
        store.setCertificateEntry("ca" + store.size(), certificate);
      }
      check(store.size() > 0, "the CA must be the PEM text of a valid certificate");
      TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
      factory.init(store);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, factory.getTrustManagers(), null);
      return context;
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalArgumentException("the CA must be the PEM text of a valid certificate", e);
    }
  }
}
