/* The public key in whichever file a person handed over. */
#include "attest/x509.h"
#include "client/base/ssh.h"
#include "client/identity/identity.h"

#include <string.h>

enum { COORDINATE_BYTES = 32 };

/* Decodes the file's first PEM block with this label, or the file as DER. */
static bool decode(uint8_t der[static PL_CERT_MAX], struct pl_span *out, struct pl_span file,
                   const char *label)
{
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * (size_t)PL_IMPORT_KEY_FILE_MAX);
    size_t n = 0;
    pl_wr_bytes(&copy, file);
    pl_input_pem(&copy, label);
    struct pl_span pem = pl_wr_span(&copy);
    const bool found = pl_unpem(der, PL_CERT_MAX, &n, &pem, label) == PL_OK;
    *out = pl_span(der, n);
    return found;
}

static bool find_public(struct pl_pub *out, struct pl_span file)
{
    uint8_t buffer[PL_CERT_MAX];
    struct pl_span der;
    struct pl_cert cert;
    bool found = decode(buffer, &der, file, "PUBLIC KEY") && pl_pub_from_spki(out, der) == PL_OK;
    if (!found && decode(buffer, &der, file, "CERTIFICATE"))
        found = pl_cert_parse(&cert, der, PL_CERT_MAX, NULL, 0) == PL_OK &&
                pl_pub_from_spki(out, cert.spki) == PL_OK;
    pl_wipe(buffer, sizeof(buffer)); /* the file may have been a private key in DER */
    return found;
}

/* ---- OpenSSH --------------------------------------------------------------------------------- */

const struct pl_type_row *pl_identity_row(const struct pl_pub *pub)
{
    return pl_type_row(pub->type == PL_PUB_P256 ? PL_KEY_P256 : PL_KEY_ED25519);
}

bool pl_identity_from_ssh(struct pl_pub *out, struct pl_span blob)
{
    struct pl_rd r = pl_rd(blob);
    const bool ed25519 = pl_span_is(pl_rd_vec(&r, blob.n), pl_type_row(PL_KEY_ED25519)->ssh);
    *out = (struct pl_pub){.type = ed25519 ? PL_PUB_ED25519 : PL_PUB_P256};
    return pl_ssh_read_key(out->raw, pl_identity_row(out), blob) == PL_OK;
}

/* Takes the next field off a line. The options of authorized_keys may quote white space. */
static struct pl_span next_field(struct pl_span *line)
{
    const struct pl_span rest = pl_trimmed(*line);
    size_t n = 0;
    for (bool quoted = false; n < rest.n && (quoted || rest.p[n] > ' '); n++)
        quoted ^= rest.p[n] == '"' && (n == 0 || rest.p[n - 1] != '\\');
    *line = pl_span_sub(rest, n, rest.n - n);
    return pl_span(rest.p, n);
}

/* Finds the algorithm and the base64 that follows it, in a line that is not a comment. */
static bool find_key_fields(struct pl_span out[static 2], struct pl_span line)
{
    for (struct pl_span f; (f = next_field(&line)).n && f.p[0] != '#';) {
        if (!pl_span_starts(f, "ssh-") && !pl_span_starts(f, "ecdsa-sha2-") &&
            !pl_span_starts(f, "sk-"))
            continue;
        out[0] = f;
        out[1] = next_field(&line);
        return true;
    }
    return false;
}

static pl_err refuse_several(const char *path)
{
    return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path,
                              "it holds several public keys; put each one in a file of its own");
}

pl_err pl_identity_find_ssh_line(struct pl_pub *out, struct pl_span file, const char *path)
{
    struct pl_wr blob PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_span fields[2] = {0};
    unsigned keys = 0;
    *out = (struct pl_pub){0};
    if (!pl_input_is_text(file) || pl_text_from(file, " KEY-----").n)
        return PL_OK;
    for (struct pl_span rest = pl_trimmed(file); rest.n;) {
        const struct pl_span next = pl_text_from(rest, "\n");
        keys += find_key_fields(fields, pl_span(rest.p, rest.n - next.n));
        rest = pl_trimmed(next);
    }
    if (keys != 1)
        return keys ? refuse_several(path) : PL_OK;
    if (pl_decode_base64(&blob, fields[1]) && pl_identity_from_ssh(out, pl_wr_span(&blob)) &&
        pl_span_is(fields[0], pl_identity_row(out)->ssh))
        return PL_OK;
    if (pl_span_is(fields[0], pl_type_row(PL_KEY_ED25519)->ssh) ||
        pl_span_is(fields[0], pl_type_row(PL_KEY_P256)->ssh))
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), path,
                                  "its type is right, but the key is incomplete or damaged, so "
                                  "copy all of it again, on one line");
    return pl_identity_refuse(
        PL_FAIL(KEY_FORMAT), path,
        "an OpenSSH key must be ssh-ed25519 or ecdsa-sha2-nistp256, on one line");
}

static bool find_in_openssh_private(struct pl_pub *out, struct pl_span file)
{
    struct pl_wr blob PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    const struct pl_span text = pl_text_from(file, PL_OPENSSH_BEGIN);
    return text.n && pl_openssh_public(&blob, text) && pl_identity_from_ssh(out, pl_wr_span(&blob));
}

/* ---- Any form -------------------------------------------------------------------------------- */

static bool read_coordinate(uint8_t *out, struct pl_span jwk, const char *name)
{
    struct pl_json j;
    return pl_json_b64u_exact(pl_json_at(&j, jwk, name), out, COORDINATE_BYTES);
}

static bool find_jwk(struct pl_pub *out, struct pl_span text)
{
    const struct pl_span curve = pl_json_member(text, "crv");
    const bool ec = pl_span_is(curve, "\"P-256\"");
    out->type = ec ? PL_PUB_P256 : PL_PUB_ED25519;
    return (ec || pl_span_is(curve, "\"Ed25519\"")) && !pl_json_member(text, "d").n &&
           read_coordinate(out->raw, text, "x") &&
           (!ec || read_coordinate(out->raw + COORDINATE_BYTES, text, "y"));
}

static bool occurs_twice(struct pl_span text, const char *word)
{
    const struct pl_span first = pl_text_from(text, word);
    return first.n && pl_text_from(pl_span_sub(first, 1, first.n - 1), word).n;
}

/* Several certificates are a chain, whose first is the holder's. Several keys are ambiguous. */
pl_err pl_identity_find_public(struct pl_pub *out, struct pl_span file, const char *path)
{
    PL_TRY(pl_identity_find_ssh_line(out, file, path));
    if (occurs_twice(file, "-----BEGIN PUBLIC KEY") || occurs_twice(file, PL_OPENSSH_BEGIN))
        return refuse_several(path);
    if (out->type != PL_PUB_NONE || file.n == 0 || find_in_openssh_private(out, file))
        return PL_OK;
    if (!find_public(out, file) && !find_jwk(out, pl_trimmed(file)))
        *out = (struct pl_pub){0};
    return PL_OK;
}
