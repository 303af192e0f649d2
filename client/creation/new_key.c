#include "client/creation/new_key.h"
#include "client/custody/custody.h"
#include "client/vault_list/team.h"
#include "policy/change.h"

#include <string.h>

static thread_local struct pl_new_key *current;

static uint64_t serial_of(const struct pl_hsm *hsm)
{
    const struct pl_anchor *anchor = hsm->anchor;
    const struct pl_roster *roster = anchor ? pl_anchor_roster(anchor) : NULL;
    return roster ? roster->m.serial : 0;
}

void pl_hsm_begin_new_key(struct pl_new_key *note, const struct pl_hsm *hsm)
{
    current = note;
    note->serial = serial_of(hsm);
}

void pl_hsm_end_new_key(struct pl_new_key *note)
{
    if (current == note)
        current = NULL;
}

static pl_err note_terms(const struct pl_hsm_key *key, struct pl_span policy)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const uint64_t numbers[] = {current->serial, key->exportable};
    const struct pl_span parts[] = {PL_ARR(numbers), PL_ARR(current->policy)};
    uint8_t digest[32];
    PL_TRY(pl_crypto_new(&crypto));
    PL_TRY(pl_policy_common(crypto, current->policy, policy));
    PL_TRY(pl_sha256(crypto, digest, parts, 2));
    memcpy(&current->terms, digest, sizeof(current->terms));
    return PL_OK;
}

/* The versions of a threshold key have the date of their ceremony, which no statement shows. */
void pl_new_key_prepared(const struct pl_hsm_key *key, struct pl_span policy,
                         struct pl_span statement)
{
    if (!current)
        return;
    const struct pl_span time =
        pl_json_member(pl_json_member(statement, "statement"), "created_earliest");
    *current = (struct pl_new_key){.accepted = current->accepted, .serial = current->serial};
    if (!key->threshold && time.n == PL_TIME_LEN + 2 &&
        pl_time_parse(&current->created_s, pl_span_sub(time, 1, PL_TIME_LEN)) == PL_OK)
        (void)!note_terms(key, policy);
}

static pl_err digest_of(uint8_t out[static 32], const struct pl_hsm_key *key)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    PL_TRY(pl_crypto_new(&crypto));
    return pl_sha256_one(crypto, out, pl_wr_span(&key->descriptor));
}

void pl_new_key_recorded(const struct pl_hsm_key *key)
{
    if (current && digest_of(current->descriptor, key) != PL_OK)
        current->terms = 0;
}

/* The vaults take a record only under their own roster, so an unchanged serial is theirs too. */
static bool is_new_key(const struct pl_hsm_key *key)
{
    uint8_t digest[32];
    return current && current->terms && current->serial == serial_of(key->hsm) &&
           digest_of(digest, key) == PL_OK &&
           memcmp(digest, current->descriptor, sizeof(digest)) == 0;
}

static bool has_policy(const struct pl_hsm_key *key, const uint8_t policy[static 32])
{
    return is_new_key(key) && memcmp(policy, current->policy, sizeof(current->policy)) == 0;
}

int64_t pl_hsm_new_key_time(const struct pl_hsm_key *key)
{
    return is_new_key(key) ? current->created_s : 0;
}

static bool has_accepted_terms(void)
{
    return current && current->terms && current->terms == current->accepted;
}

void pl_new_key_describe(void *arg)
{
    struct pl_hsm_key *key = arg;
    if (!has_accepted_terms())
        pl_change_report_describe(key, key->replica);
}

bool pl_new_key_is_accepted(const struct pl_hsm_key *key, const uint8_t policy[static 32])
{
    return has_accepted_terms() && has_policy(key, policy);
}

void pl_new_key_accept(const struct pl_hsm_key *key, const uint8_t policy[static 32])
{
    if (has_policy(key, policy))
        current->accepted = current->terms;
}
