// One run of bench/clients in Go. Prints the CPU microseconds per payment.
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
	client := must(payledger.New(payledger.Config{Nodes: os.Args[1:2], Anonymous: true,
		DisableCoalescing: os.Args[2] == "0"}))
	length, callers := must(time.ParseDuration(os.Args[3]+"s")), must(strconv.Atoi(os.Args[4]))
	load(client, callers, time.Now().Add(length)) // warm-up
	begin := cpuMicroseconds()
	count := load(client, callers, time.Now().Add(length))
	fmt.Println((cpuMicroseconds() - begin) / float64(count))
}
