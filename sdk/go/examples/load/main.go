// Load shares the key "load" of PLEIAD_HOME between 64 goroutines, for bench/run. For each number on
// its input, every goroutine wraps so many times, and then it prints a line.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"sync"

	"pleiad.invalid/pleiad"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	client := must(pleiad.Open(ctx, pleiad.Config{Folder: os.Getenv("PLEIAD_HOME"), AsOwner: true}))
	key, plaintext := must(client.OpenKey(ctx, "load")), make([]byte, 32)
	for {
		var calls int
		var callers sync.WaitGroup
		if _, err := fmt.Scanln(&calls); err != nil {
			return
		}
		for i := 0; i < 64; i++ {
			callers.Add(1)
			go func() {
				defer callers.Done()
				for n := 0; n < calls; n++ {
					must(key.Wrap(ctx, plaintext, nil))
				}
			}()
		}
		callers.Wait()
		fmt.Println("done")
	}
}
