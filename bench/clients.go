// The runs of bench/clients in Go.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"payledger"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func cpuMicroseconds() float64 {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}

func load(client *payledger.Client, callers int, end time.Time) int64 {
	var count atomic.Int64
	var group sync.WaitGroup
	for i := 0; i < callers; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for ; time.Now().Before(end); count.Add(1) {
				must(client.Pay(context.Background(), payledger.PayParams{ID: payledger.NewID(),
					Debit: "bank", Credit: "shop", Amount: payledger.Units(1)}))
			}
		}()
	}
	group.Wait()
	return count.Load()
}

func main() {
	var clients [2]*payledger.Client
	for coalesce := range clients {
		clients[coalesce] = must(payledger.New(payledger.Config{Nodes: os.Args[1:2], Anonymous: true,
			DisableCoalescing: coalesce == 0}))
	}
	callers := must(strconv.Atoi(os.Args[2]))
	for {
		var coalesce int
		var seconds float64
		if _, err := fmt.Scanln(&coalesce, &seconds); err != nil {
			return
		}
		begin := cpuMicroseconds()
		count := load(clients[coalesce], callers, time.Now().Add(time.Duration(seconds*1e9)))
		fmt.Println((cpuMicroseconds() - begin) / float64(count))
	}
}
