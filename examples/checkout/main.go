// Checkout is an HTTP service that reserves the price of an order, and charges it on shipping.
// It has no database: payment ids are derived from the URL, so every request is safe to repeat.
// It does not authenticate its callers, so keep it behind your own front end.
package main

import (
	"context"
	"flag"
	"log"
	"net/http"
	"os"
	"time"

	"payledger"
)

const readTimeMax = 10 * time.Second

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "the address to serve")
	flag.Parse()
	client, err := payledger.New(payledger.Config{}) // reads PAYLEDGER_NODES and PAYLEDGER_KEY
	if err != nil {
		log.Fatal(err)
	}
	shop, err := openShop(context.Background(), client, os.Getenv("CHECKOUT_NAMESPACE"))
	if err != nil {
		log.Fatal(err)
	}
	server := http.Server{Addr: *listen, Handler: shop, ReadTimeout: readTimeMax}
	log.Fatal(server.ListenAndServe())
}
