#include "ledger/internal.h"
#include "ledger/witness.h"
#include "crypto/signer.h"

/* ---- lines ---------------------------------------------------------------------------------- */

bool pl_until(struct pl_span *rest, struct pl_span *out, char end)
{
    const uint8_t *at = rest->n ? memchr(rest->p, end, rest->n) : NULL;
    if (!at)
        return false;
    *out = pl_span(rest->p, (size_t)(at - rest->p));
    *rest = pl_span_sub(*rest, out->n + 1, rest->n - out->n - 1);
    return true;
}

bool pl_skip_word(struct pl_span *rest, const char *word)
{
    size_t n = strlen(word);
    if (rest->n < n || memcmp(rest->p, word, n) != 0)
        return false;
    *rest = pl_span_sub(*rest, n, rest->n - n);
    return true;
}

static bool unhash(struct pl_hash *out, struct pl_span line)
{
    size_t n;
    return pl_unb64(out->v, sizeof(out->v), &n, line) == PL_OK && n == sizeof(out->v);
}

bool pl_proof_lines(struct pl_span *rest, struct pl_proof *out)
{
    struct pl_span line;
    for (out->n = 0; pl_until(rest, &line, '\n'); out->n++) {
        if (line.n == 0)
            return true;
        if (out->n == PL_PROOF_MAX || !unhash(&out->hash[out->n], line))
            return false;
    }
    return false;
}

bool pl_unb64_start(uint8_t *out, size_t cap, size_t *out_n, struct pl_span in)
{
    uint8_t piece[48];
    size_t got = sizeof(piece), n = 0;
    for (size_t at = 0; at < in.n; at += 64) {
        struct pl_span part = pl_span_sub(in, at, in.n - at < 64 ? in.n - at : 64);
        if (got != sizeof(piece) || pl_unb64(piece, sizeof(piece), &got, part) != PL_OK)
            return false;
        for (size_t i = 0; i < got; i++, n++)
            if (n < cap)
                out[n] = piece[i];
    }
    *out_n = n;
    return true;
}

static void put_hash(struct pl_wr *w, const struct pl_hash *h)
{
    pl_wr_b64(w, PL_ARR(h->v));
    pl_wr_u8(w, '\n');
}

void pl_proof_write(struct pl_wr *w, const struct pl_proof *p)
{
    for (unsigned i = 0; i < p->n; i++)
        put_hash(w, &p->hash[i]);
    pl_wr_u8(w, '\n');
}

/* ---- keys ----------------------------------------------------------------------------------- */

/* White space of Unicode beyond ASCII, as the bytes of its UTF-8: first and last of each run. */
static const uint32_t spaces[][2] = {
    {0xc285, 0xc285},     {0xc2a0, 0xc2a0},     {0xe19a80, 0xe19a80}, {0xe28080, 0xe2808a},
    {0xe280a8, 0xe280a9}, {0xe280af, 0xe280af}, {0xe2819f, 0xe2819f}, {0xe38080, 0xe38080}};

static bool name_ok(struct pl_span name)
{
    const uint8_t *end = name.n ? name.p + name.n : NULL;
    size_t n;
    for (const uint8_t *p = name.p; p != end; p += n) {
        uint32_t c = 0;
        if ((n = pl_utf8_one(p, end)) == 0 || *p <= ' ' || *p == '+')
            return false;
        for (size_t i = 0; i < n; i++)
            c = c << 8 | p[i];
        for (size_t i = 0; i < sizeof(spaces) / sizeof(*spaces); i++)
            if (c >= spaces[i][0] && c <= spaces[i][1])
                return false;
    }
    return name.n > 0;
}

pl_err pl_note_key(struct pl_crypto *c, struct pl_note_key *out, enum pl_note_kind kind,
                   struct pl_span name, const uint8_t pub[static PL_ED25519_PUB_BYTES])
{
    const uint8_t mark[2] = {'\n', (uint8_t)kind};
    const struct pl_span part[] = {name, PL_ARR(mark), pl_span(pub, PL_ED25519_PUB_BYTES)};
    uint8_t hash[PL_SHA256_BYTES];
    PL_REQUIRE(name_ok(name) && (kind == PL_NOTE_SIGN || kind == PL_NOTE_COSIGN), NOTE_KEY);
    PL_TRY(pl_sha256(c, hash, part, 3));
    *out = (struct pl_note_key){.name = name, .kind = kind};
    memcpy(out->id, hash, sizeof(out->id));
    memcpy(out->pub, pub, sizeof(out->pub));
    return PL_OK;
}

pl_err pl_note_key_read(struct pl_crypto *c, struct pl_note_key *out, struct pl_span text)
{
    struct pl_span name, id;
    uint8_t raw[1 + PL_ED25519_PUB_BYTES];
    char want[9];
    size_t n;
    PL_REQUIRE(pl_until(&text, &name, '+') && pl_until(&text, &id, '+'), NOTE_KEY);
    PL_REQUIRE(pl_unb64(raw, sizeof(raw), &n, text) == PL_OK && n == sizeof(raw), NOTE_KEY);
    PL_TRY(pl_note_key(c, out, (enum pl_note_kind)raw[0], name, raw + 1));
    pl_hex(want, PL_ARR(out->id));
    PL_REQUIRE(pl_span_is(id, want), NOTE_KEY);
    return PL_OK;
}

void pl_note_key_write(struct pl_wr *w, const struct pl_note_key *key)
{
    uint8_t raw[1 + PL_ED25519_PUB_BYTES] = {(uint8_t)key->kind};
    char id[9];
    memcpy(raw + 1, key->pub, sizeof(key->pub));
    pl_hex(id, PL_ARR(key->id));
    pl_wr_bytes(w, key->name);
    pl_wr_u8(w, '+');
    pl_wr_str(w, id);
    pl_wr_u8(w, '+');
    pl_wr_b64(w, PL_ARR(raw));
}

/* ---- notes ---------------------------------------------------------------------------------- */

enum { ID_BYTES = 4, TIME_BYTES = 8, LINE_BYTES = ID_BYTES + TIME_BYTES + PL_ED25519_SIG_BYTES };

struct line {
    struct pl_span name;
    size_t n;                /* of the decoded signature, key id and all */
    uint8_t raw[LINE_BYTES]; /* its start; other kinds of keys have longer ones */
};

static bool next_line(struct pl_span *rest, struct line *out)
{
    struct pl_span line;
    return pl_until(rest, &line, '\n') && pl_skip_word(&line, "\xe2\x80\x94 ") && /* U+2014 */
           pl_until(&line, &out->name, ' ') && name_ok(out->name) &&
           pl_unb64_start(out->raw, sizeof(out->raw), &out->n, line) && out->n > ID_BYTES;
}

uint64_t pl_cosignature_time(struct pl_span text)
{
    struct line line;
    if (!next_line(&text, &line) || line.n != LINE_BYTES)
        return 0;
    struct pl_rd r = pl_rd(pl_span(line.raw + ID_BYTES, TIME_BYTES));
    return pl_rd_be64(&r);
}

static bool text_ok(struct pl_span in)
{
    for (size_t i = 0; i < in.n; i++)
        if (in.p[i] < ' ' && in.p[i] != '\n')
            return false;
    return pl_utf8_ok(in);
}

pl_err pl_note_read(struct pl_note *out, struct pl_span in)
{
    size_t end = in.n; /* of the text: the last empty line */
    struct line line;
    *out = (struct pl_note){.text = {0}};
    while (end > 1 && !(in.p[end - 2] == '\n' && in.p[end - 1] == '\n'))
        end--;
    PL_REQUIRE(end > 1 && end < in.n && end - 1 <= PL_NOTE_TEXT_MAX && text_ok(in), NOTE_FORM);
    struct pl_span lines = pl_span_sub(in, end, in.n - end), rest = lines;
    for (unsigned i = 0; rest.n; i++)
        PL_REQUIRE(i < PL_NOTE_LINES_MAX && next_line(&rest, &line), NOTE_FORM);
    *out = (struct pl_note){pl_span_sub(in, 0, end - 1), lines};
    return PL_OK;
}

/* What a key signs: the text, and before it, in a cosignature, what it is and when. */
struct message {
    uint8_t mem[PL_NOTE_TEXT_MAX + 64];
};

static struct pl_span message(struct message *m, enum pl_note_kind kind, struct pl_span text,
                              uint64_t time_s)
{
    struct pl_wr w = pl_wr_fixed(m->mem, sizeof(m->mem));
    PL_ASSERT(text.n <= PL_NOTE_TEXT_MAX);
    if (kind == PL_NOTE_SIGN)
        return text;
    pl_wr_str(&w, "cosignature/v1\ntime ");
    pl_wr_decimal(&w, time_s);
    pl_wr_u8(&w, '\n');
    pl_wr_bytes(&w, text);
    return pl_wr_span(&w);
}

static pl_err verify(struct pl_signed *out, const struct pl_note_key *key, const struct line *line,
                     struct pl_span text)
{
    struct message m;
    size_t time_n = key->kind == PL_NOTE_COSIGN ? TIME_BYTES : 0;
    if (out->valid) /* said already: a line again costs nothing */
        return PL_OK;
    PL_REQUIRE(line->n == ID_BYTES + time_n + PL_ED25519_SIG_BYTES, NOTE_SIGNATURE);
    struct pl_rd r = pl_rd(pl_span(line->raw + ID_BYTES, line->n - ID_BYTES));
    uint64_t time_s = time_n ? pl_rd_be64(&r) : 0;
    PL_REQUIRE(!time_n || (time_s > 0 && time_s <= INT64_MAX), NOTE_SIGNATURE);
    struct pl_span signed_text = message(&m, key->kind, text, time_s);
    PL_REQUIRE(pl_ed25519_verify(key->pub, signed_text, r.p) == PL_OK, NOTE_SIGNATURE);
    *out = (struct pl_signed){.valid = true, .time_s = time_s};
    memcpy(out->sig, r.p, sizeof(out->sig));
    return PL_OK;
}

static pl_err verify_all(struct pl_signed *out, const struct pl_note *note,
                         const struct pl_note_key *keys, size_t n)
{
    struct line line;
    struct pl_span rest = note->lines;
    for (unsigned count = 0; rest.n; count++) {
        PL_REQUIRE(count < PL_NOTE_LINES_MAX && next_line(&rest, &line), NOTE_FORM);
        for (size_t i = 0; i < n; i++)
            if (pl_span_eq(line.name, keys[i].name) && memcmp(line.raw, keys[i].id, ID_BYTES) == 0)
                PL_TRY(verify(&out[i], &keys[i], &line, note->text));
    }
    return PL_OK;
}

pl_err pl_note_verify(struct pl_signed *out, const struct pl_note *note,
                      const struct pl_note_key *keys, size_t n)
{
    memset(out, 0, n * sizeof(*out));
    pl_err e = verify_all(out, note, keys, n);
    if (e != PL_OK)
        memset(out, 0, n * sizeof(*out));
    return e;
}

/* Deriving the public key costs as much as signing, so the known one is tried first. A signature
 * that is faulty, or made with the wrong public key, would reveal the seed's scalar; it fails the
 * check. */
static pl_err sign_as(uint8_t out[static PL_ED25519_SIG_BYTES], const struct pl_note_key *key,
                      const uint8_t seed[static PL_ED25519_SEED_BYTES], struct pl_span text)
{
    uint8_t pair[PL_ED25519_PAIR_BYTES];
    memcpy(pair, seed, PL_ED25519_SEED_BYTES);
    memcpy(pair + PL_ED25519_SEED_BYTES, key->pub, sizeof(key->pub));
    const pl_err e = pl_ed25519_pair_sign(out, pair, text);
    pl_wipe(pair, sizeof(pair));
    if (e == PL_OK && pl_ed25519_verify(key->pub, text, out) == PL_OK)
        return PL_OK;
    pl_wipe(out, PL_ED25519_SIG_BYTES);
    return pl_ed25519_sign(out, seed, text);
}

pl_err pl_note_sign(struct pl_signed *out, const struct pl_note_key *key,
                    const uint8_t seed[static PL_ED25519_SEED_BYTES], struct pl_span text,
                    uint64_t time_s)
{
    struct message m;
    PL_ASSERT(key->kind == PL_NOTE_SIGN || (time_s > 0 && time_s <= INT64_MAX));
    *out = (struct pl_signed){.time_s = key->kind == PL_NOTE_SIGN ? 0 : time_s};
    PL_TRY(sign_as(out->sig, key, seed, message(&m, key->kind, text, time_s)));
    out->valid = true;
    return PL_OK;
}

void pl_note_put(struct pl_wr *w, const struct pl_note_key *key, const struct pl_signed *s)
{
    uint8_t raw[LINE_BYTES];
    struct pl_wr r = pl_wr_fixed(raw, sizeof(raw));
    PL_ASSERT(s->valid);
    pl_wr_bytes(&r, PL_ARR(key->id));
    if (key->kind == PL_NOTE_COSIGN)
        pl_wr_be64(&r, s->time_s);
    pl_wr_bytes(&r, PL_ARR(s->sig));
    pl_wr_str(w, "\xe2\x80\x94 ");
    pl_wr_bytes(w, key->name);
    pl_wr_u8(w, ' ');
    pl_wr_b64(w, pl_wr_span(&r));
    pl_wr_u8(w, '\n');
}

/* ---- checkpoints ---------------------------------------------------------------------------- */

pl_err pl_checkpoint_read(struct pl_checkpoint *out, struct pl_span text)
{
    struct pl_span size, root, line;
    *out = (struct pl_checkpoint){.head = {0}};
    PL_REQUIRE(pl_until(&text, &line, '\n') && line.n > 0, NOTE_FORM);
    PL_REQUIRE(pl_until(&text, &size, '\n') && pl_until(&text, &root, '\n'), NOTE_FORM);
    struct pl_checkpoint k = {.origin = line};
    PL_REQUIRE(pl_undecimal(&k.head.size, size) == PL_OK && k.head.size <= PL_TREE_MAX, NOTE_FORM);
    PL_REQUIRE(unhash(&k.head.root, root), NOTE_FORM);
    while (text.n)
        PL_REQUIRE(pl_until(&text, &line, '\n') && line.n > 0, NOTE_FORM);
    *out = k;
    return PL_OK;
}

void pl_checkpoint_write(struct pl_wr *w, const struct pl_checkpoint *k)
{
    pl_wr_bytes(w, k->origin);
    pl_wr_u8(w, '\n');
    pl_wr_decimal(w, k->head.size);
    pl_wr_u8(w, '\n');
    put_hash(w, &k->head.root);
}

pl_err pl_checkpoint_sign(struct pl_wr *out, const struct pl_head *head,
                          const struct pl_note_key *log,
                          const uint8_t seed[static PL_ED25519_SEED_BYTES])
{
    const struct pl_checkpoint k = {log->name, *head};
    struct pl_signed s;
    PL_ASSERT(out->n == 0);
    pl_checkpoint_write(out, &k);
    PL_TRY(pl_note_sign(&s, log, seed, pl_wr_span(out), 0));
    pl_wr_u8(out, '\n');
    pl_note_put(out, log, &s);
    return pl_wr_end(out);
}

void pl_vault_origin(char out[static PL_ORIGIN_LEN + 1], const uint8_t vault_id[static 32])
{
    static const char prefix[] = "pleiad/vault/";
    memcpy(out, prefix, sizeof(prefix) - 1);
    pl_hex(out + sizeof(prefix) - 1, pl_span(vault_id, 32));
}
