package pleiad

// #include <pleiad/sdk.h>
import "C"

import (
	"context"
	"sync/atomic"
	"time"
)

// An Op is an operation on a key.
type Op uint32

// The operations, with their inputs and outputs.
const (
	OpSign      Op = C.PL_HSM_SIGN       // Data gives the raw signature, which for ECDSA is r || s
	OpVerify    Op = C.PL_HSM_VERIFY     // Data and Proof give nothing, or ErrMismatch
	OpWrap      Op = C.PL_HSM_WRAP       // Data gives a blob
	OpUnwrap    Op = C.PL_HSM_UNWRAP     // a blob in Data gives the plaintext
	OpMAC       Op = C.PL_HSM_MAC        // Data gives an HMAC-SHA-256 tag
	OpVerifyMAC Op = C.PL_HSM_MAC_VERIFY // Data and Proof give nothing, or ErrMismatch
	OpDerive    Op = C.PL_HSM_DERIVE     // Path gives an extended public key
	OpRotate    Op = C.PL_HSM_ROTATE     // adds a key version
	OpExport    Op = C.PL_HSM_EXPORT     // gives the private bytes of an exportable key
	OpDescribe  Op = C.PL_HSM_DESCRIBE   // gives the key's state and versions as JSON
	OpAgree     Op = C.PL_HSM_AGREE      // a peer's public key in Data gives the shared secret
)

// A Format is the encoding of a public key.
type Format uint32

// The formats. The first three also apply to signatures.
const (
	FormatRaw     Format = C.PL_HSM_RAW
	FormatDER     Format = C.PL_HSM_DER
	FormatSSHWire Format = C.PL_HSM_SSH_WIRE
	FormatPEM     Format = C.PL_HSM_PEM
	FormatSSH     Format = C.PL_HSM_SSH
	FormatJWK     Format = C.PL_HSM_JOSE
	FormatJWKS    Format = C.PL_HSM_JWKS
)

// A Call is one operation with all its parameters.
type Call struct {
	Op         Op
	Data       []byte
	Proof      []byte   // the signature or tag to verify
	Version    int      // the key version to use; by default the newest
	Digest     bool     // with ECDSA and RSA, Data is a digest
	Scheme     string   // such as "pss_sha256", "oaep_sha512" or "bip340"; see pleiad/sdk.h
	Context    []byte   // data that a blob authenticates but does not contain
	Path       string   // a BIP-32 derivation path
	PlainGCM   bool     // use plain AES-GCM instead of a blob
	IV         []byte   // with PlainGCM, for the type "aes256_gcm_caller_iv"; never repeat one
	MinVersion int      // a rotation adds no version, and retires those below this one
	Approvals  []string // signed requests for exactly this call
}

// A Result is the output of an operation, and the key version that it used or created.
type Result struct {
	Data    []byte
	Version int
}

// A Key stays in its vaults. Its handle lasts until it or its Client is closed.
type Key struct {
	client  *Client
	key     *C.struct_pl_hsm_key
	keyType string
	gate    *gate
	// Only a blocking call lets libpleiad finish a key's replicas or wait for its new descriptor.
	// An operation therefore uses the queue only for a while after such a call has succeeded.
	queueUntil [OpAgree + 1]atomic.Pointer[time.Time]
}

const queuePeriod = 10 * time.Second

// Type returns the key's type, such as "ed25519".
func (k *Key) Type() string {
	if k == nil {
		return ""
	}
	return k.keyType
}

// Descriptor returns a copy of the key's descriptor, which holds no secret.
func (k *Key) Descriptor() ([]byte, error) {
	return block(context.Background(), k.begin(), func() ([]byte, error) {
		var n C.size_t
		p := C.pl_hsm_key_descriptor(k.key, &n)
		return C.GoBytes(p, C.int(n)), nil
	})
}

// Close waits for the calls in progress, and releases the handle. Later calls return ErrClosed.
// Close may be repeated, and always returns nil.
func (k *Key) Close() error {
	if k != nil {
		k.gate.close(func() {
			C.pl_hsm_key_close(k.key)
			k.client.keys.Delete(k.gate)
		})
	}
	return nil
}

func (k *Key) begin() *arguments {
	if k == nil || k.client == nil {
		return &arguments{err: ErrClosed}
	}
	return enter(k.client.gate, k.gate)
}

func (call *Call) native(ctx context.Context, a *arguments, reason string) C.struct_pl_hsm_call {
	options := C.struct_pl_hsm_options{
		size:        C.sizeof_struct_pl_hsm_options,
		version:     C.uint32_t(a.count(call.Version)),
		digest:      C.bool(call.Digest),
		scheme:      a.optional(call.Scheme),
		context:     a.bytes(call.Context),
		path:        a.optional(call.Path),
		plain_gcm:   C.bool(call.PlainGCM),
		iv:          a.bytes(call.IV),
		min_version: C.uint32_t(a.count(call.MinVersion)),
		deadline_ms: a.deadline(ctx),
		reason:      a.optional(reason),
	}
	options.approval, options.approvals = a.list(call.Approvals)
	return C.struct_pl_hsm_call{
		op:      uint32(call.Op),
		data:    a.bytes(call.Data),
		proof:   a.bytes(call.Proof),
		options: place(a, options),
	}
}

// Run performs any operation. Without a Version, a verification tries each usable one.
func (k *Key) Run(ctx context.Context, call Call) (Result, error) {
	a := k.begin()
	native := call.native(ctx, a, "")
	verifies := call.Op == OpVerify || call.Op == OpVerifyMAC
	if a.ready(ctx) != nil || verifies || call.Op == OpRotate || call.Op > OpAgree {
		return k.runBlocking(ctx, a, native, verifies)
	}
	until := &k.queueUntil[call.Op]
	if end := until.Load(); end != nil && time.Until(*end) > 0 {
		defer a.release()
		r, err := completions.run(ctx, k.key, native)
		if e, ok := err.(*Error); ok && e.Kind != "INVALID" {
			until.Store(nil)
		}
		return r, err
	}
	r, err := k.runBlocking(ctx, a, native, false)
	if err == nil && completions.available() {
		end := time.Now().Add(queuePeriod)
		until.Store(&end)
	}
	return r, err
}

func (k *Key) runBlocking(ctx context.Context, a *arguments, call C.struct_pl_hsm_call, verifies bool) (Result, error) {
	return blockForResult(ctx, a, func(out **C.struct_pl_hsm_result) C.pl_err {
		if verifies {
			return C.pl_hsm_verify_any(k.key, &call, out)
		}
		return C.pl_hsm_run(k.key, &call, out)
	})
}

// StoreBlob stores one of this key's blobs in its vault, as a key of type "wrapped_blob", which
// spec must name. The new key unwraps without data, if both keys' policies allow it. This key must
// not be a threshold key.
func (k *Key) StoreBlob(ctx context.Context, spec KeySpec, blob, blobContext []byte, approvals ...string) (*Key, error) {
	if k == nil {
		return nil, ErrClosed
	}
	a := k.begin()
	unwrap := Call{Op: OpUnwrap, Data: blob, Context: blobContext, Approvals: approvals}
	call, native := unwrap.native(ctx, a, ""), spec.native(a)
	return k.client.key(ctx, a, func(out **C.struct_pl_hsm_key) C.pl_err {
		return C.pl_hsm_key_keep(out, k.key, &call, &native)
	})
}

// RequestApproval returns the request that approvers sign for exactly this call, by this client's
// identity. The reason may be empty, and a lifetime of zero means five minutes.
func (k *Key) RequestApproval(ctx context.Context, call Call, reason string, lifetime time.Duration) (string, error) {
	a := k.begin()
	native, seconds := call.native(ctx, a, reason), a.duration(lifetime, time.Second)
	r, err := blockForResult(ctx, a, func(out **C.struct_pl_hsm_result) C.pl_err {
		return C.pl_hsm_approval_request(k.key, &native, 1, nil, C.int64_t(seconds), out)
	})
	return string(r.Data), err
}

// PublicKey returns the public key of a version, or with 0 of the newest.
func (k *Key) PublicKey(ctx context.Context, format Format, version int) (Result, error) {
	a := k.begin()
	options := (&Call{Version: version}).native(ctx, a, "").options
	return blockForResult(ctx, a, func(out **C.struct_pl_hsm_result) C.pl_err {
		return C.pl_hsm_public_key(k.key, uint32(format), options, out)
	})
}

// EncodeSignature converts a raw signature to FormatDER or FormatSSHWire.
func (k *Key) EncodeSignature(signature []byte, format Format) ([]byte, error) {
	a := k.begin()
	raw := a.bytes(signature)
	return data(blockForResult(context.Background(), a, func(out **C.struct_pl_hsm_result) C.pl_err {
		return C.pl_hsm_signature_encode(k.key, uint32(format), raw, out)
	}))
}

// Sign returns the raw signature of a message. For a crypto.Signer, see PrivateKey.
func (k *Key) Sign(ctx context.Context, message []byte) ([]byte, error) {
	return data(k.Run(ctx, Call{Op: OpSign, Data: message}))
}

// Verify returns ErrMismatch unless a usable version of the key made this raw signature.
func (k *Key) Verify(ctx context.Context, message, signature []byte) error {
	_, err := k.Run(ctx, Call{Op: OpVerify, Data: message, Proof: signature})
	return err
}

// Wrap encrypts up to 64 KiB. The blob authenticates additionalData, which may be nil.
func (k *Key) Wrap(ctx context.Context, plaintext, additionalData []byte) ([]byte, error) {
	return data(k.Run(ctx, Call{Op: OpWrap, Data: plaintext, Context: additionalData}))
}

// Unwrap decrypts a blob that was made with the same additionalData.
func (k *Key) Unwrap(ctx context.Context, blob, additionalData []byte) ([]byte, error) {
	return data(k.Run(ctx, Call{Op: OpUnwrap, Data: blob, Context: additionalData}))
}

// MAC returns the HMAC-SHA-256 tag of a message.
func (k *Key) MAC(ctx context.Context, message []byte) ([]byte, error) {
	return data(k.Run(ctx, Call{Op: OpMAC, Data: message}))
}

// VerifyMAC returns ErrMismatch unless a usable version of the key made this tag.
func (k *Key) VerifyMAC(ctx context.Context, message, tag []byte) error {
	_, err := k.Run(ctx, Call{Op: OpVerifyMAC, Data: message, Proof: tag})
	return err
}

// Agree returns the Diffie-Hellman secret with a public key in FormatRaw. Pass it through a KDF.
func (k *Key) Agree(ctx context.Context, peer []byte) ([]byte, error) {
	return data(k.Run(ctx, Call{Op: OpAgree, Data: peer}))
}

// Derive returns the extended public key at a BIP-32 path.
func (k *Key) Derive(ctx context.Context, path string) (string, error) {
	r, err := k.Run(ctx, Call{Op: OpDerive, Path: path})
	return string(r.Data), err
}

// Rotate adds a key version, and returns its number.
func (k *Key) Rotate(ctx context.Context) (int, error) {
	r, err := k.Run(ctx, Call{Op: OpRotate})
	return r.Version, err
}
