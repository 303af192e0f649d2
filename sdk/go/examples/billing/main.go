// Billing is an attested application. Run it once with the argument `create` to create its key.
package main

import (
	"context"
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

	if len(os.Args) == 2 && os.Args[1] == "create" {
		policy := must(os.ReadFile("billing-encryption.json"))
		must(client.CreateKey(ctx, pleiad.KeySpec{Name: "orders", Type: "aes256_gcm", Grant: policy}))
	}
	key := must(client.OpenKey(ctx, "orders"))
	blob := must(key.Wrap(ctx, []byte("two coffees"), []byte("order 17")))
	fmt.Printf("%s\n", must(key.Unwrap(ctx, blob, []byte("order 17"))))
}
