package pleiad

import (
	"context"
	"encoding/json"
)

// A Vault has an id in hex, and a host:port.
type Vault struct {
	ID       string `json:"vault_id"`
	Endpoint string `json:"endpoint"`
}

// String returns the argument "vault" of an action.
func (v Vault) String() string { return v.ID + "@" + v.Endpoint }

// Vaults lists the constellation's vaults.
func (c *Client) Vaults(ctx context.Context) ([]Vault, error) {
	var r struct{ Vaults []Vault }
	err := c.Manage(ctx, "vault.list", nil, &r)
	return r.Vaults, err
}

// Registry lists the vaults in a registry whose evidence verifies. They need not belong to this
// constellation.
func (c *Client) Registry(ctx context.Context, url string) ([]Vault, error) {
	var r struct{ Vaults []Vault }
	err := c.Manage(ctx, "registry.list", Args{"url": url}, &r)
	return r.Vaults, err
}

// CallVault sends one request of the HTTP API to a vault that satisfies the anchor, and returns the
// JSON response. The body may be nil.
func (c *Client) CallVault(ctx context.Context, vault Vault, method, path string, body any) (json.RawMessage, error) {
	var r struct{ Body json.RawMessage }
	err := c.Manage(ctx, "vault.call", Args{"vault": vault.String(), "method": method, "path": path, "body": body}, &r)
	return r.Body, err
}

// Stage proposes a build of the application app, which gives it no access yet. Here and below, key
// is a key's name or the path of its descriptor.
func (c *Client) Stage(ctx context.Context, key, app, name string, profile []byte) error {
	return c.Manage(ctx, "profile.stage", Args{"key": key, "app": app, "name": name, "profile": string(profile)}, nil)
}

// A Review says what a promotion would change. Show it to the person who decides.
type Review struct {
	Key      string          `json:"key"`
	ID       string          `json:"id"`       // of the proposal
	Seen     string          `json:"becomes"`  // the digest of the resulting policy
	Document json.RawMessage `json:"document"` // the new profile and its provenance
	Current  json.RawMessage `json:"current"`  // the application's present profiles
	Changes  json.RawMessage `json:"changes"`  // the differences in the policy
}

// Review returns what promoting a staged build would change.
func (c *Client) Review(ctx context.Context, key, name string) (Review, error) {
	var r struct{ Plan Review }
	err := c.Manage(ctx, "profile.review", Args{"key": key, "name": name}, &r)
	r.Plan.Key = key
	return r.Plan, err
}

// RequestPromotion returns the request that the rest of the quorum signs.
func (c *Client) RequestPromotion(ctx context.Context, review Review) (string, error) {
	var r struct{ Approval string }
	args := Args{"key": review.Key, "op": "promote", "name": review.ID, "seen": review.Seen, "document": review.Document}
	err := c.Manage(ctx, "approval.request", args, &r)
	return r.Approval, err
}

// Promote lets the reviewed build use the key. The error's code is POLICY_VERSION if the review is
// outdated.
func (c *Client) Promote(ctx context.Context, review Review, approvals ...string) error {
	args := Args{"key": review.Key, "name": review.ID, "seen": review.Seen, "document": review.Document, "approvals": approvals}
	return c.Manage(ctx, "profile.promote", args, nil)
}

// A Target identifies a key at one vault, as the key's descriptor does.
type Target struct {
	VaultID string `json:"vault_id"`
	Handle  string `json:"handle"`
}

// An Approval describes a request. Its Display says only "this key", so show KnownKey too, or
// check Targets if that is empty. The action "approval.show" returns further members.
type Approval struct {
	Key      string          `json:"name"`      // as named by the requester
	KnownKey string          `json:"known_key"` // the verified name; empty if the folder lacks the key
	Targets  []Target        `json:"vaults"`    // the key that the signature applies to
	Changes  json.RawMessage `json:"changes"`   // the differences in the policy
	Signs    string          `json:"signs"`     // a description of what is signed, if there is one
	Op       string          `json:"op"`
	Display  string          `json:"display"`  // the sentence that an approver signs
	Document json.RawMessage `json:"document"` // the operation's parameter, if it has one
	Reason   string          `json:"reason"`   // the requester's claim, which nobody has verified
	State    string          `json:"state"`    // such as "asked", "approved" or "expired"
	Code     string          `json:"code"`     // a short form of Seen, for people to compare
	Seen     string          `json:"statement_sha256"`
}

// ShowApproval verifies a request and describes it.
func (c *Client) ShowApproval(ctx context.Context, request string) (Approval, error) {
	var r Approval
	err := c.Manage(ctx, "approval.show", Args{"approval": request}, &r)
	return r, err
}

// SignApproval returns the request with this client's signature. Take seen from ShowApproval.
func (c *Client) SignApproval(ctx context.Context, request, seen string) (string, error) {
	var r struct{ Approval string }
	err := c.Manage(ctx, "approval.sign", Args{"approval": request, "seen": seen}, &r)
	return r.Approval, err
}

// A Log is a key's history at one vault.
type Log struct {
	VaultID string  `json:"vault_id"`
	Error   Code    `json:"error"` // empty if the vault answered and all its entries verified
	Entries []Entry `json:"entries"`
	Omitted uint64  `json:"omitted"` // the number of older entries
}

// An Entry is one event in a Log.
type Entry struct {
	Index      uint64 `json:"index"`
	When       string `json:"when"` // RFC 3339; empty if it is not known
	Kind       string `json:"kind"`
	Op         string `json:"op"`
	Text       string `json:"text"`
	Principals string `json:"principals"`
	Approvers  string `json:"approvers"`
	Error      Code   `json:"error"`  // why the request was refused, if it was
	Proved     bool   `json:"proved"` // it has a receipt
	Build      string `json:"build"`  // an attested caller's, as NAME@DIGEST
}

// Audit returns each vault's newest entries for the key. A limit of 0 means 1000.
func (c *Client) Audit(ctx context.Context, key string, limit int) ([]Log, error) {
	var r struct{ Vaults []Log }
	err := c.Manage(ctx, "audit.read", Args{"key": key, "limit": limit}, &r)
	return r.Vaults, err
}
