// Billing is an attested application, which creates its key when it first runs.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"pleiad.invalid/pleiad"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := must(pleiad.Open(ctx, pleiad.Config{Folder: ".pleiad/app", Anchor: "anchor.json", Attested: true}))
	defer client.Close()

	key, err := client.OpenKey(ctx, "orders")
	if errors.Is(err, pleiad.ErrNotFound) {
		policy := must(os.ReadFile("billing.json"))
		key, err = client.CreateKey(ctx, pleiad.KeySpec{Name: "orders", Type: "aes256_gcm", Grant: policy})
	}
	if err != nil {
		log.Fatal(err)
	}
	blob := must(key.Wrap(ctx, []byte("two coffees"), []byte("order 17")))
	fmt.Printf("%s\n", must(key.Unwrap(ctx, blob, []byte("order 17"))))
}
