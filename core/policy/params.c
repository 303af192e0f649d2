#include "policy/params.h"

#include <string.h>

/* Statements cover every member of `use` and `create` in api.def. Those of the first release have
 * a fixed layout. Any other is added to the digest and the summary only when it is present, so a
 * new member needs no change here and alters no digest of a request without it. */
#define USE(name)    PL_API_BIT(use, name)
#define CREATE(name) PL_API_BIT(create, name)
static const uint64_t use_layout = USE(context) | USE(data) | USE(digest) | USE(iv) | USE(keep) |
                                   USE(path) | USE(raw) | USE(scheme) | USE(signature) |
                                   USE(version);
/* The members after the first two differ between the members or the rounds of one use of a
 * threshold key. */
static const uint64_t use_envelopes = USE(kek_statements) | USE(statements) | USE(agreed_version) |
                                      USE(commitments) | USE(operation) | USE(parts) |
                                      USE(relayed) | USE(round) | USE(salts) | USE(signers) |
                                      USE(ticket);
static const uint64_t create_layout = CREATE(commitment) | CREATE(exportable) |
                                      CREATE(fault_check) | CREATE(generation) | CREATE(import) |
                                      CREATE(parcel) | CREATE(policy) | CREATE(share) |
                                      CREATE(tag) | CREATE(ticket) | CREATE(type);

/* The other requests have no such extension, so a new member stops the build until it is listed
 * here: as covered by struct pl_params, or as one that cannot widen what was approved. */
#define ACCOUNT_FOR(msg, covered, exempt)                                                          \
    static_assert(PL_API_ALL(msg) == ((covered) | (exempt) | PL_API_BIT(msg, statements)),        \
                   "say how statements cover the new member of " #msg)
ACCOUNT_FOR(batch, PL_API_BIT(batch, items), 0);
ACCOUNT_FOR(update, PL_API_BIT(update, policy), 0);
ACCOUNT_FOR(stage, PL_API_BIT(stage, document), 0);
ACCOUNT_FOR(retire, PL_API_BIT(retire, profile), 0);
/* These exempt members are preconditions: they can only make the request fail. Those of a freeze
 * only restrict what a later unfreeze allows. `shown` proves a fact, for which nobody signs. */
ACCOUNT_FOR(operation, 0,
            PL_API_BIT(operation, prepared) | PL_API_BIT(operation, missed_policy) |
                PL_API_BIT(operation, missed_min_version) | PL_API_BIT(operation, shown) |
                PL_API_BIT(operation, shown_by));
ACCOUNT_FOR(export, PL_API_BIT(export, version), PL_API_BIT(export, prepared));
ACCOUNT_FOR(rotate, PL_API_BIT(rotate, min_version),
            PL_API_BIT(rotate, seed) | PL_API_BIT(rotate, shown) | PL_API_BIT(rotate, shown_by) |
                PL_API_BIT(rotate, version) | PL_API_BIT(rotate, fresh) |
                PL_API_BIT(rotate, offer) | PL_API_BIT(rotate, parcel) |
                PL_API_BIT(rotate, vault_id));
/* The offer must be that of vault_id, and the named owner must make or sign the request. `holders`
 * and `replaces` change the count of replicas, but not where this one goes. `version` only
 * sends less. */
ACCOUNT_FOR(transfer, PL_API_BIT(transfer, owner) | PL_API_BIT(transfer, vault_id),
            PL_API_BIT(transfer, offer) | PL_API_BIT(transfer, owner_name) |
                PL_API_BIT(transfer, holders) | PL_API_BIT(transfer, replaces) |
                PL_API_BIT(transfer, shown) | PL_API_BIT(transfer, shown_by) |
                PL_API_BIT(transfer, version));

static struct pl_wr summary_of(struct pl_params *p)
{
    memset(p->summary, 0, sizeof(p->summary));
    return pl_wr_fixed(p->summary, sizeof(p->summary) - 1);
}

static void say_hex(struct pl_wr *w, const char *before, struct pl_span digest)
{
    char hex[2 * PL_SHA512_BYTES + 1];
    PL_ASSERT(digest.n <= PL_SHA512_BYTES);
    pl_hex(hex, digest);
    pl_wr_str(w, before);
    pl_wr_str(w, hex);
}

static void say_digest(struct pl_wr *w, const char *before, const uint8_t digest[static 32])
{
    say_hex(w, before, pl_span(digest, 32));
}

/* A path or a type name. Other characters could imitate the surrounding sentence. */
static void say_word(struct pl_wr *w, const char *before, const char *word)
{
    pl_wr_str(w, before);
    for (; *word; word++) {
        const char ch = *word;
        const bool plain = (ch >= '0' && ch <= '9') || (ch >= 'a' && ch <= 'z') || ch == 'H' ||
                           ch == '/' || ch == '\'' || ch == '_';
        pl_wr_u8(w, plain ? (uint8_t)ch : '?');
    }
}

pl_err pl_use_input_sha256(struct pl_crypto *c, uint8_t out[static 32],
                           const struct pl_api_use *item)
{
    if (!item->has_digest)
        return pl_sha256_one(c, out, item->data);
    if (item->digest.n != 32)
        return pl_sha256_one(c, out, item->digest);
    memcpy(out, item->digest.p, 32);
    return PL_OK;
}

/* The label is longer than a digest, so this cannot be mistaken for a step of chain_layout(). */
pl_err pl_params_chain_members(struct pl_crypto *c, uint8_t chain[static 32], enum pl_api_msg kind,
                               const void *m, uint64_t members)
{
    for (; members; members &= members - 1) {
        const struct pl_api_member v = pl_api_first_member(kind, m, members);
        uint8_t before[32], number[8];
        struct pl_wr w = pl_wr_fixed(number, sizeof(number));
        PL_REQUIRE(v.form != PL_API_IS_ARRAY, STATEMENT_PARAMS);
        pl_wr_be64(&w, v.number);
        memcpy(before, chain, sizeof(before));
        const struct pl_span value = v.form == PL_API_IS_BYTES  ? v.bytes
                                     : v.form == PL_API_IS_TEXT ? pl_span_str(v.text)
                                                                : PL_ARR(number);
        const struct pl_span parts[] = {PL_LIT("pleiad further member of a request 1"),
                                        PL_ARR(before), pl_span(v.name, strlen(v.name) + 1), value};
        PL_TRY(pl_sha256(c, chain, parts, 4));
    }
    return PL_OK;
}

pl_err pl_params_say_members(struct pl_crypto *c, struct pl_wr *w, enum pl_api_msg kind,
                             const void *m, uint64_t members)
{
    for (; members; members &= members - 1) {
        const struct pl_api_member v = pl_api_first_member(kind, m, members);
        uint8_t digest[32];
        say_word(w, ", ", v.name);
        if (v.form == PL_API_IS_TEXT) {
            say_word(w, " ", v.text);
        } else if (v.form == PL_API_IS_NUMBER) {
            pl_wr_u8(w, ' ');
            pl_wr_decimal(w, v.number);
        } else {
            PL_TRY(pl_sha256_one(c, digest, v.bytes));
            say_digest(w, " with SHA-256 ", digest);
        }
    }
    return PL_OK;
}

static uint64_t further_members(const struct pl_api_use *u)
{
    return pl_api_members(PL_API_use, u) & ~(use_layout | use_envelopes);
}

/* chain = SHA-256(chain || head || members). The head has each member's presence and length. */
static pl_err chain_layout(struct pl_crypto *c, uint8_t chain[static 32],
                           const struct pl_api_use *u)
{
    enum { MEMBERS = 7 };
    uint8_t before[32] = {0}, head[5 * MEMBERS + 10] = {0};
    const bool present[MEMBERS] = {u->has_context, u->has_data, u->has_digest,   u->has_iv,
                                   u->has_keep,    u->has_path, u->has_signature};
    struct pl_span parts[2 + MEMBERS] = {
        PL_ARR(before), PL_ARR(head),         u->context,           u->data,     u->digest,
        u->iv,          pl_span_str(u->keep), pl_span_str(u->path), u->signature};
    struct pl_wr w = pl_wr_fixed(head, sizeof(head));
    memcpy(before, chain, sizeof(before));
    for (size_t i = 0; i < MEMBERS; i++) {
        parts[2 + i].n = present[i] ? parts[2 + i].n : 0;
        pl_wr_u8(&w, present[i]);
        pl_wr_be32(&w, (uint32_t)parts[2 + i].n);
    }
    pl_wr_u8(&w, u->has_raw && u->raw);
    pl_wr_u8(&w, u->has_scheme ? (uint8_t)u->scheme : 0);
    pl_wr_be64(&w, u->has_version ? u->version : 0);
    return pl_sha256(c, chain, parts, 2 + MEMBERS);
}

static const char joint_mark[] = ", by the members of a threshold key";

bool pl_use_line_is_joint(struct pl_span line)
{
    const uint8_t *comma = line.n ? memchr(line.p, ',', line.n) : NULL;
    const size_t n = sizeof(joint_mark) - 1;
    return comma && (size_t)(line.p + line.n - comma) >= n && memcmp(comma, joint_mark, n) == 0;
}

static pl_err say_item(struct pl_crypto *c, struct pl_wr *w, const struct pl_api_use *u)
{
    uint8_t input[32];
    const bool names_blob = u->has_operation && !u->has_round;
    PL_TRY(pl_use_input_sha256(c, input, u));
    if (u->has_digest)
        say_hex(w, names_blob ? "the blob with fingerprint " : "the digest ", u->digest);
    else if (u->has_data)
        say_digest(w, "data with SHA-256 ", input);
    else
        pl_wr_str(w, u->has_operation ? "any data (the vaults do not see it)" : "no data");
    pl_wr_str(w, u->has_operation ? joint_mark : "");
    if (u->has_path)
        say_word(w, ", path ", u->path);
    if (u->has_scheme)
        say_word(w, ", scheme ", pl_api_scheme_word(u->scheme));
    if (u->has_version) {
        pl_wr_str(w, ", version ");
        pl_wr_decimal(w, u->version);
    }
    if (u->has_keep)
        say_word(w, ", kept as a new key of type ", u->keep);
    return pl_params_say_members(c, w, PL_API_use, u, further_members(u));
}

pl_err pl_batch_line(struct pl_crypto *c, char out[static PL_BATCH_LINE],
                     const struct pl_api_use *item)
{
    struct pl_wr w = pl_wr_fixed(out, PL_BATCH_LINE);
    PL_TRY(say_item(c, &w, item));
    pl_wr_u8(&w, 0);
    return pl_wr_end(&w);
}

pl_err pl_batch_list_add(struct pl_crypto *c, struct pl_batch_list *list, const char *line)
{
    const struct pl_batch_list before = *list;
    const struct pl_span parts[] = {PL_LIT("pleiad batch list 1"), PL_ARR(before.sha256),
                                    pl_span_str(line)};
    list->n++;
    return pl_sha256(c, list->sha256, parts, 3);
}

static const char batch_start[] = "a batch of ", list_start[] = ", list digest ";

pl_err pl_batch_summarize(struct pl_params *p, const struct pl_batch_list *list)
{
    struct pl_wr w = summary_of(p);
    pl_wr_str(&w, batch_start);
    pl_wr_decimal(&w, list->n);
    say_digest(&w, " items, parameter digest ", p->document_sha256);
    say_digest(&w, list_start, list->sha256);
    return pl_wr_end(&w);
}

bool pl_params_are_batch(const struct pl_params *p)
{
    return memcmp(p->summary, batch_start, sizeof(batch_start) - 1) == 0;
}

static pl_err summarize_items(struct pl_crypto *c, struct pl_params *out,
                              const struct pl_api_use *items, size_t n)
{
    struct pl_batch_list list = {.n = 0};
    for (size_t i = 0; i < n; i++) {
        char line[PL_BATCH_LINE];
        PL_TRY(pl_batch_line(c, line, &items[i]));
        PL_TRY(pl_batch_list_add(c, &list, line));
    }
    return pl_batch_summarize(out, &list);
}

pl_err pl_params_of_use(struct pl_crypto *c, struct pl_params *out, const struct pl_api_use *items,
                        size_t n)
{
    struct pl_wr w = summary_of(out);
    PL_TRY(pl_sha256_one(c, out->document_sha256,
                         n && items->has_operation ? PL_LIT("pleiad joint use 1")
                                                   : PL_LIT("pleiad use 1")));
    for (size_t i = 0; i < n; i++) {
        PL_TRY(chain_layout(c, out->document_sha256, &items[i]));
        PL_TRY(pl_params_chain_members(c, out->document_sha256, PL_API_use, &items[i],
                                       further_members(&items[i])));
    }
    if (n != 1)
        return summarize_items(c, out, items, n);
    PL_TRY(say_item(c, &w, items));
    say_digest(&w, ", parameter digest ", out->document_sha256);
    return pl_wr_end(&w);
}

pl_err pl_params_of_version(struct pl_crypto *c, struct pl_params *out, enum pl_op op,
                            uint64_t version)
{
    struct pl_wr w = summary_of(out);
    if (version == 0)
        return PL_OK;
    pl_wr_str(&w, op == PL_OP_ROTATE ? "retire the versions below " : "version ");
    pl_wr_decimal(&w, version);
    return pl_sha256_one(c, out->document_sha256, pl_wr_span(&w));
}

pl_err pl_params_of_epoch(struct pl_crypto *c, struct pl_params *out, uint64_t first,
                          uint64_t oldest)
{
    struct pl_wr w = summary_of(out);
    if (!first && !oldest)
        return PL_OK;
    if (first) {
        pl_wr_str(&w, "skip to version ");
        pl_wr_decimal(&w, first);
    }
    if (oldest) {
        pl_wr_str(&w, first ? ", and " : "");
        pl_wr_str(&w, "drop for good the retired versions below ");
        pl_wr_decimal(&w, oldest);
    }
    return pl_sha256_one(c, out->document_sha256, pl_wr_span(&w));
}

static pl_err say_source(struct pl_crypto *c, struct pl_wr *w, const struct pl_api_create *m)
{
    uint8_t source[32];
    if (m->has_parcel) {
        PL_TRY(pl_sha256_one(c, source, m->parcel));
        say_digest(w, "received from another vault in parcel ", source);
        return PL_OK;
    }
    PL_TRY(pl_sha256_one(c, source, m->has_import ? m->import : m->ticket));
    if (m->has_import || m->has_ticket)
        say_digest(w, m->has_import ? "imported from sealed key " : "made from ticket ", source);
    else
        pl_wr_str(w, m->has_ceremony ? "a share of a threshold key" : "generated in the vault");
    pl_wr_str(w, m->exportable ? ", exportable" : ", not exportable");
    pl_wr_str(w, m->fault_check ? ", with fault check" : "");
    return PL_OK;
}

pl_err pl_params_of_create(struct pl_crypto *c, struct pl_params *out,
                           const struct pl_api_create *m)
{
    const uint64_t further =
        pl_api_members(PL_API_create, m) & ~(create_layout | CREATE(statements) | CREATE(vouchers));
    struct pl_wr w = summary_of(out);
    PL_TRY(say_source(c, &w, m));
    PL_TRY(pl_sha256_one(c, out->document_sha256, pl_wr_span(&w)));
    PL_TRY(pl_params_chain_members(c, out->document_sha256, PL_API_create, m, further));
    PL_TRY(pl_params_say_members(c, &w, PL_API_create, m, further));
    return pl_wr_end(&w);
}

static void say_vault(struct pl_wr *w, const uint8_t *vault_id)
{
    say_hex(w, " ", pl_span(vault_id, 6));
}

static const char reshare_start[] = "reshare it so that any ";

bool pl_params_are_reshare(const struct pl_params *p)
{
    return memcmp(p->summary, reshare_start, sizeof(reshare_start) - 1) == 0;
}

pl_err pl_params_of_reshare(struct pl_crypto *c, struct pl_params *out,
                            const struct pl_api_terms *terms)
{
    struct pl_wr covered PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    struct pl_wr w = summary_of(out);
    pl_wr_str(&covered, "pleiad reshare 1");
    pl_wr_u8(&covered, (uint8_t)terms->threshold);
    pl_wr_vec(&covered, pl_span_str(terms->has_owner_name ? terms->owner_name : ""));
    pl_wr_str(&w, reshare_start);
    pl_wr_decimal(&w, terms->threshold);
    pl_wr_str(&w, " of these vaults can use it:");
    for (uint64_t number = 1; number <= terms->participants.n; number++)
        for (size_t i = 0; i < terms->participants.n; i++) {
            const struct pl_api_participant *p = &terms->participants.v[i];
            if (p->member != number)
                continue;
            pl_wr_u8(&covered, (uint8_t)number);
            pl_wr_bytes(&covered, PL_ARR(p->vault_id));
            pl_wr_bytes(&covered, PL_ARR(p->owner));
            say_vault(&w, p->vault_id);
        }
    pl_wr_u8(&covered, 0);
    pl_wr_u8(&covered, terms->has_absent);
    pl_wr_str(&w, !terms->has_absent ? ""
                  : terms->absent.n  ? "; forced, although these may still use it:"
                                     : "; forced");
    for (size_t i = 0; i < terms->absent.n; i++) {
        pl_wr_bytes(&covered, terms->absent.v[i]);
        say_vault(&w, terms->absent.v[i].p);
    }
    if (terms->has_vendors) {
        pl_wr_u8(&covered, (uint8_t)terms->vendors);
        pl_wr_str(&w, "; vendors required: ");
        pl_wr_decimal(&w, terms->vendors);
    }
    PL_TRY(pl_wr_end(&covered));
    PL_TRY(pl_wr_end(&w));
    return pl_sha256_one(c, out->document_sha256, pl_wr_span(&covered));
}

void pl_import_bind(struct pl_import_binding *out, const uint8_t vault_id[static 32],
                    const struct pl_api_sealed_key *sealed, const struct pl_api_create *m,
                    const uint8_t policy_sha256[static 32])
{
    struct pl_wr info = pl_wr_fixed(out->info, sizeof(out->info));
    pl_wr_str(&info, "pleiad import 1");
    pl_wr_bytes(&info, pl_span(vault_id, 32));
    pl_wr_be64(&info, (uint64_t)sealed->not_after);
    struct pl_wr aad = pl_wr_fixed(out->aad, sizeof(out->aad));
    pl_wr_bytes(&aad, PL_ARR(sealed->import_id));
    pl_wr_bytes(&aad, pl_span(policy_sha256, 32));
    pl_wr_bytes(&aad, PL_ARR(m->commitment));
    pl_wr_u8(&aad, m->exportable);
    pl_wr_u8(&aad, m->fault_check);
    pl_wr_str(&aad, m->type);
    out->aad_n = aad.n;
}
