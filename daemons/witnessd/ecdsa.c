/* Signature type 2 of C2SP signed-note: the key is a DER SubjectPublicKeyInfo, its id is the start
 * of that key's SHA-256, and a signature is DER ECDSA over SHA-256 of the text. */
#include "witnessd.h"

#include <string.h>

enum { NOTE_ECDSA = 2, ID_HEX = 8, SIGNATURE_MAX = 144 };

pl_err ecdsa_key_read(struct witness_log_key *out, struct pl_crypto *c, struct pl_span text)
{
    static const uint8_t no_key[PL_ED25519_PUB_BYTES];
    uint8_t raw[1 + sizeof(out->spki)], digest[PL_SHA256_BYTES];
    size_t n = 0;
    const uint8_t *plus = memchr(text.p, '+', text.n);
    PL_REQUIRE(plus, NOTE_KEY);
    const size_t name_n = (size_t)(plus - text.p), key_at = name_n + ID_HEX + 2;
    PL_REQUIRE(text.n > key_at && text.p[key_at - 1] == '+', NOTE_KEY);
    PL_TRY(pl_note_key(c, &out->key, PL_NOTE_SIGN, pl_span(text.p, name_n), no_key));
    PL_TRY(pl_unhex(out->key.id, sizeof(out->key.id), pl_span(plus + 1, ID_HEX)));
    PL_TRY(pl_unb64(raw, sizeof(raw), &n, pl_span_sub(text, key_at, text.n - key_at)));
    PL_REQUIRE(n > 1 && raw[0] == NOTE_ECDSA && pl_spki_known(pl_span(raw + 1, n - 1)), NOTE_KEY);
    PL_TRY(pl_sha256_one(c, digest, pl_span(raw + 1, n - 1)));
    PL_REQUIRE(memcmp(digest, out->key.id, sizeof(out->key.id)) == 0, NOTE_KEY);
    out->key.kind = PL_NOTE_NONE;
    out->spki_n = n - 1;
    memcpy(out->spki, raw + 1, out->spki_n);
    return PL_OK;
}

pl_err ecdsa_verify(struct pl_span *out_line, struct pl_crypto *c,
                    const struct witness_log_key *key, const struct pl_note *note)
{
    const size_t dash = 4, id = sizeof(key->key.id); /* U+2014 and a space */
    const size_t at = dash + key->key.name.n + 1;
    const uint8_t *end = note->lines.p + note->lines.n, *newline;
    for (const uint8_t *p = note->lines.p; p < end; p = newline + 1) {
        uint8_t raw[SIGNATURE_MAX];
        size_t n = 0;
        newline = memchr(p, '\n', (size_t)(end - p));
        PL_REQUIRE(newline, NOTE_FORM);
        const size_t length = (size_t)(newline - p);
        if (length <= at || p[at - 1] != ' ' ||
            !pl_span_eq(pl_span(p + dash, key->key.name.n), key->key.name) ||
            pl_unb64(raw, sizeof(raw), &n, pl_span(p + at, length - at)) != PL_OK || n <= id ||
            memcmp(raw, key->key.id, id) != 0)
            continue;
        PL_REQUIRE(pl_spki_verify(c, pl_span(key->spki, key->spki_n), PL_SIG_ECDSA_SHA256,
                                  note->text, pl_span(raw + id, n - id)) == PL_OK,
                   NOTE_SIGNATURE);
        *out_line = pl_span(p, length + 1);
        break;
    }
    return PL_OK;
}
