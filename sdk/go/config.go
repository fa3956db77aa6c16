package payledger

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const defaultTimeout = 15 * time.Second

var (
	keyText  = regexp.MustCompile(`^plk1_[\w-]{43}$`)
	hostPort = regexp.MustCompile(`^[^/]+:[0-9]+$`)
)

// Config has the options of a client. The zero value reads them from the environment.
type Config struct {
	// Nodes are http or https URLs, or HOST:PORT. The default is PAYLEDGER_NODES.
	Nodes []string
	// Anonymous sends no key, whatever PAYLEDGER_KEY says.
	Anonymous bool
	// CA is the PEM text of a private CA. With it, HOST:PORT means HTTPS. The default is the file
	// in PAYLEDGER_CA, unless a node is an http URL, and otherwise the system's CAs.
	CA []byte
	// Timeout limits each call whose context has no deadline, retries included. The default is 15 s.
	Timeout time.Duration
	// DisableCoalescing sends each payment in a request of its own.
	DisableCoalescing bool
	// OnRetry is called before each retry, possibly by several goroutines at once. It should
	// not block, because the retry waits for it.
	OnRetry func(Retry)
	// OnWarning gets each distinct warning, such as that of a provisional result. The default
	// writes it to the standard logger.
	OnWarning func(string)
	// WrapTransport wraps the HTTP transport once, for example for tracing. A request for a single
	// call has the values of that call's context. Requests contain the API key. The client cannot
	// see what a wrapper has sent, so a write that fails to connect is then ErrOutcomeUnknown.
	// The wrapper also gets the requests for /readyz, which have no key and no caller's values.
	WrapTransport func(http.RoundTripper) http.RoundTripper
	// InOrder starts at the first node, fails over in the given order, and measures nothing.
	InOrder bool

	key string // from NewWithKey, or else from PAYLEDGER_KEY
}

// Retry describes a failed attempt.
type Retry struct {
	Method, Node, Reason string
	Attempt              int // from 1
	Wait                 time.Duration
}

// Format prints the configuration without its key.
func (c Config) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "payledger.Config%v", c.Nodes) }

// complete fills in the defaults, and turns the nodes into URLs.
func (c *Config) complete() (*tls.Config, error) {
	if c.Timeout < 0 {
		return nil, invalid("the timeout must not be negative")
	} else if c.Timeout == 0 {
		c.Timeout = defaultTimeout
	}
	if c.OnWarning == nil {
		c.OnWarning = func(text string) { log.Print("payledger: ", text) }
	}
	if c.Anonymous {
		c.key = ""
	} else if key, isSet := os.LookupEnv("PAYLEDGER_KEY"); c.key == "" && isSet {
		if c.key = key; strings.TrimSpace(key) == "" {
			return nil, invalid("PAYLEDGER_KEY is empty: set it to an API key, or unset it")
		}
	}
	if c.key = strings.TrimSpace(c.key); c.key != "" && !keyText.MatchString(c.key) {
		return nil, invalid("the key is malformed: an API key is plk1_ followed by 43 characters")
	}
	nodes := c.Nodes
	if nodes == nil {
		nodes = strings.Fields(strings.ReplaceAll(os.Getenv("PAYLEDGER_NODES"), ",", " "))
	}
	if len(nodes) == 0 {
		return nil, invalid("no nodes: set Config.Nodes or PAYLEDGER_NODES")
	}
	plain := strings.Contains(strings.ToLower(strings.Join(nodes, " ")), "http://")
	if path := os.Getenv("PAYLEDGER_CA"); c.CA == nil && path != "" && !plain {
		var err error
		if c.CA, err = os.ReadFile(path); err != nil {
			return nil, invalid("PAYLEDGER_CA: cannot read %s: %v", path, err)
		}
	}
	c.Nodes = nil
	seen := map[string]bool{}
	for _, node := range nodes {
		address, err := nodeURL(node, c.CA != nil)
		if err != nil {
			return nil, err
		}
		if !seen[address] {
			c.Nodes, seen[address] = append(c.Nodes, address), true
		}
	}
	trust := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != nil {
		if trust.RootCAs = x509.NewCertPool(); !trust.RootCAs.AppendCertsFromPEM(c.CA) {
			return nil, invalid("the CA must be the PEM text of a valid certificate")
		}
	}
	return trust, nil
}

func nodeURL(node string, secure bool) (string, error) {
	if strings.Contains(node, "@") || strings.Contains(node, "plk1_") {
		return "", invalid("a node address must not contain credentials; use NewWithKey")
	}
	text := node
	if hostPort.MatchString(node) {
		if text = "http://" + node; secure {
			text = "https://" + node
		}
	}
	u, err := url.Parse(text)
	valid := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" &&
		!strings.ContainsAny(text, "?#")
	if valid && u.Port() != "" {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		valid = err == nil && port != 0
	}
	if !valid {
		return "", invalid("node %q is neither HOST:PORT nor an http or https URL; "+
			"this client speaks HTTP only", node)
	}
	if secure && u.Scheme != "https" {
		return "", invalid("a CA is set, but node %s does not use TLS; use https", node)
	}
	path := strings.TrimSuffix(strings.TrimSuffix(u.EscapedPath(), "/"), "/v1")
	return u.Scheme + "://" + u.Host + path + "/v1", nil
}
