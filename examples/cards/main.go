// Cards is the ledger side of a card programme. It reads the card network's messages as JSON lines
// from standard input, and writes one reply for each. The flags administer the programme instead.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"

	"payledger"
)

var (
	setsUp = flag.Bool("set-up", false, "create or complete the programme, and print a new API key of the issuer")
	issue  = flag.String("issue", "", "issue this card")
	freeze = flag.String("freeze", "", "freeze this card")
	move   = flag.String("move", "", "move this card to -tier")
	limit  = flag.Int64("limit", -1, "set the monthly limit of -tier, in cents")
	tier   = flag.String("tier", "basic", "basic or verified")
)

func run(ctx context.Context, client *payledger.Client) error {
	if _, known := monthlyLimits[*tier]; !known { // no rule would limit such a card
		return fmt.Errorf("unknown tier %q", *tier)
	}
	issuer, err := newIssuer(client, os.Getenv("CARDS_NAMESPACE"))
	switch {
	case err != nil:
		return err
	case *setsUp:
		key, err := setUp(ctx, client)
		if err == nil {
			fmt.Println(key)
		}
		return err
	case *issue != "":
		return issuer.issue(ctx, *issue)
	case *freeze != "":
		return issuer.freeze(ctx, *freeze)
	case *move != "":
		return issuer.setTier(ctx, *move, *tier)
	case *limit >= 0:
		return setLimit(ctx, client, *tier, *limit)
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var m message
		if err := json.Unmarshal(lines.Bytes(), &m); err != nil {
			fmt.Println("invalid:", err)
		} else {
			fmt.Println(issuer.reply(ctx, m))
		}
	}
	return lines.Err()
}

func main() {
	flag.Parse()
	client, err := payledger.New(payledger.Config{}) // reads PAYLEDGER_NODES and PAYLEDGER_KEY
	if err == nil {
		err = run(context.Background(), client)
	}
	if err != nil {
		log.Fatal(err)
	}
}
