/* A waiting request as bytes: its head and body, and the file that holds both. */
#include "client/requests/request.h"
#include "client/team/team.h"
#include "platform/failure.h"
#include "platform/input/input.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

#define FILE_TYP "pleiad-waiting-file-1"

enum { ENVELOPE_BYTES = PL_ROSTER_BYTES + PL_CARRIER_MAX };

/* ---- Proofs ---------------------------------------------------------------------------------- */

static void add_proof(struct pl_approval *item, struct pl_span proof)
{
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(ENVELOPE_BYTES);
    const struct pl_approval_signature *by;
    for (size_t i = 0; (by = pl_approval_signature_at(item, i)); i++)
        if (pl_span_eq(pl_json_member(pl_span_of(by->envelope), "proof"), proof))
            return;
    pl_wr_str(&envelope, "{\"proof\":");
    pl_wr_bytes(&envelope, proof);
    pl_wr_str(&envelope, ",\"statement\":");
    pl_wr_bytes(&envelope, pl_span_of(pl_approval_about(item)->statement));
    pl_wr_str(&envelope, "}");
    if (pl_wr_end(&envelope) == PL_OK)
        (void)!pl_approval_add_envelope(item, pl_bytes_of(pl_wr_span(&envelope)));
}

/* Only a vault can verify an ID token, and it refuses a request that comes with a false one. */
void pl_waiting_add_proofs(struct pl_waiting *w, struct pl_span proofs)
{
    for (struct pl_rd r = pl_rd(proofs); pl_rd_left(&r) && !r.bad;) {
        const uint32_t item = pl_rd_be32(&r);
        const struct pl_span proof = pl_rd_vec(&r, PL_CARRIER_MAX);
        if (!r.bad && item < w->items && !pl_json_member(proof, "oidc").n)
            add_proof(w->item[item], proof);
    }
    pl_failure_clear();
}

pl_err pl_waiting_head(struct pl_wr *out, const struct pl_waiting *w, bool complete)
{
    struct pl_request_head head = {.complete = complete,
                                   .manifest = pl_wr_span(&w->signed_manifest)};
    const struct pl_approval_signature *by;
    PL_TRY(pl_clock_wall(&head.written_s));
    pl_request_head_write(out, &head);
    for (size_t i = 0; complete && i < w->items; i++)
        for (size_t k = 0; (by = pl_approval_signature_at(w->item[i], k)); k++) {
            pl_wr_be32(out, (uint32_t)i);
            pl_wr_vec(out, pl_json_member(pl_span_of(by->envelope), "proof"));
        }
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_SIZE);
    return PL_OK;
}

/* ---- Reading --------------------------------------------------------------------------------- */

pl_err pl_waiting_take_head(struct pl_waiting *w, const struct pl_roster *roster,
                            const struct pl_request_head *head)
{
    pl_wr_bytes(&w->signed_manifest, head->manifest);
    pl_wr_bytes(&w->proofs, head->proofs);
    PL_TRY(pl_wr_end(&w->signed_manifest));
    PL_TRY(pl_wr_end(&w->proofs));
    pl_request_manifest_read(&w->info, &w->manifest, w->crypto, roster,
                             pl_wr_span(&w->signed_manifest));
    w->info.last_written_s = head->written_s;
    return PL_OK;
}

/* The requester of the list must be the one who will be counted for each key. */
static bool is_requested_by(const struct pl_approval *item, const uint8_t signer[static 32])
{
    const struct pl_approval_file *f = &item->content->file;
    return memcmp(f->statement.requester, signer, 32) == 0 && !f->approvals &&
           (f->request.n || !pl_op_is_portable(f->statement.op));
}

static pl_err read_items(struct pl_waiting *w)
{
    struct pl_waiting_info found = {0};
    uint8_t digest[32];
    PL_TRY(pl_sha256_one(w->crypto, digest, pl_wr_span(&w->body)));
    PL_REQUIRE(memcmp(digest, w->manifest.body_sha256, sizeof(digest)) == 0, APPROVAL_FILE);
    for (struct pl_rd r = pl_rd(pl_wr_span(&w->body)); pl_rd_left(&r);) {
        const uint8_t plan = pl_rd_u8(&r);
        const struct pl_span text = pl_rd_vec(&r, PL_APPROVAL_BYTES_MAX);
        PL_REQUIRE(!r.bad, APPROVAL_FILE);
        PL_TRY(pl_waiting_append(w, text, plan));
    }
    PL_TRY(pl_waiting_describe(&found, w));
    for (size_t i = 0; i < found.keys; i++)
        PL_REQUIRE(is_requested_by(w->item[i], w->manifest.signer), APPROVAL_FILE);
    PL_REQUIRE(!w->info.is_use || !pl_waiting_is_portable(w), APPROVAL_FILE);
    PL_REQUIRE(memcmp(found.id, w->info.id, sizeof(found.id)) == 0 && found.keys == w->info.keys &&
                   (found.serial == w->info.serial || w->info.has_lost_roster) &&
                   found.lapses_s == w->info.lapses_s && strcmp(found.op, w->info.op) == 0,
               APPROVAL_FILE);
    return w->info.has_lost_roster ? pl_waiting_set_roster(w, NULL) : PL_OK;
}

pl_err pl_waiting_take_body(struct pl_waiting *w, const struct pl_team *team)
{
    const pl_err e = read_items(w);
    PL_REQUIRE(pl_err_code(e) != PL_E_NO_MEMORY, NO_MEMORY);
    if (e != PL_OK)
        return pl_request_refuse(&w->info, PL_FAIL(APPROVAL_FILE),
                                 "it is forged or damaged, because its contents are not what its "
                                 "requester has signed");
    PL_TRY(pl_waiting_check(w, team));
    pl_waiting_add_proofs(w, pl_wr_span(&w->proofs));
    return PL_OK;
}

/* ---- Files ----------------------------------------------------------------------------------- */

pl_err pl_waiting_write(struct pl_wr *out, const struct pl_waiting *w)
{
    struct pl_wr head PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WAITING_FILE_BYTES);
    struct pl_jw j = pl_jw(out);
    if (!w->info.keys) {
        pl_wr_bytes(out, pl_span_of(pl_approval_bytes(w->item[0])));
    } else {
        PL_TRY(pl_waiting_head(&head, w, true));
        pl_jw_open(&j, '{');
        pl_jw_put_b64u(&j, "body", pl_wr_span(&w->body));
        pl_jw_put_b64u(&j, "head", pl_wr_span(&head));
        pl_jw_put_text(&j, "typ", FILE_TYP);
        pl_jw_close(&j, '}');
    }
    pl_wr_u8(out, '\n');
    return pl_wr_end(out);
}

static bool decode(struct pl_wr *out, struct pl_span file, const char *name)
{
    struct pl_span digits;
    struct pl_json j;
    if (!pl_json_plain(pl_json_at(&j, file, name), &digits) || !digits.n)
        return false;
    const size_t n = digits.n * 3 / 4;
    uint8_t *bytes = pl_wr_take(out, n);
    return bytes && pl_unb64u_exact(bytes, n, digits) == PL_OK;
}

static pl_err open_list(struct pl_waiting *w, const struct pl_team *team, struct pl_span file)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WAITING_FILE_BYTES);
    if (!decode(&contents, file, "head") || !decode(&w->body, file, "body"))
        return pl_request_refuse(&w->info, PL_FAIL(APPROVAL_FILE),
                                 "the file is damaged; get it again from its requester");
    const struct pl_request_head head = pl_request_head_parse(pl_wr_span(&contents));
    PL_TRY(pl_waiting_take_head(w, pl_anchor_roster(team->anchor), &head));
    PL_TRY(pl_hsm_explain(w->info.error, "%s", w->info.cause));
    return pl_waiting_take_body(w, team);
}

/* Nobody has signed a list for such a file, so its first signer counts as the requester. */
static pl_err open_roster(struct pl_waiting *w, const struct pl_team *team, struct pl_span text)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    PL_TRY(pl_waiting_append(w, text, 0));
    if (!pl_waiting_roster(w))
        return pl_hsm_explain(PL_FAIL(APPROVAL_OP),
                              "only its requester can carry this request out; sign it with "
                              "`pleiad approval sign`, and send the result back");
    const struct pl_approval_signature *first = pl_approval_signature_at(w->item[0], 0);
    const struct pl_roster_member *who =
        first ? pl_roster_by_credential(now, first->authenticator) : NULL;
    PL_REQUIRE(memcmp(w->item[0]->content->roster.next->team, now->team, 32) == 0, ROSTER_TEAM);
    PL_TRY(pl_waiting_describe(&w->info, w));
    (void)snprintf(w->info.requester, sizeof(w->info.requester), "%s", who ? who->name : "");
    w->info.date_s = pl_approval_about(w->item[0])->issued_s;
    pl_request_judge(&w->info, now);
    PL_TRY(pl_hsm_explain(w->info.error, "%s", w->info.cause));
    return pl_waiting_check(w, team);
}

pl_err pl_waiting_open(struct pl_waiting **out, const struct pl_team *team, struct pl_span text)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_WAITING_FILE_BYTES);
    struct pl_waiting *w PL_CLEANUP(pl_waiting_cleanup) = NULL;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_waiting_new(&w));
    pl_wr_bytes(&file, text);
    pl_input_canonical(&file);
    PL_TRY(pl_wr_end(&file));
    PL_TRY(pl_span_is(pl_json_member(pl_wr_span(&file), "typ"), "\"" FILE_TYP "\"")
               ? open_list(w, team, pl_wr_span(&file))
               : open_roster(w, team, text));
    *out = w;
    w = NULL;
    return PL_OK;
}
