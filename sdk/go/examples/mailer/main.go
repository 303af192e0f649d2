// Mailer is an attested application that reads a token, which its team has given it.
package main

import (
	"context"
	"fmt"
	"log"

	"pleiad.invalid/pleiad"
)

func main() {
	ctx := context.Background()
	client, err := pleiad.Open(ctx, pleiad.Config{Folder: ".pleiad/app", Anchor: "anchor.json", Attested: true})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	token, err := client.GivenSecret(ctx, "mailer/api-token")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("the token has %d bytes\n", len(token))
}
