package pleiad

// #include <pleiad/sdk.h>
import "C"

import (
	"context"
	"encoding/json"
)

// CreateOwnerKey has the vaults generate the key that a data owner's grant describes, unless they
// have it already. Store its Descriptor, and use OpenOwnerKey from then on. The grant decides whose
// key this is, so receive it from that user over a connection that ends in the TEE.
func (c *Client) CreateOwnerKey(ctx context.Context, grant string) (*Key, error) {
	return c.ownerKey(ctx, grant, nil)
}

// OpenOwnerKey opens a data owner's key with their newest grant. It contacts no vault, and never
// creates a key. The error's code is GRANT_OTHER if the descriptor is another key's.
func (c *Client) OpenOwnerKey(ctx context.Context, grant string, descriptor []byte) (*Key, error) {
	if len(descriptor) == 0 {
		return nil, invalid("the descriptor is empty")
	}
	return c.ownerKey(ctx, grant, descriptor)
}

func (c *Client) ownerKey(ctx context.Context, grant string, descriptor []byte) (*Key, error) {
	a := c.begin()
	text, file := a.document([]byte(grant)), a.document(descriptor)
	return c.key(ctx, a, func(out **C.struct_pl_hsm_key) C.pl_err {
		return C.pl_hsm_owner_key(out, c.hsm, text, file)
	})
}

// omitEmpty lets an empty string select an argument's default.
func omitEmpty(args Args) Args {
	for name, value := range args {
		if value == "" {
			delete(args, name)
		}
	}
	return args
}

func (c *Client) grant(ctx context.Context, action string, args Args) (string, error) {
	var r struct{ Grant string }
	err := c.Manage(ctx, action, omitEmpty(args), &r)
	return r.Grant, err
}

// DraftGrant drafts a data owner's first grant from a template. The owner is a principal, such as a
// passkey, or nil for this client's key.
func (c *Client) DraftGrant(ctx context.Context, template, name, keyType string, owner json.RawMessage) (string, error) {
	return c.grant(ctx, "grant.draft", Args{"policy": template, "name": name, "type": keyType, "owner": owner})
}

// AmendGrant drafts the next grant, with another template or the state "active", "frozen" or
// "deleted". One of the two may be empty.
func (c *Client) AmendGrant(ctx context.Context, previous, template, state string) (string, error) {
	return c.grant(ctx, "grant.draft", Args{"previous": previous, "policy": template, "state": state})
}

// A Grant describes a template, a draft or a signed grant. Show the owner Decision and WhoElse before
// they sign. The action "grant.show" returns further members.
type Grant struct {
	Kind      string          `json:"kind"` // "template", "draft" or "grant"
	App       string          `json:"app"`
	Name      string          `json:"name"`
	KeyID     string          `json:"key_id"` // the same in all grants of one key
	Owner     json.RawMessage `json:"owner"`
	Serial    uint64          `json:"serial"`
	State     string          `json:"state"`
	Profiles  json.RawMessage `json:"profiles"`        // the builds that may use the key
	Readers   []string        `json:"readers"`         // who could read the data without the owner
	Changes   string          `json:"changes"`         // how it differs from the previous grant
	Template  string          `json:"template_sha256"` // the digest of its template
	Challenge string          `json:"challenge"`       // what a passkey signs, in base64url
	Seen      string          `json:"statement_sha256"`
	Decision  string          `json:"decision"` // what the owner agrees to, in plain words
	WhoElse   string          `json:"who_else"` // the readers in one sentence
}

// ShowGrant describes a document, and verifies its signature if it has one. Previous may be empty.
func (c *Client) ShowGrant(ctx context.Context, grant, previous string) (Grant, error) {
	var r Grant
	err := c.Manage(ctx, "grant.show", omitEmpty(Args{"grant": grant, "previous": previous}), &r)
	return r, err
}

// An Assertion is a passkey's answer to a draft's Challenge. Each field is in base64url.
type Assertion struct {
	CredentialID      string `json:"credential_id"`
	AuthenticatorData string `json:"authenticator_data"`
	ClientData        string `json:"client_data"`
	Signature         string `json:"signature"`
}

// SignGrant turns a draft into a grant, with the assertion or, if that is nil, with this client's
// key. Take seen from ShowGrant.
func (c *Client) SignGrant(ctx context.Context, draft, seen string, assertion *Assertion) (string, error) {
	return c.grant(ctx, "grant.sign", Args{"grant": draft, "seen": seen, "assertion": assertion})
}

// ApplyGrant gives the vaults a later grant, and returns the number of copies that have it. Anybody
// may call it. Repeat it while the error's code is KEYS_SOME.
func (c *Client) ApplyGrant(ctx context.Context, grant string, descriptor []byte) (int, error) {
	var r struct{ Copies int }
	err := c.Manage(ctx, "grant.apply", Args{"grant": grant, "descriptor": string(descriptor)}, &r)
	return r.Copies, err
}
