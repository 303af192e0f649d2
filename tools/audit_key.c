/* A vault's word about a key is held against its own signed log: each entry has a receipt, of which
 * anybody can be convinced. */
#include "tools/audit_key.h"
#include "attest/identity.h"
#include "client/ask.h"
#include "client/owner_grant.h"
#include "ledger/ledger.h"
#include "platform/platform.h"
#include "tools/log_files.h"
#include "vault/vault.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATIENCE_S = 600, TURN_S = 60 };

static void free_bytes(void *p) { free(*(void **)p); }

/* ---- asking ---------------------------------------------------------------------------------- */

/* The log of a broken vault has no end, and whoever answers in its place may ask for patience: then
 * it is the next one's turn. Who follows a log goes on where he was, so his turns are short. */
static int64_t turn_ends_ms(const struct audit_key *k)
{
    uint64_t s = tool_number(k->t, "patience", k->proved_only ? TURN_S : PATIENCE_S);
    return pl_clock_mono_ms() + 1000 * (int64_t)s;
}

static pl_err ask(struct audit_key *k, const struct audit_vault *v, const char *path,
                  struct pl_answer *out)
{
    const struct pl_call_order order = {.place = &v->at->place,
                                        .anchor = k->j.anchor,
                                        .method = "GET",
                                        .path = path,
                                        .deadline_ms = (unsigned)tool_number(k->t, "deadline", 0)};
    return pl_vault_call(k->j.app, &order, out, v->seen);
}

/* The log's key, as the identity that the owner named lists it. It is the vault that signed for the
 * handle: else the log would be of whatever key somebody wrote into the descriptor. */
static pl_err learn_key(struct audit_key *k, struct audit_vault *v)
{
    struct pl_answer a PL_CLEANUP(pl_answer_free) = {0};
    struct pl_vault_self self;
    struct pl_api_identity m;
    uint8_t mem[8192], sha256[32];
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    PL_TRY(ask(k, v, "/v1/identity", &a));
    struct pl_api_in in = {.body = pl_span(a.body, a.n), .scratch = &scratch};
    PL_TRY(pl_api_read_identity(&m, &in));
    PL_REQUIRE(memcmp(m.vault_id, v->at->place.vault_id, PL_ID_BYTES) == 0, VAULT_ANSWER);
    PL_TRY(pl_key_list_read(k->c, &self, v->at->place.vault_id, m.key_list));
    PL_TRY(pl_pub_sha256(k->c, sha256, &self.use[PL_USE_ATTESTATION]));
    PL_REQUIRE(memcmp(sha256, v->at->signer_sha256, 32) == 0, ANCHOR_STATEMENT);
    pl_vault_origin(v->origin, v->at->place.vault_id);
    PL_TRY(pl_note_key(k->c, &v->trust.log[0], PL_NOTE_SIGN, pl_span_str(v->origin),
                       self.use[PL_USE_LOG].raw));
    v->trust.quorum = PL_LOG_TRUST_NONE;
    v->trust.logs = 1;
    return PL_OK;
}

/* ---- an entry -------------------------------------------------------------------------------- */

static bool is_text(bool told, const char *text, struct pl_span said)
{
    return told == (said.n > 0) && (!told || pl_span_is(said, text));
}

static bool is_time(bool told, int64_t time, bool known, int64_t said)
{
    return told == known && (!told || time == said);
}

static unsigned kind_of(const struct pl_api_key_log_entry *m)
{
    return (unsigned)m->payload.p[0] << 8 | m->payload.p[1];
}

/* Only the entry is proved: what the vault tells beside it must stand in it, and be of this key. */
static pl_err check_words(const struct audit_vault *v, const struct pl_api_key_log_entry *m)
{
    const struct pl_entry entry = {.index = m->index,
                                   .kind = kind_of(m),
                                   .body = pl_span_sub(m->payload, 2, m->payload.n - 2)};
    struct pl_entry_said s;
    PL_REQUIRE(pl_entry_about(&s, &entry, v->at->handle) && s.kind, VAULT_ANSWER);
    PL_REQUIRE(strcmp(m->kind, s.kind) == 0 && strcmp(m->op, s.op) == 0, VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_error, m->error, pl_span_str(s.error ? s.error : "")), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_principals, m->principals, s.principals), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_approvers, m->approvers, s.approvers), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_counter_back, m->counter_back, s.back), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_rule, m->rule, s.rule), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_source, m->source, pl_span_str(s.source)), VAULT_ANSWER);
    PL_REQUIRE(m->has_times == (s.times > 0) && (!m->has_times || m->times == s.times),
               VAULT_ANSWER);
    PL_REQUIRE(m->version == s.version && m->has_input_sha256 == s.has_input, VAULT_ANSWER);
    PL_REQUIRE(memcmp(m->input_sha256, s.input, sizeof(s.input)) == 0, VAULT_ANSWER);
    PL_REQUIRE(is_time(m->has_earliest, m->earliest, s.now.earliest_s > 0, s.now.earliest_s),
               VAULT_ANSWER);
    PL_REQUIRE(is_time(m->has_latest, m->latest, s.now.latest_s < INT64_MAX, s.now.latest_s),
               VAULT_ANSWER);
    return PL_OK;
}

/* Is it what the log holds at this index? */
static pl_err check_receipt(struct audit_key *k, struct audit_vault *v,
                            const struct pl_api_key_log_entry *m)
{
    const struct pl_span part[] = {PL_ARR(m->salt), m->payload};
    uint8_t commitment[PL_SHA256_BYTES];
    struct pl_hash leaf;
    struct pl_receipt receipt;
    struct pl_checkpoint to;
    PL_TRY(pl_sha256(k->c, commitment, part, 2));
    PL_TRY(pl_leaf_hash(k->c, &leaf, PL_ARR(commitment)));
    PL_TRY(pl_receipt_read(&receipt, pl_span_str(m->receipt)));
    PL_REQUIRE(receipt.index == m->index, VAULT_ANSWER);
    PL_TRY(pl_receipt_check(k->c, &receipt, &v->trust, &leaf));
    PL_TRY(pl_checkpoint_read(&to, receipt.note.text));
    v->head = to.head.size > v->head ? to.head.size : v->head;
    return PL_OK;
}

/* An entry that a signed head covers has a receipt. Heads only grow, and a page has one. */
static pl_err check(struct audit_key *k, struct audit_vault *v, uint64_t *unproved,
                    const struct pl_api_key_log_entry *m)
{
    PL_REQUIRE(m->index >= v->next, VAULT_ANSWER);
    PL_TRY(check_words(v, m));
    if (m->has_receipt)
        PL_TRY(check_receipt(k, v, m));
    else if (m->index < *unproved)
        *unproved = m->index;
    PL_REQUIRE(*unproved >= v->head, VAULT_ANSWER);
    return PL_OK;
}

/* ---- a vault --------------------------------------------------------------------------------- */

/* Its word alone, so it excuses nobody but itself. */
static void note_put_away(const struct audit_key *k, struct audit_vault *v,
                          const struct pl_api_key_log *m)
{
    char when[PL_TIME_LEN + 1] = "";
    if (!m->has_put_away_before || v->put_away_s)
        return;
    v->put_away_s = m->put_away_before;
    pl_time_format(when, v->put_away_s);
    tool_note(k->t,
              "vault %.8s: what happened before %s may be missing: old parts of its log were "
              "put away",
              v->id, when);
}

static pl_err take_page(struct audit_key *k, struct audit_vault *v, const struct pl_api_key_log *m,
                        audit_take *take, void *ctx, bool *out_more)
{
    uint64_t page = v->next, unproved = UINT64_MAX;
    *out_more = m->has_next;
    note_put_away(k, v, m);
    for (size_t i = 0; i < m->entries.n; i++) {
        const struct pl_api_key_log_entry *entry = &m->entries.v[i];
        PL_TRY(check(k, v, &unproved, entry));
        if (k->proved_only && !entry->has_receipt) {
            *out_more = false;
            return PL_OK;
        }
        PL_TRY(take(ctx, v, entry));
        v->next = v->told = entry->index + 1;
    }
    PL_REQUIRE(!m->has_next || (m->next > page && m->next >= v->next), VAULT_ANSWER); /* they end */
    v->next = m->has_next ? m->next : v->next;
    return PL_OK;
}

static pl_err read_page(struct audit_key *k, struct audit_vault *v, audit_take *take, void *ctx,
                        bool *out_more)
{
    struct pl_answer a PL_CLEANUP(pl_answer_free) = {0};
    char path[96];
    struct pl_api_key_log m;
    size_t room = pl_api_scratch(PL_API_key_log) + 64;
    void *scratch PL_CLEANUP(free_bytes) = malloc(room);
    PL_REQUIRE(scratch, NO_MEMORY);
    struct pl_arena arena = pl_arena(scratch, room);
    snprintf(path, sizeof(path), "/v1/keys/%s/audit?page=%" PRIu64, v->handle, v->next);
    PL_TRY(ask(k, v, path, &a));
    struct pl_api_in in = {.body = pl_span(a.body, a.n), .scratch = &arena};
    PL_TRY(pl_api_read_key_log(&m, &in));
    return take_page(k, v, &m, take, ctx, out_more);
}

static pl_err read_vault(struct audit_key *k, struct audit_vault *v, audit_take *take, void *ctx)
{
    const int64_t until = turn_ends_ms(k);
    if (!v->trust.logs)
        PL_TRY(learn_key(k, v));
    for (bool more = true; more;) {
        PL_TRY(read_page(k, v, take, ctx, &more));
        PL_REQUIRE(!more || pl_clock_mono_ms() < until, AUDIT_TIME);
    }
    return PL_OK;
}

pl_err audit_key_read(struct audit_key *k, size_t i, audit_take *take, void *ctx)
{
    struct audit_vault *v = &k->vault[i];
    *v->seen = (struct pl_report_vault){.step = PL_STEP_NONE};
    pl_err e = read_vault(k, v, take, ctx);
    if (e != PL_OK)
        v->seen->why = e;
    return e;
}

static pl_err read_public_head(struct log_files *files, const struct audit_vault *v,
                               struct pl_head *out)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(LOG_CHECKPOINT_MAX);
    struct pl_note note;
    struct pl_signed by;
    struct pl_checkpoint said;
    PL_TRY(log_files_read(files, &text, "checkpoint", LOG_CHECKPOINT_MAX));
    PL_TRY(pl_note_read(&note, pl_wr_span(&text)));
    PL_TRY(pl_checkpoint_read(&said, note.text));
    PL_TRY(pl_note_verify(&by, &note, &v->trust.log[0], 1));
    PL_REQUIRE(by.valid && pl_span_is(said.origin, v->origin), VAULT_ANSWER);
    *out = said.head;
    return PL_OK;
}

static pl_err check_growth(struct audit_key *k, struct log_files *files, struct audit_vault *v)
{
    struct log_hashes hashes PL_CLEANUP(log_hashes_free) = {.size = 0};
    struct pl_head now;
    struct pl_proof proof;
    PL_TRY(read_public_head(files, v, &now));
    PL_REQUIRE(now.size >= v->kept.size, AUDIT_SMALLER);
    if (v->kept.size) {
        const struct pl_tiles tiles = log_hashes(&hashes, files, now.size);
        PL_TRY(pl_prove_growth(k->c, &proof, &tiles, v->kept.size, now.size));
        PL_REQUIRE(pl_check_growth(k->c, &proof, &v->kept, &now) == PL_OK, AUDIT_FORKED);
    }
    v->kept = now;
    return PL_OK;
}

pl_err audit_key_grows(struct audit_key *k, size_t i)
{
    struct audit_vault *v = &k->vault[i];
    struct log_files *files = NULL;
    char place[300];
    snprintf(place, sizeof(place), "https://%s/log", v->at->place.endpoint);
    pl_err e = log_files_open(&files, k->c, place, turn_ends_ms(k));
    if (e == PL_OK)
        e = check_growth(k, files, v);
    log_files_close(files);
    if (e != PL_OK && !v->seen->why)
        v->seen->why = e;
    return e;
}

pl_err audit_key_read_all(struct audit_key *k, audit_take *take, void *ctx)
{
    size_t answered = 0;
    for (size_t i = 0; i < k->info.vaults; i++)
        answered += audit_key_read(k, i, take, ctx) == PL_OK;
    PL_REQUIRE(answered == k->info.vaults, KEYS_SOME);
    return PL_OK;
}

/* ---- the key --------------------------------------------------------------------------------- */

static pl_err read_descriptor(struct audit_key *k)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_read(&text, tool_text(k->t, "descriptor"), TOOL_FILE_MAX));
    const struct pl_recover_order key = {.descriptor = text.p,
                                         .descriptor_bytes = text.n,
                                         .anchor = k->j.anchor,
                                         .name = tool_text(k->t, "name")};
    PL_TRY(pl_descriptor_verify(&k->info, k->j.app, &key));
    k->j.report.vaults = k->info.vaults;
    if (k->info.vaults > 1)
        pl_app_no_redial(k->j.app);
    for (size_t i = 0; i < k->info.vaults; i++) {
        k->vault[i].at = &k->info.vault[i];
        k->vault[i].seen = &k->j.report.vault[i];
        pl_hex(k->vault[i].id, PL_ARR(k->info.vault[i].place.vault_id));
        pl_b64u(k->vault[i].handle, PL_ARR(k->info.vault[i].handle));
    }
    return pl_crypto_new(&k->c);
}

int audit_key_open(struct audit_key *k, struct tool *t)
{
    k->t = t;
    k->j.identity = tool_text(t, "identity");
    int code = tool_job_begin(t, &k->j, tool_job_who(t, TOOL_OWNER));
    if (code >= 0)
        return code;
    pl_err e = read_descriptor(k);
    return e == PL_OK ? -1 : tool_app_fail(t, k->j.app, tool_text(t, "descriptor"), e);
}

void audit_key_close(struct audit_key *k)
{
    pl_crypto_free(k->c);
    tool_job_end(&k->j);
}

void *audit_grow(void *array, size_t n, size_t each)
{
    return n & (n - 1) ? array : realloc(array, (n ? 2 * n : 1) * each);
}

/* ---- words ----------------------------------------------------------------------------------- */

void audit_words(char out[static AUDIT_WORDS], const struct pl_api_key_log_entry *m)
{
    char error[128] = "", back[576] = "", use[160] = "", input[65] = "";
    const char *text = pl_entry_text(kind_of(m));
    if (m->has_times) {
        snprintf(out, AUDIT_WORDS, "%s: %" PRIu64 " from %s, the last %s", text, m->times,
                 m->has_source ? m->source : "somewhere", m->op);
        return;
    }
    if (m->has_error)
        snprintf(error, sizeof(error), ": %s [%s]", m->op, m->error);
    if (m->has_counter_back)
        snprintf(back, sizeof(back), "; COUNTER WENT BACK: passkey of %s", m->counter_back);
    if (m->has_input_sha256)
        pl_hex(input, PL_ARR(m->input_sha256));
    if (m->has_version && !m->has_error)
        snprintf(use, sizeof(use), ": %s, version %" PRIu64 "%s%s", m->op, m->version,
                 *input ? ", input " : "", input);
    snprintf(out, AUDIT_WORDS, "%s%s%s%s", text, use, error, back);
}

int64_t audit_when(const struct pl_api_key_log_entry *m)
{
    return m->has_earliest && m->has_latest ? m->earliest + (m->latest - m->earliest) / 2 : 0;
}
