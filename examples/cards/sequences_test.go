package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"payledger"
)

// parse reads a message of sequences.txt. Its numbers start with the card, to make them unique.
func parse(line, card string) message {
	words := append(strings.Fields(line), "", "", "")
	id, original, linked := strings.Cut(words[1], ">")
	m := message{Type: words[0], ID: card + id, Card: card, Final: words[3] == "final", Partial: words[3] == "partial"}
	if linked {
		m.Original = card + original
	}
	var euros int64
	if _, err := fmt.Sscan(words[2], &euros); err == nil {
		m.Amount = payledger.Units(100 * euros)
	}
	return m
}

func (w world) balance(id string) string {
	account := must(w.admin.Account.Get(ctx, payledger.AccountGetParams{ID: id}))
	return strings.ReplaceAll(account.Posted.Decimal(2)+" "+account.Held.Decimal(2), ".00", "")
}

// player runs sequences, each on a new card.
type player struct {
	world
	cards, waits int
}

// eachSequence tests the rows of sequences.txt, or with -short a quarter of them.
func eachSequence(t *testing.T, test func(p *player, lines, outcomes []string)) {
	p := &player{world: newWorld(t, 1)}
	for n, row := range strings.Split(string(must(os.ReadFile("sequences.txt"))), "\n") {
		if row != "" && row[0] != '#' && (!testing.Short() || n%4 == 0) {
			lines, outcomes, _ := strings.Cut(row, " = ")
			test(p, strings.Split(lines, ", "), strings.Split(outcomes, " | "))
		}
	}
	t.Log(p.cards, "runs")
}

// play lets deliver send the messages, sends them all again, and returns the outcome.
func (p *player) play(lines []string, deliver func(send func(index int, reply func(message) string))) string {
	p.cards++
	card := fmt.Sprint("n", p.cards, "x")
	p.issue(card, 10000)
	var lock sync.Mutex
	replies := make([]string, len(lines))
	send := func(index int, reply func(message) string) {
		got := "approved"
		if lines[index] != "freeze" && lines[index] != "wait" {
			got = reply(parse(lines[index], card))
		}
		lock.Lock()
		defer lock.Unlock()
		switch first := replies[index]; {
		case first != "" && first != got:
			p.Errorf("%q: %q got %q and then %q", lines, lines[index], first, got)
		case first == "" && lines[index] == "freeze":
			check(p.issuer.freeze(ctx, card))
		case first == "" && lines[index] == "wait":
			p.waits++
			p.advanceTo(1 + 8*p.waits)
		}
		replies[index] = got
	}
	deliver(send)
	before, details := p.balance("card:"+card), ""
	for index, line := range lines {
		if send(index, p.reply); replies[index] != "approved" {
			_, detail, _ := strings.Cut(replies[index], ": ")
			details += " " + parse(line, "").ID + ":" + detail
		}
	}
	if after := p.balance("card:" + card); after != before {
		p.Errorf("%q: duplicates changed %s to %s", lines, before, after)
	}
	return before + details
}

func (p *player) reply(m message) string { return p.issuer.reply(ctx, m) }

// orders returns all permutations of count indexes, the ascending one first.
func orders(count int) (all [][]int) {
	if count == 0 {
		return [][]int{nil}
	}
	for _, rest := range orders(count - 1) {
		for at := len(rest); at >= 0; at-- {
			all = append(all, append(append(rest[:at:at], count-1), rest[at:]...))
		}
	}
	return all
}

func has(outcomes []string, outcome string) bool {
	return strings.Contains("|"+strings.Join(outcomes, "|")+"|", "|"+outcome+"|")
}

func TestEveryOrderWithDuplicates(t *testing.T) {
	eachSequence(t, func(p *player, lines, outcomes []string) {
		seen := map[string]bool{}
		for n, order := range orders(len(lines)) {
			got := p.play(lines, func(send func(int, func(message) string)) {
				for _, index := range order {
					send(index, p.reply)
					send(index, p.reply)
				}
			})
			if seen[got] = true; !has(outcomes, got) || n == 0 && got != outcomes[0] {
				t.Errorf("%q in the order %v: %s", lines, order, got)
			}
		}
		if len(seen) < len(outcomes) {
			t.Errorf("%q: only %v occur", lines, seen)
		}
	})
}

// An issuer keeps no state, so goroutines race as processes would.
func TestAllMessagesTwiceAtOnce(t *testing.T) {
	eachSequence(t, func(p *player, lines, outcomes []string) {
		got := p.play(lines, func(send func(int, func(message) string)) {
			var all sync.WaitGroup
			for n := 0; n < 2*len(lines); n++ {
				all.Add(1)
				go func(index int) { defer all.Done(); send(index, p.reply) }(n / 2)
			}
			all.Wait()
		})
		if !has(outcomes, got) {
			t.Errorf("%q: %s", lines, got)
		}
	})
}

// fuse lets a number of requests reach the ledger, and loses the response to the last one.
type fuse struct {
	next  http.RoundTripper
	left  int
	crash context.CancelFunc
}

func (f *fuse) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := f.next.RoundTrip(request)
	if f.left--; f.left > 0 || err != nil {
		return response, err
	}
	response.Body.Close()
	f.crash()
	return nil, context.Canceled
}

func (p *player) replyAfterCrashes(m message) string {
	const requestsMax = 20
	got := "repeat"
	for requests := 1; requests < requestsMax && strings.HasPrefix(got, "repeat"); requests++ {
		life, crash := context.WithCancel(ctx)
		client := must(payledger.NewWithKey(p.key, payledger.Config{Nodes: []string{p.url},
			WrapTransport: func(next http.RoundTripper) http.RoundTripper { return &fuse{next, requests, crash} }}))
		got = must(newIssuer(client, p.issuer.namespace)).reply(life, m)
		crash()
		client.Close()
	}
	return got
}

func TestACrashAfterEachRequest(t *testing.T) {
	eachSequence(t, func(p *player, lines, outcomes []string) {
		got := p.play(lines, func(send func(int, func(message) string)) {
			for index := range lines {
				send(index, p.replyAfterCrashes)
			}
		})
		if got != outcomes[0] {
			t.Errorf("%q: %s", lines, got)
		}
	})
}
