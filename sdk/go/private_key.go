package pleiad

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"io"
)

// PrivateKey returns one version of an Ed25519, P-256, P-384 or RSA key as a crypto.Signer, for
// TLS, X.509 and SSH. Version 0 is the one that is newest now; a rotation does not change it. The
// signer's calls have the client's Timeout, and it works until the key is closed.
//
// ECDSA signs only digests of its curve's size, and PSS uses a salt as long as the digest. For RSA,
// the result is also a crypto.Decrypter, which takes only *rsa.OAEPOptions.
func (k *Key) PrivateKey(ctx context.Context, version int) (crypto.Signer, error) {
	der, err := k.PublicKey(ctx, FormatDER, version)
	if err != nil {
		return nil, err
	}
	if public, err := x509.ParsePKIXPublicKey(der.Data); err == nil {
		switch v := (keyVersion{k, der.Version, public}); public.(type) {
		case ed25519.PublicKey:
			return &ed25519Key{v}, nil
		case *ecdsa.PublicKey:
			return &ecdsaKey{v}, nil
		case *rsa.PublicKey:
			return &rsaKey{v}, nil
		}
	}
	return nil, invalid("Go has no signer for a key of type " + k.keyType + "; use Key.Run")
}

type keyVersion struct {
	key     *Key
	version int
	public  crypto.PublicKey
}

// These are distinct types because crypto/tls refuses a crypto.Decrypter that is not RSA.
type (
	ed25519Key struct{ keyVersion }
	ecdsaKey   struct{ keyVersion }
	rsaKey     struct{ keyVersion }
)

var hashNames = map[crypto.Hash]string{
	crypto.SHA1: "sha1", crypto.SHA256: "sha256", crypto.SHA384: "sha384", crypto.SHA512: "sha512",
}

func (v *keyVersion) Public() crypto.PublicKey { return v.public }

func (v *keyVersion) run(call Call) ([]byte, error) {
	call.Version = v.version
	return data(v.key.Run(context.Background(), call))
}

func (k *ed25519Key) Sign(_ io.Reader, message []byte, opts crypto.SignerOpts) ([]byte, error) {
	if opts != crypto.Hash(0) {
		return nil, invalid("Ed25519 signs only whole messages without a context; pass crypto.Hash(0)")
	}
	return k.run(Call{Op: OpSign, Data: message})
}

func (k *ecdsaKey) Sign(_ io.Reader, digest []byte, _ crypto.SignerOpts) ([]byte, error) {
	raw, err := k.run(Call{Op: OpSign, Data: digest, Digest: true})
	if err != nil {
		return nil, err
	}
	return k.key.EncodeSignature(raw, FormatDER)
}

func (k *rsaKey) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	pss, isPSS := opts.(*rsa.PSSOptions)
	if opts == nil || isPSS && pss == nil {
		return nil, invalid("RSA needs options that name the hash function")
	}
	padding := "pkcs1_"
	if isPSS {
		if n := pss.SaltLength; n != rsa.PSSSaltLengthEqualsHash && n != rsa.PSSSaltLengthAuto && n != len(digest) {
			return nil, invalid("the salt of PSS must be as long as the digest")
		}
		padding = "pss_"
	}
	return k.run(Call{Op: OpSign, Data: digest, Digest: true, Scheme: padding + hashNames[opts.HashFunc()]})
}

func (k *rsaKey) Decrypt(_ io.Reader, ciphertext []byte, opts crypto.DecrypterOpts) ([]byte, error) {
	oaep, _ := opts.(*rsa.OAEPOptions)
	if oaep == nil {
		return nil, invalid("RSA decrypts only with OAEP; pass *rsa.OAEPOptions")
	}
	return k.run(Call{Op: OpUnwrap, Data: ciphertext, Context: oaep.Label, Scheme: "oaep_" + hashNames[oaep.Hash]})
}
