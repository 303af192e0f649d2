/* Encrypted OpenSSH keys need bcrypt_pbkdf, which OpenSSL lacks. libssh is loaded for them. */
#include "client/base/material.h"
#include "platform/library.h"

#include <libssh/libssh.h>
#include <string.h>

#define REMEDY                                                                                     \
    "load it into ssh-agent and give its .pub file, or remove a copy's passphrase with "           \
    "`ssh-keygen -p -f COPY`"

static bool libssh_has_cipher(struct pl_span cipher)
{
    return pl_text_from(cipher, "aes").n == cipher.n &&
           (pl_text_from(cipher, "-ctr").n || pl_text_from(cipher, "-cbc").n);
}

pl_err pl_openssh_decrypt(struct pl_wr *out, struct pl_span blob, struct pl_span cipher,
                          struct pl_span passphrase)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)PL_IMPORT_KEY_FILE_MAX);
    struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(passphrase.n + 1);
    typeof(ssh_pki_import_privkey_base64) *import = NULL;
    typeof(ssh_pki_export_privkey_base64) *export = NULL;
    typeof(ssh_key_free) *free_key = NULL;
    typeof(ssh_string_free_char) *free_text = NULL;
    const struct pl_library_function functions[] = {
        {"ssh_pki_import_privkey_base64", (void *)&import},
        {"ssh_pki_export_privkey_base64", (void *)&export},
        {"ssh_key_free", (void *)&free_key},
        {"ssh_string_free_char", (void *)&free_text},
        {0}};
    ssh_key key = NULL;
    char *plain = NULL;
    if (!libssh_has_cipher(cipher))
        return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE),
                              "the OpenSSH key is encrypted with an unsupported cipher; " REMEDY);
    if (!pl_library_load("libssh.so.4", functions))
        return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE),
                              "an encrypted OpenSSH key needs the package libssh-4; or " REMEDY);
    PL_REQUIRE(passphrase.n, IMPORT_PASSPHRASE);
    pl_wr_pem(&text, blob, "OPENSSH PRIVATE KEY");
    pl_wr_u8(&text, 0);
    pl_wr_bytes(&secret, passphrase);
    pl_wr_u8(&secret, 0);
    PL_REQUIRE(!text.bad && !secret.bad, NO_MEMORY);
    PL_REQUIRE(import((const char *)text.p, (const char *)secret.p, NULL, NULL, &key) == SSH_OK,
               IMPORT_PASSPHRASE);
    const bool exported = export(key, NULL, NULL, NULL, &plain) == SSH_OK;
    free_key(key);
    if (!exported) /* as libssh 0.10 does for RSA */
        return pl_hsm_explain(
            PL_FAIL(IMPORT_KEY_FILE),
            "this version of libssh cannot hand over an encrypted OpenSSH key of this type; "
            "copy it to a RAM disk, and run `ssh-keygen -p -m PKCS8 -f COPY`, which keeps it "
            "encrypted");
    pl_wr_str(out, plain);
    pl_wipe(plain, strlen(plain));
    free_text(plain);
    return pl_wr_end(out);
}
