/* Reading a key's entries from a vault, and checking them against its signed log. */
#include "client/admin/audit.h"
#include "client/admin/archive.h"
#include "client/hsm/round.h"
#include "platform/tlog/tlog.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATIENCE_S = 600, RECEIPT_BYTES = 32768 /* as in api.def */ };

/* One call's work at one vault. */
struct visit {
    struct pl_audit_reader *reader;
    size_t i;
    struct pl_audit_vault *v;
    struct pl_crypto *c;
    int64_t until_ms; /* a faulty vault's log may never end */
    pl_audit_callback *each;
    void *arg;
};

/* ---- The reader ------------------------------------------------------------------------------ */

static void locate_owned(struct pl_audit_reader *r)
{
    const struct pl_hsm_key *key = r->admin->owned;
    for (size_t i = 0; i < key->replicas; i++) {
        r->vault[i].place = key->replica[i].place;
        memcpy(r->vault[i].prefix, key->replica[i].prefix, sizeof(r->vault[i].prefix));
        r->vault[i].successor = true; /* no vault has signed for the handle */
    }
}

static pl_err locate(struct pl_audit_reader *r)
{
    struct pl_admin *a = r->admin;
    const size_t vaults = a->info.vaults;
    PL_TRY(pl_descriptor_verify(&a->info, a->app, &a->key));
    PL_ASSERT(a->info.vaults == vaults);
    for (size_t i = 0; i < vaults; i++) {
        struct pl_place *place = &r->vault[i].place;
        const struct pl_api_listed_vault *successor =
            pl_anchor_locate_info(place, a->key.anchor, &a->info, i);
        pl_holder_prefix(r->vault[i].prefix, a->key.anchor, NULL, a->info.vault[i].handle,
                         successor);
        r->vault[i].successor = successor != NULL;
        *place = pl_newest_place(*place, a->key.place, a->key.places);
    }
    pl_descriptor_follow(&a->info, a->key.anchor);
    return PL_OK;
}

static pl_err prepare(struct pl_audit_reader *r)
{
    struct pl_admin *a = r->admin;
    if (a->owned)
        locate_owned(r);
    else
        PL_TRY(locate(r));
    a->report.vaults = a->info.vaults;
    return r->options.log_policy.n
               ? pl_trust_read(a->app->crypto, &r->log_policy, pl_span_of(r->options.log_policy))
               : PL_OK;
}

pl_err pl_audit_open(struct pl_audit_reader **out, struct pl_admin *admin,
                     const struct pl_audit_options *options)
{
    struct pl_audit_reader *r PL_CLEANUP(pl_audit_cleanup) =
        calloc(1, sizeof(*r) + admin->info.vaults * sizeof(r->vault[0]));
    *out = NULL;
    PL_REQUIRE(r, NO_MEMORY);
    r->admin = admin;
    r->options = PL_OR_DEFAULTS(options);
    PL_TRY(pl_admin_begin(admin));
    PL_TRY(pl_admin_leave(admin, prepare(r)));
    *out = r;
    r = NULL;
    return PL_OK;
}

void pl_audit_close(struct pl_audit_reader *reader)
{
    if (reader && reader->all_keys)
        pl_admin_close(reader->admin);
    free(reader);
}

const struct pl_audit_position *pl_audit_tell(const struct pl_audit_reader *reader, size_t vault)
{
    return vault < reader->admin->info.vaults ? &reader->vault[vault].position : NULL;
}

/* A follower does not let a vault skip past the end of its public log: entries there would be
 * missed. */
static void update_position(const struct pl_audit_reader *r, struct pl_audit_vault *v)
{
    const bool beyond = r->options.proved_only && v->page > v->kept.size;
    v->position.next = beyond ? v->delivered : v->page;
    v->position.size = v->kept.size;
    memcpy(v->position.root, v->kept.root.v, sizeof(v->position.root));
}

pl_err pl_audit_seek(struct pl_audit_reader *reader, size_t vault, uint64_t next, uint64_t size,
                     const uint8_t root[32])
{
    PL_REQUIRE(vault < reader->admin->info.vaults && (root || !size), CALL_ARGUMENT);
    struct pl_audit_vault *v = &reader->vault[vault];
    v->page = v->delivered = next;
    v->kept = (struct pl_head){.size = size};
    if (root)
        memcpy(v->kept.root.v, root, sizeof(v->kept.root.v));
    update_position(reader, v);
    return PL_OK;
}

/* ---- Entries --------------------------------------------------------------------------------- */

static pl_err get(const struct visit *x, const char *path, struct pl_answer *out)
{
    struct pl_admin *a = x->reader->admin;
    const struct pl_call_order order = {.place = &x->v->place,
                                        .anchor = a->key.anchor,
                                        .method = "GET",
                                        .path = path,
                                        .deadline_ms = a->key.deadline_ms};
    return a->owned ? pl_admin_owned_get(out, a, x->i, path)
                    : pl_vault_call(a->app, &order, out, &a->report.vault[x->i]);
}

/* Reads the log's key from the vault's signed key list. The vault must be the one that signed for
 * the handle, or the log would be that of whichever key somebody wrote into the descriptor. At a
 * successor, the path names the key's owner instead. */
static pl_err take_key_list(const struct visit *x, struct pl_span key_list)
{
    struct pl_audit_vault *v = x->v;
    struct pl_wr text = pl_wr_fixed(v->position.log_key, sizeof(v->position.log_key) - 1);
    struct pl_vault_self self;
    uint8_t signer[32];
    PL_TRY(pl_key_list_read(x->c, &self, v->place.vault_id, key_list));
    (void)snprintf(v->key_list, sizeof(v->key_list), "%.*s", (int)key_list.n,
                   (const char *)key_list.p);
    PL_TRY(pl_pub_sha256(x->c, signer, &self.use[PL_USE_ATTESTATION]));
    if (x->reader->all_keys)
        memcpy(x->reader->admin->info.vault[x->i].signer_sha256, signer, sizeof(signer));
    PL_REQUIRE(v->successor ||
                   memcmp(signer, x->reader->admin->info.vault[x->i].signer_sha256, 32) == 0,
               ANCHOR_STATEMENT);
    pl_vault_origin(v->origin, v->place.vault_id);
    PL_TRY(pl_note_key(x->c, &v->trust.log[0], PL_NOTE_SIGN, pl_span_str(v->origin),
                       self.use[PL_USE_LOG].raw));
    v->trust.quorum = PL_LOG_TRUST_NONE;
    v->trust.logs = 1;
    memset(v->note_sha256, 0, sizeof(v->note_sha256));
    pl_note_key_write(&text, &v->trust.log[0]);
    return pl_wr_end(&text);
}

static pl_err learn_key(const struct visit *x)
{
    struct pl_answer answer PL_CLEANUP(pl_answer_free) = {0};
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_identity m;
    if (x->v->trust.logs)
        return PL_OK;
    PL_TRY(get(x, "/v1/identity", &answer));
    PL_TRY(pl_parse(&parsed, PL_API_identity, &m, pl_span(answer.body, answer.n)));
    PL_REQUIRE(memcmp(m.vault_id, x->v->place.vault_id, PL_ID_BYTES) == 0, VAULT_ANSWER);
    return take_key_list(x, m.key_list);
}

/* Sets v->noted and v->proved. The receipts of a page all have the same note, so it is verified
 * only once. */
static pl_err check_note(const struct visit *x, const struct pl_note *note)
{
    const struct pl_span part[] = {note->text, PL_LIT("\n"), note->lines};
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_checkpoint checkpoint;
    PL_TRY(pl_sha256(x->c, digest, part, 3));
    if (memcmp(digest, x->v->note_sha256, sizeof(digest)) == 0)
        return PL_OK;
    PL_TRY(pl_trust_check(&checkpoint, &x->v->trust, note));
    memcpy(x->v->note_sha256, digest, sizeof(digest));
    x->v->noted = checkpoint.head;
    if (x->v->noted.size > x->v->proved.size)
        x->v->proved = x->v->noted;
    return PL_OK;
}

static pl_err check_receipt(const struct visit *x, const struct pl_api_key_log_entry *m)
{
    const struct pl_span part[] = {PL_ARR(m->salt), m->payload};
    uint8_t commitment[PL_SHA256_BYTES];
    struct pl_hash leaf;
    struct pl_receipt receipt;
    PL_TRY(pl_sha256(x->c, commitment, part, 2));
    PL_TRY(pl_leaf_hash(x->c, &leaf, PL_ARR(commitment)));
    PL_TRY(pl_receipt_read(&receipt, pl_span_str(m->receipt)));
    PL_REQUIRE(receipt.index == m->index, VAULT_ANSWER);
    PL_TRY(check_note(x, &receipt.note));
    return pl_check_leaf(x->c, &receipt.proof, &x->v->noted, receipt.index, &leaf);
}

/* An entry that a signed checkpoint covers must have a receipt. */
static pl_err check(const struct visit *x, uint64_t *first_unproved,
                    const struct pl_api_key_log_entry *m)
{
    PL_REQUIRE(m->index >= x->v->page, VAULT_ANSWER);
    if (x->reader->all_keys)
        pl_entry_read_handle(x->reader->admin->info.vault[x->i].handle, m);
    PL_TRY(pl_entry_check(x->reader->admin->info.vault[x->i].handle, m));
    if (m->has_receipt)
        PL_TRY(check_receipt(x, m));
    else if (m->index < *first_unproved)
        *first_unproved = m->index;
    PL_REQUIRE(*first_unproved >= x->v->proved.size, VAULT_ANSWER);
    return PL_OK;
}

static pl_err deliver_chained(const struct visit *x, const struct pl_chained_entry *entry,
                              const struct pl_leaf_chain *chain, const char *checkpoint)
{
    struct pl_wr receipt PL_CLEANUP(pl_wr_free) = pl_wr_heap(RECEIPT_BYTES);
    pl_chain_write_receipt(&receipt, chain, pl_span_str(checkpoint));
    pl_wr_u8(&receipt, 0);
    PL_TRY(pl_wr_end(&receipt));
    return pl_entry_deliver_chained(x->reader->admin, entry, (const char *)receipt.p, x->each,
                                    x->arg);
}

static pl_err take_chained(const struct visit *x, const struct pl_api_key_log *m)
{
    struct pl_audit_reader *reader = x->reader;
    struct pl_audit_vault *v = x->v;
    struct pl_audit_chain all = {.checkpoint = m->checkpoint, .entries = m->chained};
    struct pl_note note;
    PL_REQUIRE(reader->all_keys && m->has_checkpoint, VAULT_ANSWER);
    PL_TRY(pl_note_read(&note, pl_span_str(m->checkpoint)));
    PL_TRY(check_note(x, &note));
    struct pl_leaf_chain chain = {.head = v->noted};
    for (struct pl_rd r = pl_rd(m->chained); pl_rd_left(&r);) {
        struct pl_chained_entry entry;
        int64_t when_s;
        PL_TRY(pl_chained_read(x->c, &entry, &chain, &r));
        PL_REQUIRE(entry.index >= v->page, VAULT_ANSWER);
        PL_TRY(pl_entry_check_chained(&when_s, reader->admin->info.vault->handle, &entry));
        if (when_s > all.latest_s)
            all.latest_s = when_s;
        all.has_team |= pl_payload_team_document(entry.payload).n > 0;
        if (x->each && !reader->take_chain)
            PL_TRY(deliver_chained(x, &entry, &chain, m->checkpoint));
        v->position.entries++;
        v->page = v->delivered = all.next = entry.index + 1;
    }
    PL_REQUIRE(!reader->take_chain || reader->take_chain(x->arg, &all), NET_CANCELLED);
    return PL_OK;
}

static pl_err take_page(const struct visit *x, const struct pl_api_key_log *m, bool *out_more)
{
    struct pl_audit_vault *v = x->v;
    const uint64_t page = v->page;
    uint64_t first_unproved = UINT64_MAX;
    *out_more = m->has_next;
    if (m->has_put_away_before && !v->position.archived_s)
        v->position.archived_s = m->put_away_before;
    if (m->has_size && !v->logged)
        v->logged = m->size;
    if (m->has_chained)
        PL_TRY(take_chained(x, m));
    for (size_t i = 0; i < m->entries.n; i++) {
        const struct pl_api_key_log_entry *entry = &m->entries.v[i];
        PL_TRY(check(x, &first_unproved, entry));
        if (x->reader->options.proved_only && !entry->has_receipt) {
            *out_more = false;
            return PL_OK;
        }
        if (x->each)
            PL_TRY(pl_entry_deliver(x->reader->admin, entry, x->i, x->each, x->arg));
        v->position.entries++;
        v->position.unproved += !entry->has_receipt;
        v->page = v->delivered = entry->index + 1;
    }
    PL_REQUIRE(!m->has_next || ((m->next > page || x->reader->all_keys) && m->next >= v->page),
               VAULT_ANSWER);
    v->page = m->has_next ? m->next : v->page;
    return PL_OK;
}

static pl_err read_page(const struct visit *x, bool *out_more)
{
    struct pl_answer answer PL_CLEANUP(pl_answer_free) = {0};
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_log m;
    char path[PL_KEY_PREFIX_SIZE + 40];
    (void)snprintf(path, sizeof(path), "%s/audit?page=%" PRIu64, x->v->prefix, x->v->page);
    PL_TRY(get(x, path, &answer));
    PL_TRY(pl_parse(&parsed, PL_API_key_log, &m, pl_span(answer.body, answer.n)));
    return take_page(x, &m, out_more);
}

static pl_err read_entries(const struct visit *x)
{
    x->reader->admin->report.vault[x->i] = (struct pl_report_vault){.step = PL_STEP_NONE};
    x->v->page = x->v->position.next;
    PL_TRY(learn_key(x));
    for (bool more = true; more;) {
        PL_TRY(read_page(x, &more));
        PL_REQUIRE(!more || pl_clock_mono_ms() < x->until_ms, AUDIT_TIME);
    }
    return PL_OK;
}

static pl_err replay_line(const struct visit *x, struct pl_span line)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_log page;
    struct pl_api_key_log_entry m;
    bool more;
    if (pl_json_member(line, "chained").n) {
        PL_TRY(pl_parse(&parsed, PL_API_key_log, &page, line));
        PL_REQUIRE(page.entries.n == 0, VAULT_ANSWER);
        return take_chained(x, &page);
    }
    PL_TRY(pl_parse(&parsed, PL_API_key_log_entry, &m, line));
    PL_REQUIRE(m.has_receipt, VAULT_ANSWER);
    m.has_build = false; /* it is taken from the payload again */
    return take_page(x, &(struct pl_api_key_log){.entries = {&m, 1}}, &more);
}

static pl_err replay(uint64_t *line, const struct visit *x, struct pl_span key_list,
                     struct pl_span lines)
{
    PL_TRY(take_key_list(x, key_list));
    while (lines.n) {
        ++*line;
        PL_TRY(replay_line(x, pl_archive_line(&lines)));
    }
    return PL_OK;
}

/* ---- The public log -------------------------------------------------------------------------- */

static void close_files(struct pl_log_files **files) { pl_log_files_close(*files); }

static int get_if_connected(void *app, struct pl_wr *out, const char *address, const char *path,
                            unsigned ms)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) =
        pl_get_if_connected(app, address, path, ms);
    if (r && r->status == 200)
        pl_wr_bytes(out, pl_result_span(r));
    return r ? r->status : 0;
}

static pl_err open_log(const struct visit *x, struct pl_log_files **files, struct pl_head *out)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_note note;
    struct pl_signed by;
    struct pl_checkpoint checkpoint;
    char url[sizeof(x->v->place.endpoint) + 16];
    PL_TRY(learn_key(x));
    (void)snprintf(url, sizeof(url), "https://%s/log", x->v->place.endpoint);
    const struct pl_admin *admin = x->reader->admin;
    PL_TRY(pl_log_files_open_with(files, x->c, url, x->until_ms, admin->key.deadline_ms,
                                  (struct pl_log_shortcut){get_if_connected, admin->app}));
    PL_TRY(pl_log_files_read(*files, &text, "checkpoint", PL_LOG_CHECKPOINT_MAX));
    PL_TRY(pl_note_read(&note, pl_wr_span(&text)));
    PL_TRY(pl_checkpoint_read(&checkpoint, note.text));
    PL_TRY(pl_note_verify(&by, &note, &x->v->trust.log[0], 1));
    PL_REQUIRE(by.valid && pl_span_is(checkpoint.origin, x->v->origin), VAULT_ANSWER);
    if (x->reader->options.log_policy.n)
        PL_TRY(pl_trust_check(&checkpoint, &x->reader->log_policy, &note));
    *out = checkpoint.head;
    PL_REQUIRE(out->size >= x->v->kept.size, AUDIT_SMALLER);
    return PL_OK;
}

static pl_err check_growth(const struct visit *x)
{
    struct pl_log_files *files PL_CLEANUP(close_files) = NULL;
    struct pl_log_hashes hashes PL_CLEANUP(pl_log_hashes_free) = {.size = 0};
    struct pl_head now, *kept = &x->v->kept;
    struct pl_proof proof;
    PL_TRY(open_log(x, &files, &now));
    if (kept->size) {
        const struct pl_tiles tiles = pl_log_hashes(&hashes, files, now.size);
        PL_TRY(pl_prove_growth(x->c, &proof, &tiles, kept->size, now.size));
        PL_REQUIRE(pl_check_growth(x->c, &proof, kept, &now) == PL_OK, AUDIT_FORKED);
    }
    *kept = now;
    return PL_OK;
}

static pl_err verify(const struct visit *x)
{
    struct pl_log_files *files PL_CLEANUP(close_files) = NULL;
    struct pl_head earlier[2];
    struct pl_log_walk walk = {.c = x->c, .earlier = earlier};
    PL_TRY(read_entries(x));
    PL_TRY(open_log(x, &files, &walk.head));
    PL_REQUIRE(walk.head.size >= x->v->proved.size, AUDIT_SMALLER);
    if (x->v->kept.size)
        earlier[walk.earlier_n++] = x->v->kept;
    if (x->v->proved.size)
        earlier[walk.earlier_n++] = x->v->proved;
    walk.files = files;
    PL_TRY(pl_log_verify(&walk));
    x->v->kept = walk.head;
    return PL_OK;
}

/* ---- Calls ----------------------------------------------------------------------------------- */

static pl_err visit(struct pl_audit_reader *r, size_t i, pl_err (*work)(const struct visit *x),
                    pl_audit_callback *each, void *arg)
{
    struct pl_admin *a = r->admin;
    PL_REQUIRE(i < a->info.vaults, CALL_ARGUMENT);
    PL_TRY(pl_admin_enter(a));
    const int64_t patience_s = r->options.patience_s ? r->options.patience_s : PATIENCE_S;
    const struct visit x = {
        r, i, &r->vault[i], a->app->crypto, pl_clock_mono_ms() + 1000 * patience_s, each, arg};
    const bool no_redial = a->app->no_redial;
    /* A vault that is down must not delay the others. */
    a->app->no_redial |= a->info.vaults > 1 || r->all_keys;
    const pl_err e = work(&x);
    a->app->no_redial = no_redial;
    update_position(r, x.v);
    if (e != PL_OK && !a->report.vault[i].why)
        a->report.vault[i].why = e;
    return pl_admin_leave(a, e);
}

pl_err pl_audit_read(struct pl_audit_reader *reader, size_t vault, pl_audit_callback *each,
                     void *arg)
{
    return visit(reader, vault, read_entries, each, arg);
}

pl_err pl_audit_check_growth(struct pl_audit_reader *reader, size_t vault)
{
    return visit(reader, vault, check_growth, NULL, NULL);
}

pl_err pl_audit_verify(struct pl_audit_reader *reader, size_t vault)
{
    return visit(reader, vault, verify, NULL, NULL);
}

pl_err pl_audit_replay(uint64_t *out_line, struct pl_audit_reader *reader, struct pl_span key_list,
                       struct pl_span lines, pl_audit_callback *each, void *arg)
{
    struct pl_admin *a = reader->admin;
    *out_line = 0;
    PL_TRY(pl_admin_enter(a));
    const struct visit x = {
        .reader = reader, .v = reader->vault, .c = a->app->crypto, .each = each, .arg = arg};
    return pl_admin_leave(a, replay(out_line, &x, key_list, lines));
}

pl_err pl_audit_open_vault(struct pl_audit_reader **out, struct pl_hsm *hsm,
                           const struct pl_place *vault, const struct pl_audit_options *options)
{
    struct pl_audit_reader *r PL_CLEANUP(pl_audit_cleanup) =
        calloc(1, sizeof(*r) + sizeof(*r->vault));
    struct pl_admin *admin = r ? calloc(1, sizeof(*admin)) : NULL;
    *out = NULL;
    PL_REQUIRE(admin, NO_MEMORY);
    admin->hsm = hsm;
    admin->app = hsm->app;
    admin->lock = -1;
    admin->info.vaults = 1;
    admin->key.deadline_ms = pl_round_ms(hsm, 0);
    r->admin = admin;
    r->all_keys = true;
    r->vault[0] = (struct pl_audit_vault){.place = *vault, .prefix = "/v1"};
    r->options = PL_OR_DEFAULTS(options);
    *out = r;
    r = NULL;
    return PL_OK;
}

pl_err pl_audit_read_vault(int64_t *out_archived_s, struct pl_hsm *hsm,
                           const struct pl_place *vault, const struct pl_audit_options *options,
                           pl_audit_callback *each, void *arg)
{
    struct pl_audit_reader *r PL_CLEANUP(pl_audit_cleanup) = NULL;
    *out_archived_s = 0;
    PL_TRY(pl_audit_open_vault(&r, hsm, vault, options));
    const pl_err e = pl_audit_read(r, 0, each, arg);
    *out_archived_s = r->vault[0].position.archived_s;
    return e;
}
