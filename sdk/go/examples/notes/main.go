// Notes keeps a note under a key that Alice owns. Run it once with the argument `enrol`.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"pleiad.invalid/pleiad"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	ctx := context.Background()
	client := must(pleiad.Open(ctx, pleiad.Config{Folder: ".pleiad/app", Anchor: "anchor.json", Attested: true}))
	defer client.Close()

	grant := string(must(os.ReadFile("alice.grant"))) // a real service receives it from Alice
	if len(os.Args) == 2 && os.Args[1] == "enrol" {
		key := must(client.CreateOwnerKey(ctx, grant))
		file := must(os.OpenFile("alice.key", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600))
		must(file.Write(must(key.Descriptor())))
		check(file.Close())
		check(os.WriteFile("alice.note", must(key.Wrap(ctx, []byte("dear diary"), nil)), 0o600))
	}
	key := must(client.OpenOwnerKey(ctx, grant, must(os.ReadFile("alice.key"))))
	fmt.Printf("%s\n", must(key.Unwrap(ctx, must(os.ReadFile("alice.note")), nil)))
}
