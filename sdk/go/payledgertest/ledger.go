// Package payledgertest starts a real, empty ledger for tests.
package payledgertest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"payledger"
)

const startTimeMax = 30 * time.Second

// Ledger is a development node, and a client of it.
type Ledger struct {
	Client *payledger.Client
	URL    string
	node   *exec.Cmd
	stdin  io.Closer
}

// New starts a ledger that is stopped when the test ends.
func New(t testing.TB) *Ledger {
	t.Helper()
	ledger, err := Start("")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ledger.Stop)
	return ledger
}

// Start runs "payledgerd dev" on a free port. If program is empty, it uses the variable PAYLEDGERD,
// and then searches PATH. The node exits with this process at the latest.
func Start(program string) (*Ledger, error) {
	for _, fallback := range []string{os.Getenv("PAYLEDGERD"), "payledgerd"} {
		if program == "" {
			program = fallback
		}
	}
	var log bytes.Buffer
	var stdout io.Reader
	var err error
	l := &Ledger{node: exec.Command(program, "dev", "--exit-with-stdin")}
	l.node.Stderr = &log
	if l.stdin, err = l.node.StdinPipe(); err == nil {
		if stdout, err = l.node.StdoutPipe(); err == nil {
			err = l.node.Start()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot run %s: %w. Install payledger, or set PAYLEDGERD to the "+
			"path of payledgerd", program, err)
	}
	timer := time.AfterFunc(startTimeMax, func() { _ = l.node.Process.Kill() })
	var ready struct{ URL string }
	if err = json.NewDecoder(stdout).Decode(&ready); err == nil {
		l.URL = ready.URL
		l.Client, err = payledger.New(payledger.Config{Nodes: []string{l.URL}, Anonymous: true})
	}
	if !timer.Stop() || err != nil {
		_ = l.node.Process.Kill()
		_ = l.node.Wait()
		return nil, fmt.Errorf("%s dev exited at start, or was not ready within %v: %s", program,
			startTimeMax, bytes.TrimSpace(log.Bytes()))
	}
	return l, nil
}

// Stop closes the client, stops the node, and waits until its data is removed.
func (l *Ledger) Stop() {
	l.Client.Close()
	l.stdin.Close()
	_ = l.node.Wait()
}
