// Package pleiad uses keys and secrets in Pleiad's vaults, through libpleiad.
//
// A Client and its keys are safe for concurrent use. A call returns as soon as its context ends,
// but a change that was already sent may still take effect.
//
// With the build tag pleiad_sim, the package links libpleiad-sim, which also runs under
// "pleiad sim run".
package pleiad

/*
#cgo !pleiad_sim LDFLAGS: -lpleiad
#cgo pleiad_sim LDFLAGS: -lpleiad-sim
#include <pleiad/sdk.h>
*/
import "C"

import (
	"context"
	"encoding/json"
	"sync"
	"time"
)

// Config says who the caller is and what it trusts. It needs a Folder or an Anchor.
type Config struct {
	Folder     string // has the constellation's vaults, roots and named keys
	Anchor     string // the anchor's file; by default the folder's
	Attested   bool   // fail unless this process runs in a TEE that has measured the anchor
	AsOwner    bool   // authenticate as the person or job that the folder belongs to, without evidence
	Identity   string // a client key, as in pleiad-identity(1); an application needs one for approvals
	Token      string // a file of OpenID Connect tokens
	Collateral string // the folder of the vendors' collateral; by default the one in Folder
	TEE        string // the name of the TEE's back end; by default the first that is present

	Timeout         time.Duration // of a call whose context has no deadline; by default 15 seconds
	Connections     int           // the most that are opened to one vault; by default 4
	ParallelSecrets int           // how many may be split or recovered at a time; by default 1
}

// A Client keeps attested connections to a constellation's vaults.
type Client struct {
	hsm  *C.struct_pl_hsm
	gate *gate
	keys *sync.Map // its open keys, by their gates
}

// Open opens the TEE, if there is one, and reads the anchor.
func Open(ctx context.Context, config Config) (*Client, error) {
	a := new(arguments)
	app := place(a, C.struct_pl_app_config{
		tee:         a.optional(config.TEE),
		must_attest: C.bool(config.Attested),
		collateral:  a.optional(config.Collateral),
		client_key:  a.optional(config.Identity),
		token:       a.optional(config.Token),
	})
	native := C.struct_pl_hsm_config{
		size:            C.sizeof_struct_pl_hsm_config,
		folder:          a.optional(config.Folder),
		anchor:          a.optional(config.Anchor),
		measured_anchor: C.bool(config.Attested),
		as_owner:        C.bool(config.AsOwner),
		app:             app,
		connections:     C.uint(a.count(config.Connections)),
		deadline_ms:     a.duration(config.Timeout, time.Millisecond),
		parallel_values: C.uint(a.count(config.ParallelSecrets)),
	}
	return block(ctx, a, func() (*Client, error) {
		var hsm *C.struct_pl_hsm
		if err := check(C.pl_hsm_open(&hsm, &native)); err != nil {
			return nil, err
		}
		return &Client{hsm: hsm, gate: &gate{open: true}, keys: new(sync.Map)}, nil
	})
}

// Close waits for the calls in progress, and closes the client and its keys. Later calls return
// ErrClosed. Close may be repeated, and always returns nil.
func (c *Client) Close() error {
	if c != nil {
		c.gate.close(func() {
			c.keys.Range(func(_, key any) bool { return key.(*Key).Close() == nil })
			C.pl_hsm_close(c.hsm)
		})
	}
	return nil
}

// begin starts a call, which keeps the client open until its arguments are released.
func (c *Client) begin() *arguments {
	if c == nil {
		return &arguments{err: ErrClosed}
	}
	return enter(c.gate)
}

// KeySpec describes a new key. Numbers that are left zero follow the team's defaults.
type KeySpec struct {
	Name       string
	Type       string // such as "ed25519", "p256", "rsa3072" or "aes256_gcm"; see pleiad-key(1)
	Policy     []byte // nil: only the creator may use the key
	Grant      []byte // for an application: a policy that the team has approved, or an owner's grant
	Descriptor string // the file to write; by default keys/NAME.key in the folder
	Vault      string // the beginning of the id of the vault that is to hold the key
	Exportable bool   // allow OpExport; this cannot be changed later
	Replicas   int    // how many vaults hold the whole key
	Threshold  int    // how many members can use a key that is never whole; 1 for a whole key
	Members    int    // how many vaults have a share of such a key
	Vendors    int    // the members run on TEEs of at least so many vendors
}

func (spec *KeySpec) native(a *arguments) C.struct_pl_hsm_key_spec {
	return C.struct_pl_hsm_key_spec{
		size:       C.sizeof_struct_pl_hsm_key_spec,
		name:       a.text(spec.Name),
		_type:      a.text(spec.Type),
		policy:     a.document(spec.Policy),
		grant:      a.document(spec.Grant),
		descriptor: a.optional(spec.Descriptor),
		vault:      a.optional(spec.Vault),
		exportable: C.bool(spec.Exportable),
		replicas:   a.count(spec.Replicas),
		threshold:  a.count(spec.Threshold),
		members:    a.count(spec.Members),
		vendors:    a.count(spec.Vendors),
	}
}

// CreateKey has the vaults generate a key, and opens it.
func (c *Client) CreateKey(ctx context.Context, spec KeySpec) (*Key, error) {
	a := c.begin()
	native := spec.native(a)
	return c.key(ctx, a, func(out **C.struct_pl_hsm_key) C.pl_err {
		return C.pl_hsm_key_add(out, c.hsm, &native)
	})
}

// OpenKey opens a key by its name, or by the path of its descriptor, which must contain a slash.
func (c *Client) OpenKey(ctx context.Context, name string) (*Key, error) {
	a := c.begin()
	text := a.text(name)
	return c.key(ctx, a, func(out **C.struct_pl_hsm_key) C.pl_err {
		return C.pl_hsm_key_get(out, c.hsm, text)
	})
}

// LoadKey opens a key from a descriptor that need not be trusted. The error's code is ANCHOR_KEY
// if it is another key's.
func (c *Client) LoadKey(ctx context.Context, name string, descriptor []byte) (*Key, error) {
	a := c.begin()
	text, file := a.text(name), a.bytes(descriptor)
	return c.key(ctx, a, func(out **C.struct_pl_hsm_key) C.pl_err {
		return C.pl_hsm_key_load(out, c.hsm, file.p, file.n, text)
	})
}

func (c *Client) key(ctx context.Context, a *arguments, open func(**C.struct_pl_hsm_key) C.pl_err) (*Key, error) {
	return block(ctx, a, func() (*Key, error) {
		var native *C.struct_pl_hsm_key
		if err := check(open(&native)); err != nil {
			return nil, err
		}
		k := &Key{client: c, key: native, keyType: C.GoString(C.pl_hsm_key_type(native)), gate: &gate{open: true}}
		c.keys.Store(k.gate, k)
		return k, nil
	})
}

// SecretSpec describes a new split secret. The first four fields are as in KeySpec.
type SecretSpec struct {
	Name       string
	Policy     []byte
	Grant      []byte
	Descriptor string
	Threshold  int // how many shares recover it; by default the anchor's minimum, or 2
	Shares     int // by default Threshold + 2, if there are so many vaults
	Vendors    int // the shares are on TEEs of at least so many vendors
}

// CreateSecret splits a secret of up to 64 KiB over the vaults.
func (c *Client) CreateSecret(ctx context.Context, spec SecretSpec, secret []byte) error {
	a := c.begin()
	value := a.bytes(secret)
	native := C.struct_pl_hsm_secret_spec{
		size:       C.sizeof_struct_pl_hsm_secret_spec,
		name:       a.text(spec.Name),
		policy:     a.document(spec.Policy),
		grant:      a.document(spec.Grant),
		descriptor: a.optional(spec.Descriptor),
		threshold:  a.count(spec.Threshold),
		shares:     a.count(spec.Shares),
		vendors:    a.count(spec.Vendors),
	}
	_, err := block(ctx, a, func() (any, error) {
		return nil, check(C.pl_hsm_secret_create(c.hsm, &native, value))
	})
	return err
}

// SecretOptions are the optional parameters of RecoverSecret.
type SecretOptions struct {
	Descriptor []byte   // the secret's descriptor, if that is not in the folder
	Approvals  []string // signed requests for the operation "export"
}

// RecoverSecret recovers a split secret. The options may be nil.
func (c *Client) RecoverSecret(ctx context.Context, name string, options *SecretOptions) ([]byte, error) {
	a := c.begin()
	text := a.text(name)
	native := C.struct_pl_hsm_secret_options{size: C.sizeof_struct_pl_hsm_secret_options, deadline_ms: a.deadline(ctx)}
	if options != nil {
		native.descriptor = a.document(options.Descriptor)
		native.approval, native.approvals = a.list(options.Approvals)
	}
	return data(blockForResult(ctx, a, func(out **C.struct_pl_hsm_result) C.pl_err {
		return C.pl_hsm_secret_recover(c.hsm, text, &native, out)
	}))
}

// GivenSecret reads the secret "APPLICATION/NAME", which the team's quorum has given to that application.
func (c *Client) GivenSecret(ctx context.Context, name string) ([]byte, error) {
	a := c.begin()
	text, deadline := a.text(name), a.deadline(ctx)
	return data(blockForResult(ctx, a, func(out **C.struct_pl_hsm_result) C.pl_err {
		return C.pl_hsm_secret_given(c.hsm, text, deadline, out)
	}))
}

// Args are the arguments of an action. They are encoded as JSON, so pass a file's text as a string.
type Args map[string]any

// Manage performs any action of libpleiad-sdk(3), such as "key.freeze". Unless result is nil, it
// decodes the action's result into it, as json.Unmarshal does.
func (c *Client) Manage(ctx context.Context, action string, args Args, result any) error {
	if args == nil {
		args = Args{}
	}
	encoded, err := json.Marshal(args)
	if err != nil {
		return invalid(err.Error())
	}
	a := c.begin()
	text, request := a.text(action), a.bytes(encoded)
	answer, err := blockForResult(ctx, a, func(out **C.struct_pl_hsm_result) C.pl_err {
		return C.pl_hsm_manage(c.hsm, text, request, out)
	})
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(answer.Data, result)
}
