/* Key files that are not read, and what to do about each. Any bytes would pass as an HMAC key. */
#include "client/base/material.h"

#include <string.h>

#define NEW_KEY "generate a new key with `pleiad key create`"
#define KEYTOOL "convert it with `keytool -importkeystore -deststoretype pkcs12`"
#define DROPBEAR "it is a Dropbear key; convert it with `dropbearconvert dropbear openssh FILE NEW`"
#define GPG_AGENT "it is a file of gpg-agent; export the key with `gpg --export-secret-keys`"
#define COSIGN "it is a cosign key, which cosign cannot export; " NEW_KEY
#define AGE "it is encrypted with age; decrypt it with `age -d`"
#define DOT_NET "it is a .NET key in XML; convert it with FromXmlString and ExportPkcs8PrivateKey"

/* clang-format off */
#define STARTS(mark, why) {mark, sizeof(mark) - 1, false, why}
#define CONTAINS(mark, why) {mark, sizeof(mark) - 1, true, why}
/* clang-format on */

static const struct form {
    const char *mark;
    size_t n;
    bool anywhere; /* but not in a file with PEM, whose comments may say anything */
    const char *why;
} forms[] = {
    STARTS("PuTTY-User-Key-File-",
           "it is a PuTTY key; convert it with `puttygen FILE -O private-openssh`"),
    STARTS("---- BEGIN SSH2 ", "it is in the format of RFC 4716; convert it with `ssh-keygen -i`"),
    STARTS("\xfe\xed\xfe\xed", "it is a Java keystore; " KEYTOOL),
    STARTS("\xce\xce\xce\xce", "it is a Java keystore of the type JCEKS; " KEYTOOL),
    STARTS("\x1e\xf1\xb5\xb0",
           "it is a Microsoft PVK file; convert it with `openssl rsa -provider default -provider "
           "legacy -inform PVK -in FILE -out NEW.pem`"),
    STARTS("\x07\x02\0\0\0\xa4\0\0",
           "it is a Microsoft key blob; convert it with `openssl rsa -inform MSBLOB -in FILE`"),
    STARTS("\x07\x02\0\0\0\x24\0\0", "it is a Microsoft key blob or .snk file; convert it with "
                                     "`openssl rsa -inform MSBLOB -in FILE`"),
    STARTS("\0\0\0\x07ssh-rsa", DROPBEAR),
    STARTS("\0\0\0\x0bssh-ed25519", DROPBEAR),
    STARTS("\0\0\0\023ecdsa-sha2-", DROPBEAR),
    STARTS("SQLite format 3", "it is an SQLite database, such as that of NSS; export the key with "
                              "`pk12util -o NEW.p12`"),
    STARTS("(11:private-key", GPG_AGENT),
    STARTS("(21:protected-private-key", GPG_AGENT),
    CONTAINS("Key: (private-key", GPG_AGENT),
    CONTAINS("Key: (protected-private-key", GPG_AGENT),
    STARTS("-----BEGIN ENCRYPTED SIGSTORE ", COSIGN),
    STARTS("-----BEGIN ENCRYPTED COSIGN ", COSIGN),
    STARTS("-----BEGIN TSS2 ", "it is a TPM key, which only its TPM can use; " NEW_KEY),
    STARTS("-----BEGIN AGE ENCRYPTED FILE", AGE),
    STARTS("age-encryption.org/", AGE),
    STARTS("untrusted comment:",
           "it is a key of minisign or signify, which cannot export it; " NEW_KEY),
    CONTAINS("<RSAKeyValue", DOT_NET),
    CONTAINS("\"kdfparams\"", "it is an Ethereum keystore; export the private key in hex with "
                              "your wallet"),
    CONTAINS("\"primaryKeyId\"", "it is a Tink keyset; export the one key that you want as bytes "
                                 "or PEM"),
    CONTAINS("DNSKEY ", "it is the public file of a DNSSEC key; give BIND's .private file"),
    CONTAINS("DNSKEY\t", "it is the public file of a DNSSEC key; give BIND's .private file"),
    CONTAINS("algorithm hmac-", "it is a TSIG key statement of BIND; give only the value of its "
                                "secret, with --format base64"),
};

static bool has_form(struct pl_span file, const struct form *form)
{
    if (form->anywhere)
        return pl_text_from(file, form->mark).n && !pl_text_from(file, "-----BEGIN ").n;
    return file.n >= form->n && memcmp(file.p, form->mark, form->n) == 0;
}

pl_err pl_material_refuse_foreign(struct pl_span file)
{
    for (size_t i = 0; i < sizeof(forms) / sizeof(*forms); i++)
        if (has_form(file, &forms[i]))
            return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "%s", forms[i].why);
    return PL_OK;
}
