/* What a roster changes, as its signers read it. Sentences explain the paths in `explained`, and
 * every other difference between the two documents is printed as it is. */
#include "client/approvals/roster_display.h"
#include "client/approvals/roster_request.h"
#include "client/approvals/summary_policy.h"
#include "client/records/kinds/followers.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"
#include "policy/backup/backup.h"
#include "policy/team/builds.h"
#include "policy/change.h"
#include "policy/extraction.h"

#include <stdio.h>
#include <string.h>

struct page {
    struct pl_wr *w;
    struct pl_crypto *c;
    const struct pl_roster_request *request;
    const struct pl_roster *was, *is;
    bool brief;                     /* approved policies are summarised */
    struct pl_overseers *overseers; /* only in the summary of a whole roster; see tell_whole() */
};

static struct pl_hex32 digest_of(const struct page *p, struct pl_span bytes)
{
    return pl_display_digest(p->w, p->c, bytes);
}

static struct pl_hex32 digest_of_entry(const struct page *p, enum pl_api_msg kind,
                                       const void *entry)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    p->w->bad |= pl_api_write(kind, &text, entry) != PL_OK;
    return digest_of(p, pl_wr_span(&text));
}

/* An id is abbreviated only if a roster lists that vault, whose whole id its signers then see. */
static struct pl_hex32 vault_name(const struct page *p, const uint8_t id[static 32])
{
    struct pl_hex32 h = pl_hex32(id);
    if (pl_roster_vault(p->was, id) || pl_roster_vault(p->is, id))
        h.text[16] = '\0';
    return h;
}

/* ---- People ---------------------------------------------------------------------------------- */

static const char *role_text(const struct pl_roster *r, const char *name)
{
    const struct pl_roster_member *who = pl_roster_named(r, pl_span_str(name));
    const enum pl_api_role role = who->role;
    if (who->maintains)
        return "a maintainer, who repairs, backs up and inspects all keys but uses none";
    return role == PL_API_ROLE_ADMIN     ? "an ADMINISTRATOR"
           : role == PL_API_ROLE_CREATOR ? "a creator of keys"
                                         : "a user";
}

static void tell_member(const struct page *p, const struct pl_api_team_member *is)
{
    const struct pl_api_team_member *was = pl_roster_entry(p->was, is->name);
    if (!was && pl_member_maintains(pl_roster_named(p->is, pl_span_str(is->name))))
        pl_display_line(p->w, "Add %s as %s.", is->name, role_text(p->is, is->name));
    else if (!was)
        pl_display_line(p->w, "Add %s as %s, with any rights that a policy gives that name.",
                        is->name, role_text(p->is, is->name));
    else if (strcmp(role_text(p->was, is->name), role_text(p->is, is->name)) != 0)
        pl_display_line(p->w, "Make %s %s instead of %s.", is->name, role_text(p->is, is->name),
                        role_text(p->was, is->name));
    if (was && was->has_key && !pl_span_eq(was->key, is->key))
        pl_display_line(p->w, "Withdraw %s's key %s.", is->name, digest_of(p, was->key).text);
    if (is->has_key && (!was || !pl_span_eq(was->key, is->key)))
        pl_display_line(p->w, "Accept the key %s as %s.", digest_of(p, is->key).text, is->name);
}

static void tell_passkeys(const struct page *p, const struct pl_roster *of,
                          const struct pl_roster *other, const char *verb)
{
    for (size_t i = 0; i < of->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *k = &of->m.passkeys.v[i];
        if (pl_roster_has_passkey(other, k))
            continue;
        pl_display_line(p->w, "%s %s's passkey %.16s for %s, at", verb, k->member,
                        digest_of(p, k->public_key).text, k->rp_id);
        for (size_t n = 0; n < k->origins.n; n++) {
            pl_wr_u8(p->w, ' ');
            pl_display_text(p->w, k->origins.v[n]);
        }
        pl_wr_u8(p->w, '.');
        pl_display_line(p->w, "    Its credential id has the digest %.16s.",
                        digest_of(p, k->credential_id).text);
    }
}

static void tell_groups(const struct page *p, const struct pl_roster *of,
                        const struct pl_roster *other, bool adds)
{
    for (size_t g = 0; g < of->m.groups.n; g++) {
        const struct pl_api_team_group *group = &of->m.groups.v[g];
        const struct pl_span name = pl_span_str(group->name);
        if (p->brief && group == pl_restore_group(of) && !pl_roster_has_group(other, name))
            continue; /* tell_losses() explains it */
        if (!pl_roster_has_group(other, name) && pl_span_is(name, PL_GROUP_AWAITING))
            pl_display_line(
                p->w,
                adds ? "Have agents and creators WAIT until the quorum confirms a restore."
                     : "End the wait for a restore, so that every missing name counts as unused.");
        else if (!pl_roster_has_group(other, name))
            pl_display_line(p->w, "%s the group %s.", adds ? "Add" : "Remove", group->name);
        for (size_t i = 0; i < group->members.n; i++) {
            const struct pl_span who = group->members.v[i];
            if (!pl_roster_in_group(other, pl_roster_named(other, who), name))
                pl_display_line(p->w, "%s %.*s %s the group %s.", adds ? "Add" : "Remove",
                                (int)who.n, (const char *)who.p, adds ? "to" : "from", group->name);
        }
    }
}

static void tell_people(const struct page *p)
{
    for (size_t i = 0; i < p->was->m.members.n; i++)
        if (!pl_roster_entry(p->is, p->was->member[i].name))
            pl_display_line(p->w, "Remove %s, %s.", p->was->member[i].name,
                            role_text(p->was, p->was->member[i].name));
    for (size_t i = 0; i < p->is->m.members.n; i++)
        tell_member(p, &p->is->m.members.v[i]);
    tell_passkeys(p, p->was, p->is, "Withdraw");
    tell_passkeys(p, p->is, p->was, "Accept");
    tell_groups(p, p->was, p->is, false);
    tell_groups(p, p->is, p->was, true);
    if (!p->was->m.quorum)
        pl_display_line(p->w, "Require a QUORUM of %u of the administrators.",
                        (unsigned)p->is->m.quorum);
    else if (p->was->m.quorum != p->is->m.quorum)
        pl_display_line(p->w, "Change the QUORUM of administrators from %u to %u.",
                        (unsigned)p->was->m.quorum, (unsigned)p->is->m.quorum);
}

/* ---- Custodians ------------------------------------------------------------------------------ */

bool pl_roster_has_custodian(const struct pl_roster *r, const struct pl_api_team_custodian *entry)
{
    const struct pl_api_team_custodian *a = pl_roster_custodian(&r->m, entry->fingerprint),
                                       *b = entry;
    return a && strcmp(a->name, b->name) == 0 && memcmp(a->key, b->key, sizeof(a->key)) == 0 &&
           memcmp(a->signing_key, b->signing_key, sizeof(a->signing_key)) == 0 &&
           pl_span_eq(a->hybrid_key, b->hybrid_key) && pl_span_eq(a->sealed, b->sealed) &&
           pl_span_eq(a->signature, b->signature);
}

static const char *key_origin(const struct page *p, const struct pl_api_team_custodian *is)
{
    if (!p->request->current || pl_roster_has_custodian(p->request->current, is))
        return is->has_signature ? "It is marked as signed by that custodian. To verify that, give "
                                   "`pleiad approval "
                                   "sign` their certificate with --custodians."
                                 : "An administrator generated it, and could have kept it.";
    return is->has_signature
               ? "It is marked as generated and signed by that custodian. The console and `pleiad "
                 "approval sign` refuse it unless that signature verifies."
               : "It was generated at the requester's desk, so the requester could have kept "
                 "it and act as this custodian.";
}

static void tell_custodian(const struct page *p, const struct pl_api_team_custodian *is)
{
    if (pl_roster_has_custodian(p->was, is))
        return;
    if (p->overseers && is->has_signature) {
        pl_display_line(p->w, "Add %s (%s) as a CUSTODIAN, with their own recovery key.", is->name,
                        is->fingerprint);
        return;
    }
    pl_display_line(p->w,
                    pl_roster_custodian(&p->was->m, is->fingerprint)
                        ? "Give the CUSTODIAN %s (%s) the new recovery key %.32s."
                        : "Add %s (%s) as a CUSTODIAN, with the recovery key %.32s.",
                    is->name, is->fingerprint, digest_of_entry(p, PL_API_team_custodian, is).text);
    pl_display_line(p->w, "    %s", key_origin(p, is));
}

static void tell_custodians(const struct page *p)
{
    const struct pl_api_roster *was = &p->was->m, *is = &p->is->m;
    for (size_t i = 0; i < was->custodians.n; i++)
        if (!pl_roster_custodian(is, was->custodians.v[i].fingerprint))
            pl_display_line(
                p->w, "Remove the custodian %s (%s), who keeps their part of earlier backups.",
                was->custodians.v[i].name, was->custodians.v[i].fingerprint);
    for (size_t i = 0; i < is->custodians.n; i++)
        tell_custodian(p, &is->custodians.v[i]);
    if (is->custodians.n &&
        (was->custodian_quorum != is->custodian_quorum || was->custodians.n != is->custodians.n))
        pl_display_line(
            p->w,
            "Let any %u of the %zu custodians together open the vaults and read the team's keys.",
            (unsigned)is->custodian_quorum, is->custodians.n);
}

/* ---- Vaults ---------------------------------------------------------------------------------- */

static void tell_vaults(const struct page *p)
{
    for (size_t i = 0; i < p->was->m.vaults.n; i++) {
        const struct pl_api_team_vault *v = &p->was->m.vaults.v[i];
        if (!pl_roster_vault(p->is, v->vault_id))
            pl_display_line(p->w, "Remove the vault %.16s at %s.", pl_hex32(v->vault_id).text,
                            v->endpoint);
    }
    for (size_t i = 0; i < p->is->m.vaults.n; i++) {
        const struct pl_api_team_vault *v = &p->is->m.vaults.v[i];
        const struct pl_api_team_vault *was = pl_roster_vault(p->was, v->vault_id);
        if (!was)
            pl_display_line(p->w, "Add the vault %s at %s.", pl_hex32(v->vault_id).text,
                            v->endpoint);
        else if (strcmp(was->endpoint, v->endpoint) != 0)
            pl_display_line(p->w, "Move the vault %.16s to %s.", pl_hex32(v->vault_id).text,
                            v->endpoint);
    }
}

static void tell_lost(const struct page *p)
{
    for (size_t i = 0; i < p->is->m.lost.n; i++)
        if (!pl_roster_has_lost(p->was, p->is->m.lost.v[i].p))
            pl_display_line(p->w,
                            "Declare the vault %s LOST, with any change that only it knows of.",
                            vault_name(p, p->is->m.lost.v[i].p).text);
    size_t lost = 0;
    for (size_t i = 0; i < p->was->m.vaults.n; i++)
        lost += pl_roster_has_lost(p->is, p->was->m.vaults.v[i].vault_id);
    if (2 * lost > p->was->m.vaults.n && p->was->m.custodians.n && !pl_roster_awaits_restore(p->is))
        pl_display_line(
            p->w, "WARNING: agents and creators will NOT WAIT for the restore, because this roster "
                  "lacks the group " PL_GROUP_AWAITING ", for which a team with 64 groups has no "
                  "room. They could give the names of lost keys and secrets to new ones, so stop "
                  "them until the restore is confirmed.");
}

static void tell_successors(const struct page *p, const struct pl_roster *of,
                            const struct pl_roster *other, const char *verb)
{
    for (size_t i = 0; i < of->m.successors.n; i++) {
        const struct pl_api_succession *s = &of->m.successors.v[i];
        if (!pl_roster_succeeds(other, s->from, s->to))
            pl_display_line(p->w, "%s the vault %s take the place of %s.", verb,
                            vault_name(p, s->to).text, vault_name(p, s->from).text);
    }
}

/* A vault takes a whole backup's entry only with that backup's date. */
static void tell_restored(const struct page *p)
{
    bool any = false;
    for (size_t i = 0; i < p->is->m.restored.n; i++) {
        const struct pl_api_team_restore *is = &p->is->m.restored.v[i];
        if (pl_roster_has_restore(p->was, is))
            continue;
        if (pl_restore_is_listed(is))
            pl_display_line(p->w,
                            "UNFREEZE the single items that the vault %s has taken from backups "
                            "before entry %llu of its log.",
                            vault_name(p, is->vault_id).text, (unsigned long long)is->log_size);
        else
            pl_display_line(
                p->w,
                "UNFREEZE the team's keys that the vault %s has restored from a backup of "
                "%s, at entry %llu.",
                vault_name(p, is->vault_id).text, pl_date(is->date).text,
                (unsigned long long)is->log_size);
        any = true;
    }
    if (p->request->returning.n) {
        pl_wr_u8(p->w, '\n');
        pl_wr_bytes(p->w, pl_wr_span(&p->request->returning));
    } else if (pl_roster_request_confirms(p->request, true)) {
        pl_display_line(p->w, "    In an administrator's folder, `pleiad approve` asks the vaults "
                              "which items those are.");
    }
    if (any)
        pl_display_line(p->w,
                        "    This undoes each later suspension, retirement, freeze, deletion and "
                        "change of policy that the requester and the signers have not seen.");
}

static pl_err tell_losses(const struct page *p)
{
    const struct pl_span report = pl_losses_among(p->request->m.policies);
    const struct pl_api_team_group *group = pl_restore_group(p->is),
                                   *was = pl_restore_group(p->was);
    const bool is_covered = group && (!was || strcmp(group->name, was->name) != 0);
    if (is_covered && !pl_restore_group_covers(group, p->c, report))
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE),
                              "its report of losses is missing, or is not the one that the roster "
                              "names; do not sign it");
    if (!report.n) {
        if (pl_roster_awaits_restore(p->was) && !pl_roster_awaits_restore(p->is))
            pl_display_line(p->w, "The request has NO REPORT of what was lost.");
        return PL_OK;
    }
    if (is_covered)
        pl_display_line(p->w,
                        "The group %s stands for the following report, and its members are to "
                        "follow the restore.",
                        group->name);
    else
        pl_display_line(p->w, "The signatures DO NOT COVER the following report.");
    pl_display_line(p->w, "The requester reports:");
    PL_REQUIRE(pl_display_losses(p->w, report, SIZE_MAX) == PL_OK, APPROVAL_FILE);
    return PL_OK;
}

/* ---- Documents ------------------------------------------------------------------------------- */

static bool same_config(const struct pl_roster *a, const struct pl_roster *b)
{
    return a->m.has_config == b->m.has_config && memcmp(a->m.config, b->m.config, 32) == 0;
}

static pl_err tell_config(const struct page *p)
{
    if (same_config(p->was, p->is))
        return PL_OK;
    const struct pl_span was = pl_roster_request_config(p->request, p->c, p->was);
    const struct pl_span is = pl_roster_request_config(p->request, p->c, p->is);
    if (!is.n && !same_config(p->request->current, p->is))
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE),
                              "it lacks the configuration that it authorises");
    pl_display_line(p->w, "Give the vaults the configuration %s, %s",
                    pl_hex32(p->is->m.config).text,
                    was.n  ? "which differs in:"
                    : is.n ? "with:"
                           : "which this request LACKS.");
    pl_display_paths(p->w, was, is, NULL);
    const struct pl_span survivors = pl_json_member(is, "survivors");
    if (survivors.n > strlen("[]") && !pl_span_eq(survivors, pl_json_member(was, "survivors")))
        pl_display_line(
            p->w,
            "Let those survivors go on WITHOUT THEIR WITNESSES, from the listed checkpoints. If "
            "they run from older copies, freezes and deletions since then are undone.");
    return PL_OK;
}

static bool has_policy(const struct pl_roster *r, const struct pl_api_team_policy *one)
{
    return pl_approved_find(r->approved, one) < r->approved.n;
}

/* How many policies of this name the roster keeps from the other one. */
static size_t count_kept(const struct pl_roster *r, const struct pl_roster *other, const char *name)
{
    size_t n = 0;
    for (size_t i = 0; i < r->approved.n; i++)
        n += strcmp(r->approved.v[i].name, name) == 0 && has_policy(other, &r->approved.v[i]);
    return n;
}

static pl_err tell_policy_text(const struct page *p, const struct pl_policy *policy)
{
    if (p->brief) {
        pl_summarise_policy(p->w, policy, p->is);
        return PL_OK;
    }
    pl_wr_u8(p->w, '\n');
    PL_TRY(pl_policy_render(p->w, policy));
    p->w->n--;
    return PL_OK;
}

/* `digests` has those of the request's first documents, and gains the others as they are needed. */
static pl_err tell_policy(const struct page *p, const struct pl_api_team_policy *one,
                          struct pl_wr *digests)
{
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_spans given = p->request->m.policies;
    for (size_t i = 0; i < given.n; i++) {
        if (digests->n == i * PL_SHA256_BYTES) {
            uint8_t *digest = pl_wr_take(digests, PL_SHA256_BYTES);
            PL_REQUIRE(digest, NO_MEMORY);
            PL_TRY(pl_policy_common(p->c, digest, given.v[i]));
        }
        if (memcmp(digests->p + i * PL_SHA256_BYTES, one->sha256, PL_SHA256_BYTES) != 0)
            continue;
        PL_TRY(pl_policy_load(&policy, p->c, given.v[i], NULL));
        if (p->overseers && pl_condense_policy(p->w, p->overseers, one->name, policy, p->is))
            return PL_OK;
        pl_display_line(
            p->w, "Let the apps and clients of the policy %s create keys under it:", one->name);
        PL_TRY(tell_policy_text(p, policy));
        if (pl_policy_exporters(policy) && pl_policy_group(policy, PL_GROUP_CLIENTS))
            pl_display_line(
                p->w, "If KV secrets use this policy, `export` reads them, and the creators among "
                      "its clients write and destroy them. Their KV key is an exception to the "
                      "rules above: nobody exports it, and only its owner deletes it.");
        return PL_OK;
    }
    if (!has_policy(p->request->current, one))
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE), "it lacks the policy %s, which it approves",
                              one->name);
    pl_display_line(
        p->w,
        "Let keys be created under the policy %s, of which the roster keeps only the digest %s.",
        one->name, pl_hex32(one->sha256).text);
    return PL_OK;
}

bool pl_is_unapproved_in(const struct pl_roster *r, const struct pl_api_team_policy *one)
{
    return strcmp(one->name, PL_ANNEX_POLICY) != 0 && !has_policy(r, one);
}

/* A name can have several policies, one for each step of an application's upgrade. */
static void tell_withdrawal(const struct page *p, const struct pl_api_team_policy *one)
{
    if (count_kept(p->was, p->was, one->name) == 1)
        pl_display_line(p->w, "Withdraw the approval of the policy %s.", one->name);
    else
        pl_display_line(p->w, "Withdraw the approval of version %.8s of the policy %s%s.",
                        pl_hex32(one->sha256).text, one->name,
                        count_kept(p->is, p->was, one->name) ? "; another version stays approved"
                                                             : "");
}

/* Appends a document with one string for each approved policy. */
static void list_policies(struct pl_wr *out, const struct pl_roster *r)
{
    char text[PL_POLICY_NAME + sizeof(struct pl_hex32) + 1];
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "policies", '[');
    for (size_t i = 0; i < r->approved.n; i++) {
        const struct pl_api_team_policy *one = &r->approved.v[i];
        (void)snprintf(text, sizeof(text), "%s %s", one->name, pl_hex32(one->sha256).text);
        if (strcmp(one->name, PL_ANNEX_POLICY) != 0)
            pl_jw_text(&j, text);
    }
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
}

/* Compares the documents that `write` makes of the two rosters, except at the paths in `told`. */
static void tell_paths(const struct page *p,
                       void (*write)(struct pl_wr *out, const struct pl_roster *r),
                       const char *const *told)
{
    struct pl_wr was PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENTED_BYTES);
    struct pl_wr is PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENTED_BYTES);
    write(&was, p->was);
    write(&is, p->is);
    p->w->bad |= was.bad || is.bad;
    pl_display_paths(p->w, pl_wr_span(&was), pl_wr_span(&is), told);
}

static bool has_further_policies(const struct page *p)
{
    return p->was->approved.n > PL_ROSTER_LIST || p->is->approved.n > PL_ROSTER_LIST;
}

/* A comparison of the rosters themselves would miss a new order in their supplements. */
static void tell_order_of_policies(const struct page *p)
{
    static const char *const told[] = {"/policies[]", NULL};
    tell_paths(p, list_policies, told);
}

static pl_err tell_policies(const struct page *p)
{
    struct pl_wr digests PL_CLEANUP(pl_wr_free) =
        pl_wr_heap(p->request->m.policies.n * PL_SHA256_BYTES);
    for (size_t i = 0; i < p->was->approved.n; i++)
        if (pl_is_unapproved_in(p->is, &p->was->approved.v[i]))
            tell_withdrawal(p, &p->was->approved.v[i]);
    for (size_t i = 0; i < p->is->approved.n; i++) {
        const struct pl_api_team_policy *one = &p->is->approved.v[i];
        if (!pl_is_unapproved_in(p->was, one))
            continue;
        if (count_kept(p->is, p->was, one->name))
            pl_display_line(p->w, "Add a version of the policy %s. The present one stays approved.",
                            one->name);
        PL_TRY(tell_policy(p, one, &digests));
    }
    return PL_OK;
}

/* Appends an annex that has only the roster's logins, wherever those are. */
static void put_logins(struct pl_wr *out, const struct pl_roster *r)
{
    const struct pl_span logins = pl_roster_logins(r);
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    if (logins.n)
        pl_jw_put_raw(&j, PL_ANNEX_LOGINS, logins);
    pl_jw_close(&j, '}');
}

static void tell_annex(const struct page *p)
{
    /* pl_display_holds(), pl_display_rules(), pl_display_customers(), pl_display_applications(),
     * tell_paths() and tell_policies() show these. A first manifest should be empty, so anything in
     * it is shown as it is. */
    static const char *const told[] = {"/holds",
                                       "/strict",
                                       "/applications",
                                       "/logins",
                                       "/logins_bytes",
                                       "/logins_sha256",
                                       "/policies_sha256",
                                       ("/" PL_ANNEX_P256),
                                       ("/" PL_ANNEX_NUMBERED),
                                       ("/" PL_ANNEX_CUSTOMERS),
                                       NULL};
    const bool tells_holds =
        pl_roster_takes_holds(p->was) || pl_span_is(pl_json_member(p->is->annex, "holds"), "{}");
    const size_t before = p->w->n;
    pl_display_line(
        p->w,
        pl_roster_has_annex(p->was) || p->overseers
            ? "Change the roster's annex:"
            : "Have the vaults renew their secrets whenever the administrators change, keep each "
              "name with its key, and refuse old parcels. This cannot be undone. It adds the "
              "annex:");
    const size_t headed = p->w->n;
    tell_paths(p, put_logins, NULL);
    pl_display_paths(p->w, p->overseers ? PL_LIT(PL_ANNEX_EMPTY) : p->was->annex, p->is->annex,
                     told + !tells_holds);
    if (p->w->n == headed)
        p->w->n = before;
    if (!p->overseers)
        pl_display_rules(p->w, p->was, p->is);
    pl_display_customers(p->w, p->was, p->is);
    pl_display_applications(p->w, p->was, p->is);
    pl_display_logins(p->w, p->was, p->is);
}

/* ---- The page -------------------------------------------------------------------------------- */

static void tell_p256(const struct page *p)
{
    const bool shares = p->is->threshold_p256 && p->is->m.has_threshold;
    if (shares != (p->was->threshold_p256 && p->was->m.has_threshold))
        pl_display_line(p->w, shares ? "Make new p256 keys threshold keys, which is EXPERIMENTAL."
                                     : "Keep new p256 keys WHOLE in each of their vaults.");
}

static void tell_settings(const struct page *p)
{
    const struct pl_api_roster *was = &p->was->m, *is = &p->is->m;
    if (strcmp(p->overseers ? p->request->current->m.name : was->name, is->name) != 0)
        pl_display_line(p->w, *was->name ? "Rename the team to %s." : "Name the team %s.",
                        is->name);
    if (!was->replicas)
        pl_display_line(p->w, "Give new keys %u replicas.", (unsigned)is->replicas);
    else if (was->replicas != is->replicas)
        pl_display_line(p->w, "Give new keys %u replicas instead of %u.", (unsigned)is->replicas,
                        (unsigned)was->replicas);
    if (is->has_threshold && was->threshold != is->threshold)
        pl_display_line(
            p->w, "Make new ed25519 and aes256_gcm keys threshold keys that %u vaults can use.",
            (unsigned)is->threshold);
    if (was->has_threshold && !is->has_threshold)
        pl_display_line(p->w,
                        "Keep new ed25519 and aes256_gcm keys WHOLE in each of their vaults.");
    tell_p256(p);
    if (was->has_adopted && !pl_span_eq(was->adopted, is->adopted))
        pl_display_line(p->w, "Stop accepting the descriptors of the owner %s.",
                        digest_of(p, was->adopted).text);
    if (is->has_adopted && !pl_span_eq(was->adopted, is->adopted))
        pl_display_line(p->w, "Accept the descriptors of the owner %s.",
                        digest_of(p, is->adopted).text);
}

static void tell_descent(const struct page *p)
{
    const struct pl_api_roster *is = &p->is->m;
    for (size_t i = 0; i < is->previous.n; i++)
        if (!pl_span_eq(is->previous.v[i], PL_ARR(p->was->sha256)))
            pl_display_line(p->w, "Discard the rival roster %s, and whatever it changed.",
                            pl_hex32(is->previous.v[i].p).text);
    if (is->new_basis && pl_roster_same_admins(p->was, p->is))
        pl_display_line(
            p->w, "Have the vaults renew their secrets now, as after a change of administrators.");
}

/* A path belongs here only if each change of it alters the sentences. */
static const char *const explained[] = {
    /* pl_roster_request_read() allows only one value of these, and the title has the date. */
    "/basis", "/serial", "/team", "/typ", "-/nonce", "/date",
    /* tell_descent() */
    "/new_basis", "/previous[]",
    /* tell_people() */
    "/members[]/key", "/members[]/name", "/members[]/role", "/groups[]/name", "/groups[]/members",
    "/passkeys[]", "/quorum",
    /* tell_custodians() */
    "/custodians[]", "/custodian_quorum",
    /* tell_vaults(), tell_lost(), tell_successors() and tell_restored() */
    "/vaults[]/endpoint", "/vaults[]/vault_id", "+/lost[]", "/successors[]/from",
    "/successors[]/to", "+/restored[]",
    /* These are compared path by path, or shown in full. */
    "/vault_profiles", "/config", "/policies[]/name", "/policies[]/sha256",
    /* tell_settings() */
    "/name", "/replicas", "/threshold", "/adopted", NULL};

static void tell_rest(const struct page *p)
{
    const size_t before = p->w->n;
    pl_display_line(p->w, "Also change the roster at these paths:");
    const size_t headed = p->w->n;
    const char *told[1 + sizeof(explained) / sizeof(*explained)] = {"/policies"};
    memcpy((void *)&told[has_further_policies(p)], (const void *)explained, sizeof(explained));
    pl_display_paths(p->w, p->was->statement, p->is->statement, told);
    if (has_further_policies(p))
        tell_order_of_policies(p);
    if (p->w->n == headed)
        p->w->n = before;
}

static pl_err tell_all(const struct page *p)
{
    tell_people(p);
    tell_custodians(p);
    tell_vaults(p);
    tell_lost(p);
    tell_successors(p, p->was, p->is, "No longer let");
    tell_successors(p, p->is, p->was, "Let");
    tell_restored(p);
    pl_display_builds(p->w, p->was->m.vault_profiles, p->is->m.vault_profiles);
    PL_TRY(tell_config(p));
    PL_TRY(tell_policies(p));
    tell_annex(p);
    pl_display_issuers(p->w, p->was, p->is);
    tell_settings(p);
    tell_rest(p);
    return PL_OK;
}

static void tell_whole_team(const struct page *p)
{
    const struct pl_api_roster *is = &p->is->m;
    for (size_t i = 0; i < is->members.n; i++)
        pl_display_member(p->w, p->c, p->is, i, role_text(p->is, is->members.v[i].name));
    tell_passkeys(p, p->is, p->was, "Accept");
    pl_display_line(p->w, "Require a QUORUM of %u of the administrators%s.", (unsigned)is->quorum,
                    pl_roster_takes_holds(p->is) ? "; any one can suspend members or all keys"
                                                 : "");
    if (pl_roster_awaits_restore(p->is))
        pl_display_line(p->w, "Have agents and creators WAIT until the quorum confirms a restore.");
    tell_custodians(p);
    pl_display_vaults(p->w, p->is);
    tell_lost(p);
    tell_successors(p, p->is, p->was, "Let");
    tell_restored(p);
}

/* The counterpart of tell_all() for a summary of the whole roster. It omits the protections that
 * every new team has, and groups without members. */
static pl_err tell_whole(struct page whole)
{
    const struct page *p = &whole;
    const struct pl_span config = pl_roster_request_config(p->request, p->c, p->is);
    const bool has_new_tpms = !p->request->current->m.vaults.n;
    struct pl_overseers overseers = {0};
    whole.overseers = &overseers;
    tell_whole_team(p);
    for (size_t i = 0; i < p->is->m.vault_profiles.n; i++)
        pl_display_build(p->w, p->is, p->is->m.vault_profiles.v[i],
                         has_new_tpms ? p->is->m.vaults.n : 0);
    if (config.n)
        pl_display_config(p->w, p->c, p->is, config);
    else
        PL_TRY(tell_config(p));
    PL_TRY(tell_policies(p));
    pl_summarise_overseers(p->w, &overseers);
    if (pl_roster_has_annex(p->is))
        tell_annex(p);
    pl_display_issuers(p->w, p->was, p->is);
    tell_settings(p);
    tell_rest(p);
    return PL_OK;
}

/* Nobody has signed the first roster, so its other administrators have not seen it yet. */
static bool is_founding(const struct pl_roster *now, const struct pl_roster *next)
{
    return now->m.quorum > 1 && now->m.vaults.n == 0 && next->m.vaults.n > 0;
}

bool pl_roster_is_shown_whole(const struct pl_roster *now, const struct pl_roster *next)
{
    for (size_t i = 0; i < next->m.members.n; i++) {
        const struct pl_api_team_member *is = &next->m.members.v[i],
                                        *was = pl_roster_entry(now, is->name);
        if (is->role == PL_API_ROLE_ADMIN &&
            (!was || was->role != is->role || !pl_span_eq(was->key, is->key)))
            return true;
    }
    return next->m.quorum > now->m.quorum || is_founding(now, next);
}

static pl_err tell_request(struct page change, bool with_whole)
{
    static const struct pl_roster nothing = {.m.name = ""};
    const struct pl_roster_request *r = change.request;
    struct pl_wr *out = change.w;
    struct page whole = change;
    whole.was = &nothing;
    const struct pl_date date = pl_date(r->next->m.date);
    const bool founds = change.brief && is_founding(r->current, r->next);
    if (founds)
        pl_display_line(out, "Found the team %s (%.16s) with this WHOLE roster, as proposed at %s:",
                        r->next->m.name, pl_hex32(r->current->team).text, date.text);
    else
        pl_display_line(out, "Replace roster %llu of the team %s (%.16s), as proposed at %s:",
                        (unsigned long long)r->current->m.serial, r->current->m.name,
                        pl_hex32(r->current->team).text, date.text);
    PL_TRY(is_founding(r->current, r->next) ? PL_OK : tell_all(&change));
    PL_TRY(pl_display_holds(out, change.c, r));
    pl_display_providers(out, r);
    if (!founds || r->next->m.previous.n > 1)
        tell_descent(&change);
    PL_TRY(tell_losses(&change));
    if (with_whole && !founds)
        pl_display_line(
            out, "Your signature also accepts all that was decided before. This is the WHOLE "
                 "new roster, as if the team were founded now:");
    if (with_whole)
        PL_TRY(change.brief ? tell_whole(whole) : tell_all(&whole));
    return pl_wr_end(out);
}

pl_err pl_roster_difference(struct pl_wr *out, struct pl_crypto *c,
                            const struct pl_roster_request *r)
{
    return tell_request((struct page){out, c, r, r->current, r->next, false, NULL},
                        pl_roster_is_shown_whole(r->current, r->next));
}

pl_err pl_roster_summary(struct pl_wr *out, struct pl_crypto *c, const struct pl_roster_request *r,
                         bool is_for_admin)
{
    const bool is_new_to_all =
        r->next->m.quorum > r->current->m.quorum || is_founding(r->current, r->next);
    return tell_request((struct page){out, c, r, r->current, r->next, true, NULL},
                        is_for_admin ? is_new_to_all
                                     : pl_roster_is_shown_whole(r->current, r->next));
}

pl_err pl_roster_compare(struct pl_wr *out, struct pl_crypto *c, const struct pl_roster *was,
                         const struct pl_roster *is)
{
    static const struct pl_roster_request none;
    const struct page p = {out, c, &none, was, is, true, NULL};
    tell_people(&p);
    tell_custodians(&p);
    tell_vaults(&p);
    tell_lost(&p);
    tell_restored(&p);
    pl_display_builds(out, was->m.vault_profiles, is->m.vault_profiles);
    if (!same_config(was, is))
        pl_display_line(out, "Change the vaults' configuration.");
    for (size_t i = 0; i < was->approved.n; i++)
        if (pl_is_unapproved_in(is, &was->approved.v[i]))
            tell_withdrawal(&p, &was->approved.v[i]);
    for (size_t i = 0; i < is->approved.n; i++)
        if (pl_is_unapproved_in(was, &is->approved.v[i]))
            pl_display_line(out, "Approve version %.8s of the policy %s.",
                            pl_hex32(is->approved.v[i].sha256).text, is->approved.v[i].name);
    if (pl_roster_lacks_policies(was) || pl_roster_lacks_policies(is))
        pl_display_line(out, "The lists of policies may differ otherwise than shown, because the "
                             "file with the rest of one is missing.");
    if (was->annex.n && is->annex.n && pl_annex_is_complete(was) && pl_annex_is_complete(is))
        tell_annex(&p);
    tell_settings(&p);
    return pl_wr_end(out);
}
