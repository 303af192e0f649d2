/* A member's part of a signature, of a shared secret, and of wrapping or unwrapping a data key. */
#include "threshold/agree.h"
#include "threshold/frost.h"
#include "vault/member/ceremony.h"
#include "vault/records/kv_key.h"

#include <string.h>

enum { BINDING_BYTES = 2 * PL_SHA256_BYTES }; /* at the start of `parts` */
enum { PREPARED_ITEMS_MIN = 4 }; /* a smaller batch gains nothing from pl_subkeys_prepare() */

/* What the items of one request share. */
struct use_member_state {
    struct member member;
    struct pl_subkey_layout layout;
    struct pl_subkeys *subkeys; /* of the version that is open; NULL unless the key encrypts */
};

/* A nonce serves one caller, message and version of one sharing. */
static pl_err prepare_round(struct use_state *s, const struct pl_turn *t, const struct pl_env *env,
                            size_t i)
{
    uint8_t version[4];
    struct pl_wr w = pl_wr_fixed(version, sizeof(version));
    struct round *round = s->round = (void *)pl_arena_take(env->secrets, sizeof(*round));
    PL_REQUIRE(round, NO_MEMORY);
    pl_wr_be32(&w, s->logged.version);
    const struct pl_span parts[] = {PL_ARR(t->use.member->member.digest),
                                    PL_ARR(t->peer.spki_sha256), PL_ARR(version),
                                    PL_ARR(s->logged.input), PL_ARR(s->logged.operation)};
    PL_TRY(pl_sha256(env->crypto, round->binding, parts, 5));
    /* Only round one waits for the log, so nobody may guess a ticket before it is answered. */
    PL_TRY(pl_random_public(round->ticket, sizeof(round->ticket), env, 2 * i));
    return pl_random_public(round->random, sizeof(round->random), env, 2 * i + 1);
}

/* The request chose its kind before the key was known. A signature costs a member of an RSA key one
 * full exponentiation for each of its parts, so a batch would hold up a worker. */
static pl_err check_kind(const struct pl_turn *t)
{
    const bool asks_powers = t->use.kind == &pl_use_sign_parts;
    if (!pl_type_is_rsa(t->record->birth.type))
        return asks_powers ? PL_FAIL(JSON_MISSING) : PL_OK;
    PL_REQUIRE(t->call.op == PL_OP_SIGN, KEY_THRESHOLD);
    PL_REQUIRE(asks_powers, USE_MEMBER);
    PL_REQUIRE(t->use.items == 1, BATCH_SLOW);
    return PL_OK;
}

/* FROST and ECDSA share their first round, and each refuses the other's later ones. */
static pl_err prepare_signature(struct pl_turn *t, const struct pl_env *env, size_t i)
{
    const struct pl_api_use *item = &t->use.item[i];
    PL_TRY(prepare_round(&t->use.state[i], t, env, i));
    if (t->record->birth.type == PL_KEY_P256) {
        PL_REQUIRE(!item->has_commitments, USE_MEMBER);
        return pl_ecdsa_prepare_round(t, &t->use.member->member, i);
    }
    PL_REQUIRE(!item->has_salts && item->round <= 2 && !item->has_digest && !item->has_scheme,
               USE_MEMBER);
    return PL_OK;
}

pl_err pl_prepare_threshold_uses(struct pl_turn *t, const struct pl_env *env)
{
    struct use_member_state *m = (void *)pl_arena_take(env->secrets, sizeof(*m));
    PL_REQUIRE(m, NO_MEMORY);
    t->use.member = m;
    PL_TRY(pl_member_read(&m->member, t->record));
    PL_REQUIRE(m->member.number, NOT_A_MEMBER);
    if (t->call.op == PL_OP_VERIFY)
        return PL_OK;
    PL_TRY(check_kind(t));
    PL_REQUIRE(!m->member.retired, RESHARE_UNFINISHED);
    if (m->member.of.encrypts) {
        m->subkeys = (void *)pl_arena_take(env->secrets, sizeof(*m->subkeys));
        PL_REQUIRE(m->subkeys, NO_MEMORY);
        return pl_subkey_layout(&m->layout, m->member.of.k, m->member.of.n);
    }
    for (size_t i = 0; t->call.op == PL_OP_SIGN && i < t->use.items; i++)
        PL_TRY(prepare_signature(t, env, i));
    return PL_OK;
}

void pl_member_close_version(const struct use_run *u)
{
    const struct use_member_state *m = u->turn->use.member;
    if (m && m->subkeys)
        pl_subkeys_release(m->subkeys);
}

static pl_err open_in_epoch(struct use_run *u, uint32_t epoch, uint32_t version)
{
    const struct use_member_state *m = u->turn->use.member;
    pl_member_close_version(u);
    PL_TRY(pl_member_load(u, &m->member, epoch, version));
    return m->subkeys ? pl_subkeys_load(m->subkeys, &m->layout, m->member.number, u->held) : PL_OK;
}

pl_err pl_member_open_version(struct use_run *u, uint32_t version)
{
    const struct use_member_state *m = u->turn->use.member;
    PL_TRY(open_in_epoch(u, pl_membership_epoch_of(&m->member.of, version), version));
    if (m->subkeys && u->turn->use.items - u->item >= PREPARED_ITEMS_MIN)
        pl_subkeys_prepare(u->env->crypto, m->subkeys);
    return PL_OK;
}

/* A rotation reaches the members one after another, and may be interrupted. */
static pl_err agreed_version(uint32_t *out, const struct record *r, const struct pl_api_use *item)
{
    if (!item->has_agreed_version)
        return PL_OK;
    PL_REQUIRE(item->agreed_version + 1 >= r->birth.typed.versions, KEY_VERSION_RETIRED);
    *out = (uint32_t)item->agreed_version;
    return PL_OK;
}

void pl_member_mark_counted(struct pl_api_used *out, const struct use_run *u)
{
    out->has_counted = out->counted = u->turn->counted > 0;
}

static pl_err state_sharing(struct use_run *u, const struct pl_threshold_key *key,
                            struct pl_api_used *out)
{
    struct pl_span room;
    uint8_t *p = pl_use_output(u, &room, PL_THRESHOLD_KEY_MAX);
    PL_REQUIRE(p, NO_MEMORY);
    struct pl_wr w = pl_wr_fixed(p, room.n);
    pl_threshold_key_write(&w, key);
    out->has_member = out->has_sharing = true;
    out->member = u->turn->use.member->member.number;
    out->sharing = pl_wr_span(&w);
    return PL_OK;
}

/* ---- sign ----------------------------------------------------------------------------------- */

static pl_err check_sign(const struct pl_api_use *item)
{
    PL_REQUIRE(!item->has_version || !item->has_agreed_version, USE_MEMBER);
    PL_REQUIRE(item->round >= 2 || !(item->has_ticket || item->has_commitments || item->has_salts),
               USE_MEMBER);
    PL_REQUIRE(item->round == 3 || !item->has_relayed, USE_MEMBER);
    PL_REQUIRE(item->has_signers == (item->has_commitments || item->has_salts), JSON_MISSING);
    if (item->round == 3) /* it renews no ticket, but a batch may skip an item */
        PL_REQUIRE(item->has_salts == item->has_ticket && item->has_relayed == item->has_ticket,
                   JSON_MISSING);
    return pl_use_sign.check(item);
}

/* Secret. */
struct signer {
    struct pl_threshold_key key;
    struct pl_threshold_share share;
    struct pl_frost_nonce nonce;
    struct pl_frost_answer answer;
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
};

static pl_err commit(struct use_run *u, const struct signer *s, struct pl_api_used *out)
{
    PL_TRY(state_sharing(u, &s->key, out));
    out->has_ticket = true;
    out->ticket = PL_ARR(u->turn->use.state[u->item].round->ticket);
    out->data = PL_ARR(s->nonce.commitment);
    pl_member_mark_counted(out, u);
    return PL_OK;
}

static pl_err sign_with_frost(struct use_run *u, const struct pl_api_use *item,
                              struct pl_api_used *out)
{
    const struct member *member = &u->turn->use.member->member;
    const struct pl_frost_request request = {(pl_member_set)item->signers, item->commitments,
                                             item->data};
    struct signer *s = (void *)pl_arena_take(u->env->secrets, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    pl_threshold_key_load(&s->key, member->of.n, u->pub);
    PL_TRY(pl_share_load(&s->share, member, u->held));
    PL_TRY(pl_round_secret(s->entropy, sizeof(s->entropy), u->env,
                           u->turn->use.state[u->item].round, PL_LIT("nonce")));
    pl_frost_commit_kept(u->env->crypto, &s->nonce, &s->share, s->entropy);
    out->has_data = true;
    if (!item->has_commitments)
        return commit(u, s, out);
    out->has_ticket = true; /* clients of earlier releases would refuse a new member */
    out->ticket = PL_ARR(s->answer.group_commitment);
    out->data = PL_ARR(s->answer.share);
    return pl_frost_sign(&s->answer, &s->nonce, &s->key, &s->share, &request, u->env->point_check);
}

static pl_err sign(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    if (u->record->birth.type == PL_KEY_P256)
        return pl_ecdsa_answer_round(u, &u->turn->use.member->member, item, out);
    return sign_with_frost(u, item, out);
}

const struct use_kind pl_use_sign_share = {
    .takes = USE_AGREED_VERSION | USE_COMMITMENTS | USE_DATA | USE_DIGEST | USE_OPERATION |
             USE_RELAYED | USE_ROUND | USE_SALTS | USE_SCHEME | USE_SIGNERS | USE_TICKET |
             USE_VERSION,
    .needs = USE_OPERATION | USE_ROUND,
    .logs_input = true,
    .check = check_sign,
    .version = agreed_version,
    .run = sign,
};

/* ---- sign with RSA -------------------------------------------------------------------------- */

static pl_err sign_parts(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    const struct pl_type_row *row = u->key->row;
    const struct pl_sign_input in = {.data = item->has_digest ? item->digest : item->data,
                                     .is_digest = item->has_digest,
                                     .scheme = pl_use_scheme(item),
                                     .has_salt_length = item->has_salt_length,
                                     .salt_length = item->salt_length};
    uint8_t encoded[PL_RSA_BYTES_MAX];
    uint8_t *p = pl_use_output(u, &out->data, u->held.n / SUBKEY_SEED_BYTES * row->signature_n);
    PL_REQUIRE(p, NO_MEMORY);
    struct pl_wr w = pl_wr_fixed(p, out->data.n);
    PL_TRY(pl_rsa_encode_input(u->env->crypto, encoded, row, &in, item->operation));
    out->has_data = out->has_member = out->has_sharing = true;
    out->member = u->turn->use.member->member.number;
    out->sharing = pl_span_sub(u->pub, 0, pl_rsa_sharing_bytes(row));
    pl_member_mark_counted(out, u);
    return pl_rsa_powers(u->env->crypto, &w, pl_span_sub(u->pub, 0, row->signature_n), encoded,
                         u->held);
}

const struct use_kind pl_use_sign_parts = {
    .takes = USE_AGREED_VERSION | USE_DATA | USE_DIGEST | USE_OPERATION | USE_SALT_LENGTH |
             USE_SCHEME | USE_VERSION,
    .needs = USE_OPERATION,
    .logs_input = true,
    .check = check_sign,
    .version = agreed_version,
    .run = sign_parts,
};

/* ---- agree ---------------------------------------------------------------------------------- */

/* Secret. */
struct agreement {
    struct pl_threshold_share share;
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES], part[PL_AGREE_PART_BYTES];
};

static pl_err agree(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    const struct member *member = &u->turn->use.member->member;
    struct pl_threshold_key key;
    struct pl_point peer;
    struct agreement *a = (void *)pl_arena_take(u->env->secrets, sizeof(*a));
    PL_REQUIRE(a, NO_MEMORY);
    PL_TRY(pl_point_of_peer(&peer, item->data));
    pl_threshold_key_load(&key, member->of.n, u->pub);
    PL_TRY(pl_share_load(&a->share, member, u->held));
    /* The items of a batch get the same entropy, but the nonce also depends on the peer. */
    PL_TRY(pl_random_secret(a->entropy, sizeof(a->entropy), u->env, "agree"));
    pl_agree_part(a->part, &key, &a->share, &peer, a->entropy);
    out->has_data = true;
    out->data = PL_ARR(a->part);
    pl_member_mark_counted(out, u);
    return state_sharing(u, &key, out);
}

const struct use_kind pl_use_agree_part = {
    .takes = USE_DATA | USE_OPERATION | USE_VERSION,
    .needs = USE_DATA | USE_OPERATION,
    .logs_input = true,
    .run = agree,
};

/* ---- wrap and unwrap ------------------------------------------------------------------------ */

static pl_err process_parts(struct use_run *u, const struct pl_api_use *item,
                            struct pl_api_used *out)
{
    const struct use_member_state *m = u->turn->use.member;
    struct pl_subkey_binding binding = {.version = u->version,
                                        .context = pl_use_associated_data(u->record, item)};
    struct pl_rd in = pl_rd(item->parts);
    struct pl_span room;
    PL_REQUIRE(m->subkeys, KEY_TYPE_OP);
    uint8_t *p = pl_use_output(u, &room, (size_t)PL_SUBKEYS_MAX * PL_WRAPPED_PART_BYTES);
    PL_REQUIRE(p, NO_MEMORY);
    struct pl_wr w = pl_wr_fixed(p, room.n);
    memcpy(binding.key_id, m->member.of.origin, sizeof(binding.key_id));
    pl_rd_copy(&in, binding.commitment, sizeof(binding.commitment));
    pl_rd_copy(&in, binding.digest, sizeof(binding.digest));
    PL_TRY((u->turn->call.op == PL_OP_WRAP ? pl_subkeys_wrap : pl_subkeys_unwrap)(
        u->env->crypto, &w, m->subkeys, &binding, pl_rd_bytes(&in, pl_rd_left(&in))));
    out->has_data = true;
    out->data = pl_wr_span(&w);
    pl_member_mark_counted(out, u);
    return PL_OK;
}

/* A restore can lower the newest version, so that a later epoch takes numbers which an earlier one
 * has used. Each earlier epoch is therefore tried, unless all of its own versions are retired. */
static pl_err unwrap_earlier(struct use_run *u, const struct pl_api_use *item,
                             struct pl_api_used *out)
{
    const struct member *m = &u->turn->use.member->member;
    const uint32_t oldest = pl_membership_epoch_of(&m->of, u->record->birth.typed.min_version);
    const size_t mark = pl_arena_mark(u->env->secrets);
    for (uint32_t epoch = pl_membership_epoch_of(&m->of, u->version); epoch-- > oldest;) {
        PL_REQUIRE(++u->tries <= VERIFY_TRIES, USE_TRIES);
        PL_TRY(open_in_epoch(u, epoch, u->version));
        const pl_err e = process_parts(u, item, out);
        if (pl_err_code(e) != PL_E_BLOB_CONTEXT)
            return e;
        pl_arena_release(u->env->secrets, mark);
    }
    PL_TRY(pl_check_key_version(u->record, u->version));
    return PL_FAIL(BLOB_CONTEXT);
}

/* An approval covers `digest`, which stands for the blob. */
static pl_err unwrap(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(u->env->crypto, digest, pl_span_sub(item->parts, 0, BINDING_BYTES)));
    PL_REQUIRE(pl_span_eq(PL_ARR(digest), item->digest), BLOB_CONTEXT);
    pl_err e = process_parts(u, item, out);
    if (pl_err_code(e) != PL_E_BLOB_CONTEXT)
        return e;
    e = unwrap_earlier(u, item, out);
    PL_TRY(pl_member_open_version(u, u->version)); /* for the next item */
    return e;
}

const struct use_kind pl_use_wrap_parts = {
    .takes = USE_AGREED_VERSION | USE_CONTEXT | USE_OPERATION | USE_PARTS,
    .needs = USE_OPERATION | USE_PARTS,
    .version = agreed_version,
    .run = process_parts,
};

const struct use_kind pl_use_unwrap_parts = {
    .takes = USE_CONTEXT | USE_DIGEST | USE_OPERATION | USE_PARTS | USE_VERSION,
    .needs = USE_DIGEST | USE_OPERATION | USE_PARTS | USE_VERSION,
    .logs_input = true,
    .run = unwrap,
};
