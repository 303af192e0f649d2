#include "client/records/kinds/request_head.h"
#include "attest/carrier.h"
#include "client/records/sync/bundle.h"
#include "client/records/kinds/tracked.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define PREFIX "pleiad.request."

enum { AHEAD_S = 60, OP_MAX = 31 };

void pl_request_code(char out[static 15], const uint8_t digest[static 32])
{
    struct pl_rd r = pl_rd(pl_span(digest, 8));
    uint64_t bits = pl_rd_be64(&r);
    for (unsigned i = 0; i < 12; i++, bits <<= 5) {
        if (i && i % 4 == 0)
            *out++ = '-';
        *out++ = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"[bits >> 59];
    }
    *out = '\0';
}

/* ---- Records --------------------------------------------------------------------------------- */

void pl_request_record_name(char out[static PL_HSM_NAME_MAX + 1], size_t slot, size_t part)
{
    (void)snprintf(out, PL_HSM_NAME_MAX + 1, part ? PREFIX "%zu.%zu" : PREFIX "%zu", slot, part);
}

size_t pl_request_slot_of(const char *name)
{
    char expected[PL_HSM_NAME_MAX + 1];
    size_t slot = strncmp(name, PREFIX, strlen(PREFIX)) == 0 ? 0 : PL_WAITING_SLOTS;
    for (; slot < PL_WAITING_SLOTS; slot++) {
        pl_request_record_name(expected, slot, 0);
        if (strcmp(name, expected) == 0)
            break;
    }
    return slot;
}

static bool has_key(struct pl_span payload)
{
    return pl_payload_file(payload, PL_STORE_KEY).n || pl_payload_file(payload, PL_STORE_PENDING).n;
}

struct pl_span pl_request_contents(const struct pl_value *v)
{
    return v->removed || has_key(v->payload) ? (struct pl_span){0}
                                             : pl_payload_file(v->payload, PL_STORE_LABELS);
}

static pl_err write_record(struct pl_register *reg, struct pl_cell *cell, struct pl_span contents,
                           uint32_t hold_s)
{
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {.version = 1};
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    if (has_key(cell->value.payload) || cell->pins.state != PL_PINS_NONE)
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "a key is called %s", cell->name);
    if (contents.n) {
        PL_TRY(pl_bundle_put(&b, reg->crypto, pl_store_row(PL_STORE_LABELS)->suffix, contents));
        PL_TRY(pl_bundle_write(&payload, &b));
    }
    return pl_memo_store_for(reg, cell, pl_wr_span(&payload), hold_s);
}

pl_err pl_request_record_write(struct pl_register *reg, struct pl_cell *cell,
                               struct pl_span contents)
{
    return write_record(reg, cell, contents, PL_HOLD_FOREVER);
}

pl_err pl_request_record_share(struct pl_register *reg, struct pl_cell *cell,
                               struct pl_span contents)
{
    return write_record(reg, cell, contents, 0);
}

/* ---- The head -------------------------------------------------------------------------------- */

struct pl_request_head pl_request_head_parse(struct pl_span contents)
{
    struct pl_rd r = pl_rd(contents);
    struct pl_request_head head = {.complete = pl_rd_u8(&r) != 0};
    head.written_s = (int64_t)(pl_rd_be64(&r) & PL_U53_MAX);
    head.manifest = pl_rd_vec(&r, PL_CARRIER_MAX);
    head.proofs = pl_rd_bytes(&r, pl_rd_left(&r));
    return pl_rd_end(&r) == PL_OK ? head : (struct pl_request_head){.complete = true};
}

void pl_request_head_write(struct pl_wr *out, const struct pl_request_head *head)
{
    pl_wr_u8(out, head->complete);
    pl_wr_be64(out, (uint64_t)head->written_s);
    pl_wr_vec(out, head->manifest);
    pl_wr_bytes(out, head->proofs);
}

/* ---- The manifest ---------------------------------------------------------------------------- */

pl_err pl_request_refuse(struct pl_waiting_info *info, pl_err e, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(info->cause, sizeof(info->cause), format, args);
    va_end(args);
    info->error = e;
    return pl_hsm_explain(e, "%s", info->cause);
}

void pl_request_manifest_write(struct pl_wr *out, const struct pl_waiting_info *info,
                               const struct pl_request_manifest *m, const uint8_t team[static 32])
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_u64(&j, "body_bytes", m->body_bytes);
    pl_jw_put_hex(&j, "body_sha256", PL_ARR(m->body_sha256));
    pl_jw_put_time(&j, "date", info->date_s);
    if (m->has_descriptor)
        pl_jw_put_hex(&j, "descriptor_sha256", PL_ARR(m->descriptor_sha256));
    pl_jw_put_hex(&j, "id", PL_ARR(info->id));
    pl_jw_put_u64(&j, "keys", info->keys);
    pl_jw_put_time(&j, "lapses", info->lapses_s);
    pl_jw_put_raw(&j, "marks", m->marks);
    pl_jw_put_text(&j, "op", info->op);
    if (info->parts)
        pl_jw_put_hex(&j, "parts", pl_span(info->part, info->parts * sizeof(*info->part)));
    pl_jw_put_u64(&j, "serial", info->serial);
    pl_jw_put_hex(&j, "team", pl_span(team, 32));
    pl_jw_put_text(&j, "typ", PL_MANIFEST_TYP);
    if (info->is_use)
        pl_jw_put_bool(&j, "use", true);
    pl_jw_close(&j, '}');
}

static bool read_hex(uint8_t out[static 32], struct pl_span object, const char *name)
{
    struct pl_json j;
    return pl_json_hex_exact(pl_json_at(&j, object, name), out, 32);
}

static void read_parts(struct pl_waiting_info *info, struct pl_span text)
{
    struct pl_span digits = {0};
    struct pl_json j;
    if (info->keys || !pl_json_plain(pl_json_at(&j, text, "parts"), &digits))
        return;
    const size_t parts = digits.n / (2 * sizeof(*info->part));
    if (parts <= PL_WAITING_PARTS &&
        pl_unhex((uint8_t *)info->part, parts * sizeof(*info->part), digits) == PL_OK)
        info->parts = parts;
}

bool pl_waiting_joins(const struct pl_waiting_info *joint, const struct pl_waiting_info *part)
{
    for (size_t i = 0; i < joint->parts; i++)
        if (memcmp(joint->part[i], part->id, sizeof(part->id)) == 0)
            return strcmp(joint->requester, part->requester) == 0;
    return false;
}

/* The operation is printed, so it may have only the letters of op.def. */
static bool read_members(struct pl_waiting_info *info, struct pl_request_manifest *m,
                         uint8_t out_team[static 32], struct pl_span text)
{
    uint64_t bytes = 0, keys = 0;
    struct pl_json j;
    const bool valid =
        pl_json_u53(pl_json_at(&j, text, "body_bytes"), PL_WAITING_FILE_BYTES, &bytes) &&
        pl_json_u53(pl_json_at(&j, text, "keys"), PL_WAITING_ITEMS, &keys) &&
        pl_json_u53(pl_json_at(&j, text, "serial"), PL_U53_MAX, &info->serial) &&
        pl_json_time(pl_json_at(&j, text, "date"), &info->date_s) &&
        pl_json_time(pl_json_at(&j, text, "lapses"), &info->lapses_s) &&
        pl_json_str(pl_json_at(&j, text, "op"), info->op, OP_MAX + 1, 1, NULL) &&
        read_hex(m->body_sha256, text, "body_sha256") && read_hex(info->id, text, "id") &&
        read_hex(out_team, text, "team");
    m->body_bytes = (size_t)bytes;
    m->marks = pl_json_member(text, "marks");
    m->has_descriptor = read_hex(m->descriptor_sha256, text, "descriptor_sha256");
    info->keys = (size_t)keys;
    info->is_use = keys == 1 && !info->serial && pl_span_is(pl_json_member(text, "use"), "true");
    read_parts(info, text);
    pl_request_code(info->code, info->id);
    return valid && !info->op[strspn(info->op, "abcdefghijklmnopqrstuvwxyz0123456789_")];
}

/* NULL if the manifest is genuine. */
static const char *find_forgery(struct pl_waiting_info *info, struct pl_request_manifest *m,
                                struct pl_crypto *c, const struct pl_roster *roster,
                                struct pl_span signed_manifest)
{
    struct pl_span statement;
    struct pl_pub signer;
    uint8_t team[32];
    if (pl_signed_read(c, &statement, &signer, PL_MANIFEST_TYP, signed_manifest) != PL_OK ||
        pl_pub_sha256(c, m->signer, &signer) != PL_OK || !read_members(info, m, team, statement))
        return "it is forged or damaged, because its requester's signature does not verify";
    if (memcmp(team, roster->team, sizeof(team)) != 0)
        return "it was made for another team";
    const struct pl_roster_member *who = pl_roster_by_key(roster, m->signer);
    if (!who)
        return "its requester's key is not that of a present member of the team";
    (void)snprintf(info->requester, sizeof(info->requester), "%s", who->name);
    return NULL;
}

void pl_request_manifest_read(struct pl_waiting_info *info, struct pl_request_manifest *m,
                              struct pl_crypto *c, const struct pl_roster *roster,
                              struct pl_span signed_manifest)
{
    *info = (struct pl_waiting_info){0};
    const char *forgery = find_forgery(info, m, c, roster, signed_manifest);
    if (!forgery) {
        pl_request_judge(info, roster);
        return;
    }
    *info = (struct pl_waiting_info){0};
    *m = (struct pl_request_manifest){0};
    (void)pl_request_refuse(info, PL_FAIL(APPROVAL_FILE), "%s", forgery);
}

/* The roster of such a request only ends the signed holds on its keys. */
static bool can_do_without_roster(const struct pl_waiting_info *info)
{
    return info->keys && (strcmp(info->op, "unfreeze") == 0 || strcmp(info->op, "restore") == 0);
}

void pl_request_judge(struct pl_waiting_info *info, const struct pl_roster *roster)
{
    int64_t now_s = INT64_MAX - AHEAD_S;
    (void)!pl_clock_wall(&now_s); /* without a clock, every request has expired */
    info->error = PL_OK;
    info->in_force = memcmp(info->id, roster->sha256, sizeof(info->id)) == 0;
    if (info->in_force)
        return;
    if (info->serial && info->serial < roster->m.serial && can_do_without_roster(info)) {
        info->has_lost_roster = true;
        info->serial = 0;
    }
    if (info->serial && info->serial < roster->m.serial)
        (void)pl_request_refuse(info, PL_FAIL(ROSTER_STALE),
                                "another change of the team has overtaken it; if its change is "
                                "missing, `pleiad approve` asks for that again");
    else if (info->serial > roster->m.serial)
        (void)pl_request_refuse(info, PL_FAIL(ROSTER_FORK),
                                "it replaces roster %llu, and this folder knows only roster %llu; "
                                "if the vaults are locked, first run `pleiad join` with a new "
                                "invitation",
                                (unsigned long long)info->serial,
                                (unsigned long long)roster->m.serial);
    else if (now_s > info->lapses_s)
        (void)pl_request_refuse(info, PL_FAIL(STATEMENT_EXPIRED),
                                "it was made at %s and has expired, so its requester must repeat "
                                "the command",
                                pl_date(info->date_s).text);
    else if (info->date_s > now_s + AHEAD_S)
        (void)pl_request_refuse(info, PL_FAIL(STATEMENT_EARLY),
                                "it is dated %s, so its requester's clock is ahead of this "
                                "computer's",
                                pl_date(info->date_s).text);
}

static bool is_or_replaces(const struct pl_roster *r, const uint8_t sha256[static 32])
{
    return pl_spans_have(r->m.previous, pl_span(sha256, 32)) ||
           memcmp(r->sha256, sha256, sizeof(r->sha256)) == 0;
}

/* A request stays in the records if its roster was published from a file. */
bool pl_request_is_overtaken(const struct pl_waiting_info *info, const struct pl_chain *chain)
{
    for (size_t i = 0; i < chain->n; i++)
        if (is_or_replaces(chain->roster[i], info->id))
            return false;
    return info->serial && info->serial < pl_chain_head(chain)->m.serial;
}

void pl_waiting_put(struct pl_jw *j, const struct pl_waiting_info *info)
{
    pl_jw_put_text(j, "code", info->code);
    pl_jw_put_hex(j, "id", PL_ARR(info->id));
    pl_jw_put_text(j, "requester", info->requester);
    pl_jw_put_text(j, "op", info->op);
    pl_jw_put_u64(j, "keys", info->keys);
    pl_jw_put_bool(j, "roster", info->serial != 0);
    pl_jw_put_bool(j, "in_force", info->in_force);
    pl_jw_put_i64(j, "time", info->date_s);
    if (info->is_use)
        pl_jw_put_bool(j, "use", true);
    if (!info->parts)
        return;
    pl_jw_put_open(j, "joins", '[');
    for (size_t i = 0; i < info->parts; i++)
        pl_jw_hex(j, PL_ARR(info->part[i]));
    pl_jw_close(j, ']');
}
