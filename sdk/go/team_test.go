// tests/integrations/sdk/story.py runs these in the folder of its reference deployment.
package pleiad_test

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"pleiad.invalid/pleiad"
)

var ctx, message = context.Background(), []byte("message")

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func expect(t *testing.T, want, got error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func equal[T any](t *testing.T, want, got T) {
	t.Helper()
	if fmt.Sprint(want) != fmt.Sprint(got) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func open(t *testing.T, folder string) *pleiad.Client {
	client := must(pleiad.Open(ctx, pleiad.Config{Folder: folder, AsOwner: true, Timeout: 2 * time.Minute}))
	t.Cleanup(func() { client.Close() })
	return client
}

func create(client *pleiad.Client, name, keyType string) *pleiad.Key {
	return must(client.CreateKey(ctx, pleiad.KeySpec{Name: name, Type: keyType}))
}

func signedByBen(t *testing.T, request string) string {
	ben := open(t, ".pleiad/ben")
	return must(ben.SignApproval(ctx, request, must(ben.ShowApproval(ctx, request)).Seen))
}

func TestDataOwner(t *testing.T) {
	ann, alice := open(t, ".pleiad"), open(t, "alice")
	first, descriptor := string(must(os.ReadFile("alice.grant"))), must(os.ReadFile("alice.key"))
	template := string(must(os.ReadFile("notes-v2.json")))
	draft := must(ann.AmendGrant(ctx, first, template, ""))
	shown := must(alice.ShowGrant(ctx, draft, first))
	equal(t, true, shown.Serial == 2 && shown.Changes != "" && len(shown.Readers) > 0)
	expect(t, pleiad.Code("GRANT_OWNER"), errorOf(ann.SignGrant(ctx, draft, shown.Seen, nil)))
	grant := must(alice.SignGrant(ctx, draft, shown.Seen, nil))
	equal(t, 3, must(ann.ApplyGrant(ctx, grant, descriptor)))
	expect(t, pleiad.Code("GRANT_OUTDATED"), errorOf(ann.ApplyGrant(ctx, first, descriptor)))
	expect(t, pleiad.Code("CALL_ARGUMENT"), errorOf(ann.OpenOwnerKey(ctx, grant, nil)))
	expect(t, nil, os.WriteFile("alice.grant", []byte(grant), 0o600))

	draft = must(ann.DraftGrant(ctx, template, "note", "aes256_gcm", nil))
	other := must(ann.SignGrant(ctx, draft, must(ann.ShowGrant(ctx, draft, "")).Seen, nil))
	expect(t, pleiad.Code("GRANT_OTHER"), errorOf(ann.OpenOwnerKey(ctx, other, descriptor)))
	key := must(ann.OpenOwnerKey(ctx, grant, descriptor))
	expect(t, pleiad.ErrDenied, errorOf(key.Wrap(ctx, message, nil)))
	key.Close()
	expect(t, pleiad.ErrClosed, errorOf(key.Descriptor()))
}

func TestDataOwnerWithPasskey(t *testing.T) {
	ann, encode := open(t, ".pleiad"), base64.RawURLEncoding.EncodeToString
	passkey := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	cose := append([]byte("\xa4\x01\x01\x03\x27\x20\x06\x21\x58\x20"), passkey.Public().(ed25519.PublicKey)...)
	owner := must(json.Marshal(pleiad.Args{"kind": "passkey", "rp_id": "notes.example",
		"origins": []string{"https://notes.example"}, "credential_id": encode(message), "public_key": encode(cose)}))
	draft := must(ann.DraftGrant(ctx, string(must(os.ReadFile("notes-v2.json"))), "note", "aes256_gcm", owner))
	shown := must(ann.ShowGrant(ctx, draft, ""))

	client := must(json.Marshal(pleiad.Args{"type": "webauthn.get", "origin": "https://notes.example", "challenge": shown.Challenge}))
	site, digest := sha256.Sum256([]byte("notes.example")), sha256.Sum256(client)
	data := append(site[:], 5, 0, 0, 0, 0) // the user is present and verified, and there is no counter
	grant := must(ann.SignGrant(ctx, draft, shown.Seen, &pleiad.Assertion{CredentialID: encode(message),
		AuthenticatorData: encode(data), ClientData: encode(client), Signature: encode(ed25519.Sign(passkey, append(data, digest[:]...)))}))
	equal(t, "grant", must(ann.ShowGrant(ctx, grant, "")).Kind)
}

func TestPromotion(t *testing.T) {
	ann, key := open(t, ".pleiad"), "billing/orders"
	expect(t, nil, ann.Stage(ctx, key, "billing", "billing-v2", must(os.ReadFile("v2.profile"))))
	review := must(ann.Review(ctx, key, "billing-v2"))
	expect(t, pleiad.ErrDenied, ann.Promote(ctx, review))
	expect(t, nil, ann.Promote(ctx, review, signedByBen(t, must(ann.RequestPromotion(ctx, review)))))
	for _, entry := range must(ann.Audit(ctx, key, 0))[0].Entries {
		if entry.Op == "promote" && entry.Error == "" {
			return
		}
	}
	t.Error("the log lacks the promotion")
}

func TestVaults(t *testing.T) {
	ann := open(t, ".pleiad")
	registered := must(ann.Registry(ctx, strings.TrimSpace(string(must(os.ReadFile(".pleiad/registry"))))))
	equal(t, []int{4, 4}, []int{len(registered), len(must(ann.Vaults(ctx)))})
	var status pleiad.Vault
	expect(t, nil, json.Unmarshal(must(ann.CallVault(ctx, registered[2], "GET", "/v1/status", nil)), &status))
	equal(t, registered[2].ID, status.ID)
}

func TestEveryType(t *testing.T) {
	ann := open(t, ".pleiad")
	for name, algorithm := range map[string]x509.SignatureAlgorithm{
		"ed25519": x509.PureEd25519, "p256": x509.ECDSAWithSHA256, "p384": x509.ECDSAWithSHA384, "secp256k1": 0,
		"rsa2048": x509.SHA256WithRSA, "rsa3072": x509.SHA384WithRSA, "rsa4096": x509.SHA512WithRSA, "ml_dsa_65": 0,
	} {
		key, err := ann.CreateKey(ctx, pleiad.KeySpec{Name: name, Type: name})
		if name == "ml_dsa_65" && errors.Is(err, pleiad.Code("NO_POST_QUANTUM")) { // it needs OpenSSL 3.5
			continue
		}
		expect(t, nil, err)
		signature := must(key.Sign(ctx, message))
		expect(t, nil, key.Verify(ctx, message, signature))
		expect(t, pleiad.ErrMismatch, key.Verify(ctx, nil, signature))
		expect(t, pleiad.ErrMismatch, key.Verify(ctx, message, signature[1:]))
		signer, err := key.PrivateKey(ctx, 0)
		if equal(t, algorithm == 0, err != nil); err != nil {
			continue
		}
		if key.Type() == "p256" { // the signer must keep its version
			equal(t, 2, must(key.Rotate(ctx)))
		}
		der := must(x509.CreateCertificateRequest(nil, &x509.CertificateRequest{SignatureAlgorithm: algorithm}, signer))
		expect(t, nil, must(x509.ParseCertificateRequest(der)).CheckSignature())
	}
	joint := must(ann.CreateKey(ctx, pleiad.KeySpec{Name: "joint-p256", Type: "p256", Threshold: 2}))
	der := must(x509.CreateCertificateRequest(nil, &x509.CertificateRequest{}, must(joint.PrivateKey(ctx, 0))))
	expect(t, nil, must(x509.ParseCertificateRequest(der)).CheckSignature())
	for _, name := range []string{"x25519", "p256_ecdh", "p384_ecdh"} {
		a, b := create(ann, name, name), create(ann, name+"-peer", name)
		equal(t, must(a.Agree(ctx, must(b.PublicKey(ctx, pleiad.FormatRaw, 0)).Data)),
			must(b.Agree(ctx, must(a.PublicKey(ctx, pleiad.FormatRaw, 1)).Data)))
	}
	call := pleiad.Call{Op: pleiad.OpWrap, Data: message, PlainGCM: true, IV: []byte("twelve bytes")}
	equal(t, len(message)+16, len(must(create(ann, "iv", "aes256_gcm_caller_iv").Run(ctx, call)).Data))
	mac := create(ann, "mac", "hmac_sha256")
	expect(t, nil, mac.VerifyMAC(ctx, message, must(mac.MAC(ctx, message))))
	equal(t, "xpub", must(create(ann, "seed", "bip32_seed").Derive(ctx, "m/0'"))[:4])
}

func TestRSAPaddings(t *testing.T) {
	signer := must(create(open(t, ".pleiad"), "rsa", "rsa2048").PrivateKey(ctx, 0))
	public, digest := signer.Public().(*rsa.PublicKey), sha512.Sum512(message)
	pss := &rsa.PSSOptions{Hash: crypto.SHA512, SaltLength: rsa.PSSSaltLengthEqualsHash}
	expect(t, nil, rsa.VerifyPSS(public, crypto.SHA512, digest[:], must(signer.Sign(nil, digest[:], pss)), pss))
	oaep := &rsa.OAEPOptions{Hash: crypto.SHA512, Label: []byte("label")}
	ciphertext := must(rsa.EncryptOAEP(sha512.New(), rand.Reader, public, message, oaep.Label))
	equal(t, message, must(signer.(crypto.Decrypter).Decrypt(nil, ciphertext, oaep)))
	expect(t, pleiad.Code("CALL_ARGUMENT"), errorOf(signer.(crypto.Decrypter).Decrypt(nil, ciphertext, nil)))
	expect(t, pleiad.Code("CALL_ARGUMENT"), errorOf(signer.Sign(nil, digest[:], nil)))
	expect(t, pleiad.Code("SIGN_SCHEME"), errorOf(signer.Sign(nil, digest[:], crypto.SHA3_512)))
}

func TestSecrets(t *testing.T) {
	ann := open(t, ".pleiad")
	expect(t, nil, ann.CreateSecret(ctx, pleiad.SecretSpec{Name: "password", Threshold: 3}, message))
	equal(t, message, must(ann.RecoverSecret(ctx, "password", nil)))
	expect(t, pleiad.ErrDenied, errorOf(open(t, ".pleiad/ben").RecoverSecret(ctx, "password", nil)))
}

func TestApprovals(t *testing.T) {
	key, call := must(open(t, ".pleiad").OpenKey(ctx, "guarded")), pleiad.Call{Op: pleiad.OpSign, Data: message}
	expect(t, pleiad.ErrDenied, errorOf(key.Run(ctx, call)))
	call.Approvals = []string{signedByBen(t, must(key.RequestApproval(ctx, call, "a test", time.Minute)))}
	expect(t, nil, errorOf(key.Run(ctx, call)))
	expect(t, pleiad.Code("STATEMENT_SPENT"), errorOf(key.Run(ctx, call)))
}

func TestApprovalIdentifiesItsKey(t *testing.T) {
	ann := open(t, ".pleiad")
	request := must(must(ann.OpenKey(ctx, "guarded")).RequestApproval(ctx, pleiad.Call{Op: pleiad.OpSign}, "", 0))
	shown, descriptor := must(ann.ShowApproval(ctx, request)), must(os.ReadFile(".pleiad/keys/guarded.key"))
	equal(t, []string{"guarded", "guarded"}, []string{shown.Key, shown.KnownKey})
	misnamed := strings.Replace(request, `"guarded"`, `"www"`, 1)
	expect(t, pleiad.Code("APPROVAL_FILE"), errorOf(ann.ShowApproval(ctx, misnamed)))
	equal(t, true, strings.Contains(string(descriptor), `"handle":"`+shown.Targets[0].Handle+`"`))
}

func TestStoredBlob(t *testing.T) {
	key := must(open(t, ".pleiad").CreateKey(ctx, pleiad.KeySpec{Name: "kek", Type: "aes256_gcm", Threshold: 1}))
	spec := pleiad.KeySpec{Name: "stored", Type: "wrapped_blob"}
	stored := must(key.StoreBlob(ctx, spec, must(key.Wrap(ctx, message, nil)), nil))
	equal(t, message, must(stored.Unwrap(ctx, nil, nil)))
	expect(t, pleiad.ErrClosed, errorOf(new(pleiad.Key).StoreBlob(ctx, spec, nil, nil)))
}

func TestWrongArguments(t *testing.T) {
	ann := open(t, ".pleiad")
	key := must(ann.OpenKey(ctx, "www"))
	for _, err := range []error{
		errorOf(pleiad.Open(ctx, pleiad.Config{})),
		errorOf(ann.OpenKey(ctx, "www\x00")),
		errorOf(ann.CreateKey(ctx, pleiad.KeySpec{Name: "new", Type: "p256", Policy: []byte{}})),
		errorOf(key.Sign(nil, message)),
		errorOf(key.Run(ctx, pleiad.Call{})),
		errorOf(key.Run(ctx, pleiad.Call{Op: 1 << 31})),
		errorOf(key.Run(ctx, pleiad.Call{Op: pleiad.OpSign, Version: -1})),
		errorOf(must(key.PrivateKey(ctx, 0)).Sign(nil, message, crypto.SHA512)),
		ann.Manage(ctx, "key.freeze", pleiad.Args{"key": t.Name}, nil),
	} {
		expect(t, pleiad.Code("CALL_ARGUMENT"), err)
	}
	equal(t, true, errorOf(key.PublicKey(ctx, 1<<31, 0)) != nil && errorOf(ann.LoadKey(ctx, "www", nil)) != nil)
	for _, closed := range []*pleiad.Key{key, nil, {}} {
		expect(t, nil, closed.Close())
		expect(t, pleiad.ErrClosed, errorOf(closed.Sign(ctx, message)))
	}
	for _, closed := range []*pleiad.Client{ann, nil, {}} {
		expect(t, nil, closed.Close())
		expect(t, pleiad.ErrClosed, errorOf(closed.Vaults(ctx)))
	}
}

func copyOf[T any](original *T) *T {
	value := *original
	return &value
}

func TestCopiesShareTheirHandle(t *testing.T) {
	ann := open(t, ".pleiad")
	key := must(ann.OpenKey(ctx, "www"))
	expect(t, nil, copyOf(key).Close())
	expect(t, pleiad.ErrClosed, errorOf(key.Sign(ctx, message)))
	expect(t, nil, copyOf(ann).Close())
	expect(t, pleiad.ErrClosed, errorOf(ann.Vaults(ctx)))
}

func TestCloseDuringCalls(t *testing.T) {
	ann := open(t, ".pleiad")
	key := create(ann, "shared", "aes256_gcm")
	var callers sync.WaitGroup
	for i := 0; i < 64; i++ {
		callers.Add(1)
		go func(text []byte) {
			defer callers.Done()
			defer ann.Close()
			defer key.Close()
			blob, err := key.Wrap(ctx, text, nil)
			for n := 0; err == nil && n < 20; n++ {
				var plain []byte
				if plain, err = key.Unwrap(ctx, blob, nil); err == nil && !bytes.Equal(plain, text) {
					t.Error("a caller got another's result")
				}
			}
			if err != nil {
				expect(t, pleiad.ErrClosed, err)
			}
		}([]byte{byte(i)})
	}
	callers.Wait()
}

func TestContextEndsWhileVaultsAreSilent(t *testing.T) {
	ann := open(t, ".pleiad")
	key := create(ann, "silent", "hmac_sha256")
	tag := must(key.MAC(ctx, message))
	var pids []int
	expect(t, nil, json.Unmarshal(must(os.ReadFile("vault-pids.json")), &pids))
	for _, pid := range pids {
		expect(t, nil, syscall.Kill(pid, syscall.SIGSTOP))
		defer syscall.Kill(pid, syscall.SIGCONT)
	}
	for _, call := range []pleiad.Call{{Op: pleiad.OpMAC}, {Op: pleiad.OpVerifyMAC, Proof: tag}} {
		cancelled, cancel := context.WithCancel(ctx)
		time.AfterFunc(50*time.Millisecond, cancel)
		expect(t, context.Canceled, errorOf(key.Run(cancelled, call)))
		short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		expect(t, context.DeadlineExceeded, errorOf(key.Run(short, call)))
		cancel()
	}
}
