/* The part of a request that needs no lock: its body, its statements, new key material. */
#include "policy/change.h"
#include "policy/params.h"
#include "vault/customer.h"
#include "vault/team/application.h"
#include "vault/team/auditable.h"
#include "vault/data_owner.h"
#include "vault/holds/numbered.h"
#include "vault/records/kv_key.h"
#include "vault/member/member.h"
#include "vault/rebuild/rebuild.h"
#include "vault/team/superseded.h"

#include <string.h>

/* Statements are verified against the key each carries, before any key of the vault is looked at;
 * without a client certificate nobody makes the vault verify anything. */
static pl_err read_statements(struct pl_turn *t, struct pl_crypto *c, const struct pl_spans *in)
{
    PL_REQUIRE(in->n == 0 || t->peer.has_key, STATEMENT_STRANGER);
    PL_REQUIRE(in->n <= PL_STATEMENTS_MAX, STATEMENT_COUNT);
    const struct pl_proof_facts facts = {.issuers = t->config ? &t->config->issuers : NULL,
                                         .now = t->change.now};
    for (; t->statements < in->n; t->statements++)
        PL_TRY(pl_statement_verify(c, &t->proofs->statement[t->statements], in->v[t->statements],
                                   &facts));
    return PL_OK;
}

static pl_err read_create(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    (void)t;
    PL_TRY(pl_api_read_create(m, in));
    const bool is_share = pl_key_type_of(pl_span_str(m->type)) == PL_KEY_RAW_SHARE;
    PL_REQUIRE(!m->has_parcel || !m->has_ceremony || is_share, USE_MEMBER);
    if (!is_share || m->has_parcel)
        return PL_OK;
    PL_REQUIRE(m->has_commitment && m->has_generation && m->has_share && m->has_tag, JSON_MISSING);
    const uint64_t of_share = PL_API_BIT(create, commitment) | PL_API_BIT(create, generation) |
                              PL_API_BIT(create, policy) | PL_API_BIT(create, share) |
                              PL_API_BIT(create, statements) | PL_API_BIT(create, tag) |
                              PL_API_BIT(create, type) | PL_API_BIT(create, voucher) |
                              PL_API_BIT(create, vouchers);
    PL_REQUIRE(!(pl_api_members(PL_API_create, m) & ~of_share), USE_MEMBER);
    return PL_OK;
}

static pl_err read_update(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    (void)t;
    struct pl_api_update u;
    PL_TRY(pl_api_read_update(&u, in));
    m->policy = u.policy;
    m->statements = u.statements;
    return PL_OK;
}

static pl_err read_stage(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    (void)t;
    struct pl_api_stage s;
    PL_TRY(pl_api_read_stage(&s, in));
    m->policy = s.document;
    m->statements = s.statements;
    return PL_OK;
}

static pl_err read_retire(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    (void)t;
    struct pl_api_retire r;
    PL_TRY(pl_api_read_retire(&r, in));
    m->type = r.profile;
    m->statements = r.statements;
    return PL_OK;
}

static pl_err read_plain(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    struct pl_api_operation o;
    if (in->body.n == 0) /* as good as an empty object */
        return PL_OK;
    PL_TRY(pl_api_read_operation(&o, in));
    t->only_prepared = o.prepared;
    t->shown = o.shown;
    t->shown_by = o.shown_by;
    t->missed_min_version = (uint32_t)o.missed_min_version;
    memcpy(t->missed_policy, o.missed_policy, sizeof(t->missed_policy));
    m->statements = o.statements;
    return PL_OK;
}

static pl_err read_export(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    struct pl_api_export x;
    if (in->body.n == 0)
        return PL_OK;
    PL_TRY(pl_api_read_export(&x, in));
    t->only_prepared = x.prepared;
    t->version = (uint32_t)x.version;
    m->statements = x.statements;
    return PL_OK;
}

static pl_err read_rotate(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    struct pl_api_rotate r;
    if (in->body.n == 0)
        return PL_OK;
    PL_TRY(pl_api_read_rotate(&r, in));
    PL_REQUIRE(!r.has_min_version || !(r.has_seed || r.has_version), USE_MEMBER);
    PL_REQUIRE(!r.has_seed || r.has_version, JSON_MISSING);
    PL_REQUIRE(r.has_parcel == r.has_offer && r.has_parcel == r.has_vault_id, JSON_MISSING);
    PL_REQUIRE(!(r.fresh || r.has_parcel) || r.has_version, JSON_MISSING);
    PL_REQUIRE(r.fresh + r.has_parcel + r.has_seed <= 1 && !(r.fresh && r.has_shown), USE_MEMBER);
    t->fresh = (struct fresh_request){.generates = r.fresh, .parcel = r.parcel, .offer = r.offer};
    memcpy(t->fresh.source, r.vault_id, sizeof(t->fresh.source));
    t->version = (uint32_t)r.min_version;
    t->next_version = (uint32_t)r.version;
    t->has_seed = r.has_seed;
    t->shown = r.shown;
    t->shown_by = r.shown_by;
    memcpy(t->seed, r.seed, sizeof(t->seed));
    m->statements = r.statements;
    return PL_OK;
}

static pl_err read_transfer(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    struct pl_api_transfer x;
    PL_TRY(pl_api_read_transfer(&x, in));
    PL_REQUIRE(x.has_owner == x.has_owner_name, JSON_MISSING);
    t->version = (uint32_t)x.version;
    t->transfer.offer = x.offer;
    t->transfer.replaces = x.replaces;
    t->transfer.holders = x.holders;
    t->shown = x.shown;
    t->shown_by = x.shown_by;
    if (x.has_owner_name)
        memcpy(t->transfer.owner_name, x.owner_name, strlen(x.owner_name) + 1);
    memcpy(t->act.params.to_vault, x.vault_id, sizeof(x.vault_id));
    memcpy(t->act.params.to_owner, x.owner, sizeof(x.owner));
    m->statements = x.statements;
    return PL_OK;
}

static pl_err read_use(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    return pl_read_uses(t, &m->statements, in);
}

typedef pl_err read_fn(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in);

/* All uses have one reader; their column names a struct use_kind instead. */
#define read_ceremony           NULL /* it needs more than a reader gets */
#define READER_USE(reader)      read_use
#define READER_NOTHING(reader)  read_##reader
#define READER_CREATION(reader) read_##reader
#define READER_DOCUMENT(reader) read_##reader
#define READER_VERSION(reader)  read_##reader
#define READER_TARGET(reader)   read_##reader
static read_fn *const readers[PL_OP_COUNT] = {
    [PL_OP_NONE] = read_plain,
#define PL_OP(name, word, scope, usage, gives, changes, narrows, event, audit, ruled, binds,       \
              method, path, entry, reader, finisher)                                               \
    [PL_OP_##name] = READER_##binds(reader),
#include "key/op.def"
#undef PL_OP
};

static pl_err read_number(struct pl_turn *t, const struct pl_api_explain *x)
{
    PL_REQUIRE(!x->has_op && !x->has_policy && !x->has_id && !x->has_profile, JSON_VALUE);
    t->call.explain = false;
    t->numbered = true;
    memcpy(t->refused, x->refused, sizeof(t->refused));
    return PL_OK;
}

/* An operation on a key that is there, with what it needs. */
static pl_err read_explain(struct pl_turn *t, struct pl_api_create *m, struct pl_api_in *in)
{
    struct pl_api_explain x;
    static const char op[] = "/op";
    PL_TRY(pl_api_read_explain(&x, in));
    if (x.has_refused) /* a look at the policy, like any other */
        return read_number(t, &x);
    PL_REQUIRE(x.has_op, JSON_MISSING);
    t->asked = pl_op_of(pl_span_str(x.op));
    memcpy(in->pointer, op, sizeof(op));
    bool staged = t->asked == PL_OP_PROMOTE || t->asked == PL_OP_REVOKE;
    PL_REQUIRE(t->asked && pl_op_row(t->asked)->event != PL_EVENT_CREATE &&
                   x.has_policy == (t->asked == PL_OP_UPDATE_POLICY) && (!x.has_id || staged) &&
                   (!x.has_profile || t->asked == PL_OP_RETIRE),
               JSON_VALUE);
    t->witnessed = x.has_witnessed && x.witnessed;
    t->unnamed = !x.has_id && !x.has_profile;
    memcpy(t->call.staged, x.id, sizeof(t->call.staged));
    m->type = x.profile;
    m->policy = x.policy;
    m->statements = x.statements;
    return PL_OK;
}

/* Reads the body into `m`, as far as this operation has such members, and the statements. A staged
 * document stands for the policy there, the name of a retired profile for the type. */
static pl_err read_body(struct pl_turn *t, const struct pl_env *env, struct pl_api_create *m)
{
    struct pl_api_in in = {.body = t->call.body, .scratch = env->secrets};
    pl_err e = t->call.rebuild ? pl_read_rebuild(t, env, &in)
               : t->call.op == PL_OP_CEREMONY
                   ? pl_read_ceremony(t, &m->statements, env, &in)
                   : (t->call.explain ? read_explain : readers[t->call.op])(t, m, &in);
    if (e != PL_OK) {
        memcpy(t->why.pointer, in.pointer, sizeof(t->why.pointer));
        return e;
    }
    return read_statements(t, env->crypto, &m->statements);
}

/* The caller sent a request that holds the policy: its refusal points into it. */
void pl_point_into_policy(struct pl_refusal *why)
{
    char inner[sizeof(why->pointer)];
    const char prefix[] = "/policy";
    memcpy(inner, why->pointer, sizeof(inner));
    struct pl_wr w = pl_wr_fixed(why->pointer, sizeof(why->pointer) - 1);
    pl_wr_str(&w, prefix);
    size_t room = w.cap - w.n, n = strnlen(inner, sizeof(inner));
    pl_wr_bytes(&w, pl_span(inner, n < room ? n : room));
    why->pointer[w.n] = 0;
}

static pl_err seal_share(struct pl_turn *t, const struct pl_env *env, struct pl_span share)
{
    const size_t n = pl_record_sealed_bytes(share.n);
    t->sealed = pl_wr_heap(n);
    uint8_t *sealed = pl_wr_take(&t->sealed, n);
    PL_REQUIRE(sealed, NO_MEMORY);
    PL_TRY(pl_record_seal(env->crypto, sealed, env->keys, t->handle, share));
    t->change.sealed = pl_wr_span(&t->sealed);
    return pl_sha256_one(env->crypto, t->change.sealed_sha256, t->change.sealed);
}

/* What can be said of a request or grant without the policy, in the words of the full check. */
static pl_err could_cover(const struct pl_turn *t, const struct pl_statement *s)
{
    const bool his = s->has_profile ? t->peer.claims != NULL
                                    : memcmp(s->requester, t->peer.spki_sha256, 32) == 0;
    PL_REQUIRE(s->op == PL_OP_CREATE, STATEMENT_OP);
    PL_REQUIRE(his || s->typ != PL_TYP_GRANT, GRANT_PROFILE);
    PL_REQUIRE(his, STATEMENT_REQUESTER);
    return pl_statement_current(s, t->change.now);
}

/* A first look, so that nobody from outside makes the vault compile policies: commit decides. */
static pl_err could_create(struct pl_turn *t, struct pl_span policy)
{
    if (t->config->anyone || pl_config_lists(t->config, t->peer.spki_sha256) ||
        pl_team_could_create(t) || pl_customer_asks(t))
        return PL_OK;
    for (unsigned i = 0; i < t->statements; i++) {
        const struct pl_statement *s = &t->proofs->statement[i];
        if (s->typ != PL_TYP_APPROVAL && pl_config_lists(t->config, s->signer.authenticator))
            return could_cover(t, s);
    }
    PL_REQUIRE(t->roster, CREATE_DENIED);
    if (pl_json_member(policy, "customer").n)
        return pl_customer_refuse_unlisted(t);
    return pl_turn_refuse(t, PL_FAIL(CREATE_DENIED),
                          t->peer.claims ? PL_UNAPPROVED
                                         : "the caller is no creator of the team, and presents no "
                                           "evidence; run the application in its TEE, or ask an "
                                           "administrator for `pleiad team add --role creator`");
}

/* Keys are often created in series, with one policy. */
static pl_err load_new_policy(struct pl_turn *t, struct pl_crypto *c, struct pl_span text)
{
    const struct pl_span recent = t->recent ? pl_policy_text(t->recent->policy) : PL_LIT("");
    if (!t->recent || recent.n != text.n || !pl_ct_eq(recent.p, text.p, text.n))
        return pl_policy_ref_load(&t->policy, c, text, &t->why);
    t->policy = t->recent;
    t->recent = NULL;
    return PL_OK;
}

static pl_err check_references(struct pl_turn *t, const struct policy_ref *ref)
{
    const pl_err e = pl_policy_check_references(ref->policy, &t->why);
    if (e != PL_OK)
        pl_point_into_policy(&t->why);
    return e;
}

static pl_err prepare_birth(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_api_create *m)
{
    struct change *ch = &t->change;
    PL_REQUIRE(t->peer.has_key, CREATE_STRANGER);
    PL_REQUIRE(t->config, UNBORN);
    PL_TRY(could_create(t, m->policy));
    PL_TRY(pl_key_type_parse(&ch->birth.type, pl_span_str(m->type)));
    pl_err e = load_new_policy(t, env->crypto, m->policy);
    if (e != PL_OK) {
        pl_point_into_policy(&t->why);
        return e;
    }
    PL_TRY(m->has_parcel ? PL_OK : check_references(t, t->policy));
    memcpy(t->handle, env->entropy, sizeof(t->handle));
    ch->birth.generation = m->generation;
    memcpy(ch->birth.commitment, m->commitment, 32);
    memcpy(ch->birth.tag, m->tag, 32);
    ch->policy = pl_policy_text(t->policy->policy);
    t->act.params = (struct pl_params){.type = ch->birth.type, .generation = m->generation};
    memcpy(t->act.params.policy_sha256, pl_policy_sha256(t->policy->policy), 32);
    memcpy(t->act.params.commitment, m->commitment, 32);
    memcpy(t->act.params.tag, m->tag, 32);
    if (m->has_parcel)
        return pl_prepare_received_key(t, env, m);
    if (m->has_ceremony)
        return pl_prepare_member(t, env, m);
    return ch->birth.type == PL_KEY_RAW_SHARE ? seal_share(t, env, m->share)
                                              : pl_prepare_typed_key(t, env, m);
}

static void describe_act(struct pl_turn *t, const struct pl_env *env)
{
    t->act.op = t->asked;
    memcpy(t->act.vault_id, env->self->vault_id, sizeof(t->act.vault_id));
    if (!t->call.has_handle)
        return;
    memcpy(t->act.handle, t->call.handle, sizeof(t->act.handle));
    t->act.policy_version = t->record ? t->record->policy_version : 1;
    t->act.restrictions = t->record ? pl_record_restrictions(t->record) : 1;
    memcpy(t->act.policy_sha256, pl_policy_sha256(t->policy->policy), 32);
}

/* A new key is about to get the name of its template. */
static struct pl_span born_under(const struct pl_turn *t)
{
    if (t->call.op != PL_OP_CREATE)
        return t->record ? pl_copy_born_under(t->record) : (struct pl_span){0};
    const char *name =
        t->roster && t->policy ? pl_roster_template(t->roster, t->policy->common) : NULL;
    return name ? pl_span_str(name) : (struct pl_span){0};
}

struct pl_caller pl_turn_caller(const struct pl_turn *t, const struct pl_env *env)
{
    return (struct pl_caller){
        .client_spki_sha256 = t->peer.has_key ? t->peer.spki_sha256 : NULL,
        .certified = t->peer.certified,
        .claims = t->peer.claims,
        .token = t->token.form ? &t->token : NULL,
        .vault = &t->vault,
        .roster = t->roster,
        .retired = t->retired,
        .born_under = born_under(t),
        .now = env->now,
    };
}

struct pl_caller pl_turn_signers(const struct pl_turn *t, const struct pl_env *env)
{
    struct pl_caller who = pl_turn_caller(t, env);
    who.request = t->proofs->request;
    who.requests = t->requests;
    who.approval = t->proofs->approval;
    who.approvals = t->approvals;
    who.consent_sha256 = t->consent;
    who.consents = t->consents;
    return who;
}

static struct pl_vault_facts vault_facts(const struct pl_turn *t, const struct pl_env *env)
{
    const struct pl_config *c = t->config;
    return (struct pl_vault_facts){env->vendor, c ? c->label : NULL, c ? c->labels : 0, c != NULL};
}

/* Once, however many signed it. */
static void spend(struct change *ch, const struct pl_statement *s)
{
    unsigned i = 0;
    while (i < ch->spends && memcmp(ch->spent[i].sha256, s->sha256, 32) != 0)
        i++;
    memcpy(ch->spent[i].sha256, s->sha256, 32);
    ch->spent[i].exp_s = s->exp_s;
    ch->spends = i < ch->spends ? ch->spends : i + 1;
}

/* What an owner may read of a policy is not explained to whoever brings his statement. */
static pl_err check_reader(struct pl_turn *t, const struct pl_statement *s)
{
    t->courier |= memcmp(s->requester, t->peer.spki_sha256, 32) != 0;
    PL_REQUIRE(!t->call.explain || !t->courier, STATEMENT_REQUESTER);
    return PL_OK;
}

static pl_err apply_request(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_statement *s, const struct pl_caller *who)
{
    PL_TRY(pl_request_covers(env->crypto, s, &t->act, who->client_spki_sha256, env->now));
    PL_TRY(check_reader(t, s));
    t->proofs->request[t->requests++] = s->signer;
    pl_numbered_count_statement(t, env->crypto, s);
    spend(&t->change, s);
    return PL_OK;
}

static pl_err apply_approval(struct pl_turn *t, const struct pl_env *env,
                             const struct pl_statement *s, const struct pl_caller *who)
{
    PL_TRY(pl_approval_covers(env->crypto, s, &t->act, who));
    PL_TRY(check_reader(t, s));
    t->proofs->approval[t->approvals++] = s->signer;
    pl_numbered_count_statement(t, env->crypto, s);
    spend(&t->change, s);
    return PL_OK;
}

/* The counter of a grant hangs on SHA-256(signer || id). */
static pl_err apply_grant(struct pl_turn *t, const struct pl_env *env, const struct pl_statement *s,
                          const struct pl_caller *who)
{
    const struct pl_span parts[] = {PL_ARR(s->signer.authenticator), PL_ARR(s->id)};
    PL_TRY(pl_grant_covers(env->crypto, s, &t->act, t->policy->policy, who));
    PL_REQUIRE(!t->grant, GRANT_TWO);
    t->grant = s;
    t->change.has_grant = true;
    t->change.grant_exp_s = s->exp_s;
    t->change.birth.has_subject = true;
    t->change.birth.subject_is_profile = s->has_profile;
    memcpy(t->change.birth.subject, s->has_profile ? s->profile_sha256 : s->requester, 32);
    memcpy(t->consent[t->consents++], s->signer.authenticator, 32);
    return pl_sha256(env->crypto, t->change.grant, parts, 2);
}

static pl_err (*const apply[PL_TYP_COUNT])(struct pl_turn *t, const struct pl_env *env,
                                           const struct pl_statement *s,
                                           const struct pl_caller *who) = {
    [PL_TYP_REQUEST] = apply_request,
    [PL_TYP_GRANT] = apply_grant,
    [PL_TYP_APPROVAL] = apply_approval,
};

/* What every statement says must hold for exactly this; one that does not refuses the request. In
 * whatever order they came, requests first: approvals may be for whoever signed one. */
static pl_err apply_statements(struct pl_turn *t, const struct pl_env *env)
{
    for (unsigned typ = PL_TYP_REQUEST; typ < PL_TYP_COUNT; typ++) {
        struct pl_caller who = pl_turn_signers(t, env);
        for (unsigned i = 0; i < t->statements; i++)
            if (t->proofs->statement[i].typ == typ)
                PL_TRY(apply[typ](t, env, &t->proofs->statement[i], &who));
    }
    return PL_OK;
}

/* What their signers read was what this does here. Grants were asked already. */
static pl_err check_words(const struct pl_turn *t)
{
    const struct pl_policy *next = t->next ? t->next->policy : NULL;
    for (unsigned i = 0; i < t->statements; i++)
        if (t->proofs->statement[i].typ != PL_TYP_GRANT)
            PL_TRY(pl_statement_shows(&t->proofs->statement[i], &t->act, t->policy->policy, next));
    return PL_OK;
}

/* The members of a threshold key and the shares of a secret are activated one by one. Those who
 * repair a team's keys may finish that, because the creator may never return. They may also drop a
 * prepared member that has missed a change, which would otherwise lapse within the hour. */
static bool completes_creation(const struct pl_turn *t)
{
    const bool drops = t->asked == PL_OP_DELETE && t->only_prepared;
    if ((t->asked != PL_OP_ACTIVATE && !drops) || !t->roster || !t->peer.has_key)
        return false;
    const struct pl_roster_member *member = pl_roster_by_key(t->roster, t->peer.spki_sha256);
    const struct record *r = t->record;
    if (!member || !(member->admin_bit || member->maintains) || !r || r->state != PL_STATE_PREPARED)
        return false;
    const bool is_part = r->birth.typed.threshold || (!drops && pl_is_share_of_first_split(r));
    return is_part && pl_record_is_authoritys(r);
}

/* Whoever made a prepared key may finish or drop it: the same connection key, or the app or client
 * that its grant named. The owners' consent to the birth then still stands, and for an hour also
 * for the activation told once more. */
static void recognise_creator(struct pl_turn *t, const struct pl_caller *who)
{
    const struct record *r = t->record;
    static const uint8_t nobody[32];
    bool prepared = r && r->state == PL_STATE_PREPARED, subject = r && r->birth.has_subject;
    if (!prepared && t->asked != PL_OP_ACTIVATE)
        return;
    bool maker = r && t->peer.has_key && memcmp(t->peer.spki_sha256, r->creator, 32) == 0;
    if (!maker) /* asked of a missing key too: the answer costs the same */
        maker = pl_grant_names(t->policy->policy, who, !subject || r->birth.subject_is_profile,
                               subject ? r->birth.subject : nobody) &&
                subject;
    maker |= completes_creation(t);
    t->creator = prepared && maker;
    bool recent = r && t->change.now.earliest_s <= pl_ends_after(r->created, PL_PREPARED_S);
    t->consented = maker && recent ? r->birth.consents : 0;
}

struct pl_span pl_principal_names(char out[static PRINCIPALS_TEXT], const struct pl_policy *p,
                                  uint64_t set)
{
    struct pl_wr w = pl_wr_fixed(out, PRINCIPALS_TEXT);
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        const char *group = pl_group_word(who->group);
        size_t need = strlen(group) + strlen(who->name) + 2;
        if (!(set >> i & 1) || w.cap - w.n < need)
            continue;
        if (w.n)
            pl_wr_u8(&w, ',');
        pl_wr_str(&w, group);
        pl_wr_u8(&w, '/');
        pl_wr_str(&w, who->name);
    }
    return pl_wr_span(&w);
}

static void name_principals(struct pl_turn *t)
{
    uint64_t approvers = 0;
    for (unsigned i = 0; i < t->facts.approvals; i++)
        approvers |= t->facts.approval[i].who;
    t->change.principals =
        pl_principal_names(t->principals, t->policy->policy, pl_facts_is(&t->facts));
    t->change.approvers = pl_principal_names(t->approvers, t->policy->policy, approvers);
}

/* A name can be given again to another profile, so the start of the digest goes with it. */
static void name_build(struct pl_turn *t)
{
    const struct pl_facts *f = &t->facts;
    struct pl_logged_build *build = &t->change.build;
    if (!f->build && !f->retired)
        return;
    const char *name = f->build ? f->build : f->retired->name;
    memcpy(build->name, name, strlen(name));
    memcpy(build->digest, f->build ? f->build_sha256 : f->retired->sha256, sizeof(build->digest));
}

/* A principal's claim follows its names as "for/NAME". It has no comma, so it cannot add a name. */
static void name_beneficiary(struct pl_turn *t)
{
    const struct pl_span lead = PL_LIT(",for/"), name = t->call.on_behalf_of;
    struct pl_wr w = pl_wr_fixed(t->principals, PRINCIPALS_TEXT);
    w.n = t->change.principals.n;
    if (!name.n || !w.n || w.cap - w.n <= lead.n)
        return;
    pl_wr_bytes(&w, lead);
    for (size_t i = 0; i < name.n && i < PL_LIMIT_ON_BEHALF_BYTES && w.n < w.cap; i++)
        pl_wr_u8(&w, name.p[i] > ' ' && name.p[i] <= '~' && name.p[i] != ',' ? name.p[i] : '?');
    t->change.principals = pl_wr_span(&w);
}

static pl_err digest_request(struct pl_turn *t, const struct pl_env *env)
{
    const char *word = pl_op_row(t->call.op)->word;
    struct pl_span key = t->call.idempotency_key;
    const struct pl_span request[] = {PL_ARR(t->call.staged), t->call.body};
    PL_TRY(pl_hmac(env->crypto, t->change.request, PL_ARR(env->keys->request), request, 2));
    /* A transfer is simply done again: its parcel is not kept. */
    const struct pl_op_row *row = pl_op_row(t->call.op);
    if (key.n == 0 || !t->peer.has_key || !row->changes || row->gives == PL_GIVES_MATERIAL)
        return PL_OK;
    PL_REQUIRE(key.n <= PL_IDEMPOTENCY_KEY_MAX, IDEMPOTENCY_KEY);
    const struct pl_span parts[] = {
        PL_LIT("pleiad idempotency 1\0"),
        PL_ARR(t->peer.spki_sha256),
        pl_span(word, strlen(word) + 1),
        pl_span(t->call.handle, t->call.has_handle ? 16 : 0),
        key,
    };
    t->change.has_idem = true;
    return pl_sha256(env->crypto, t->change.idem, parts, 5);
}

/* What statements cover. Whoever asks, and whether there is such a key: it costs the same. */
static pl_err digest_policy(struct pl_turn *t, const struct pl_env *env, struct pl_span policy)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_POLICY_BYTES);
    PL_TRY(pl_jcs(&w, policy));
    PL_TRY(pl_policy_common(env->crypto, t->act.params.document_sha256, pl_wr_span(&w)));
    return pl_sha256_one(env->crypto, t->act.params.policy_sha256, pl_wr_span(&w));
}

/* Its digest is its name. */
static pl_err digest_staged(struct pl_turn *t, const struct pl_env *env, struct pl_span document)
{
    struct staged *s = &t->change.staged;
    t->document = pl_wr_heap(2 * PL_STAGED_BYTES);
    PL_TRY(pl_jcs(&t->document, document));
    s->document = pl_wr_span(&t->document);
    s->at = env->now;
    memcpy(s->caller, t->peer.spki_sha256, sizeof(s->caller));
    return pl_sha256_one(env->crypto, t->act.params.document_sha256, s->document);
}

static pl_err read_request(struct pl_turn *t, const struct pl_env *env, struct pl_api_create *m)
{
    PL_TRY(digest_request(t, env));
    PL_TRY(pl_turn_token(t, env));
    PL_TRY(read_body(t, env, m));
    if (t->call.op == PL_OP_LIST)
        return pl_prepare_list(t, env);
    if (pl_op_is_use(t->call.op))
        return pl_bind_uses(t, env);
    if (pl_op_row(t->call.op)->binds == PL_BINDS_VERSION)
        return pl_params_of_version(env->crypto, &t->act.params, t->call.op, t->version);
    if (t->asked == PL_OP_UPDATE_POLICY)
        return digest_policy(t, env, m->policy);
    if (t->call.op == PL_OP_STAGE)
        return digest_staged(t, env, m->policy);
    if (t->asked == PL_OP_RETIRE)
        return pl_sha256_one(env->crypto, t->act.params.document_sha256, pl_span_str(m->type));
    if (t->ceremony)
        return PL_OK;
    memcpy(t->act.params.document_sha256, t->call.staged, 32);
    memcpy(t->change.staged.id, t->call.staged, 32);
    return t->call.op == PL_OP_CREATE ? prepare_birth(t, env, m) : PL_OK;
}

/* Chooses the key version, makes one, or verifies a target. Whether the operation fits the key is
 * asked in commit. */
static pl_err prepare_version(struct pl_turn *t, const struct pl_env *env)
{
    const struct birth *b = &t->record->birth;
    if (t->rebuild)
        return pl_prepare_rebuild(t, env);
    if (t->ceremony)
        return pl_prepare_ceremony(t, env);
    if (pl_record_fits(t->record, t->call.op) != PL_OK)
        return PL_OK;
    if (b->typed.threshold && !pl_op_is_use(t->call.op))
        PL_TRY(pl_member_allows(t));
    if (pl_op_is_use(t->asked)) /* also when it is only explained, as in a drill */
        PL_TRY(pl_type_available(env->crypto, b->type));
    if (pl_op_is_use(t->call.op)) {
        PL_TRY(pl_prepare_uses(t, env));
        return t->use.member ? pl_member_check_approvals(t, env) : PL_OK;
    }
    if (pl_op_row(t->call.op)->binds == PL_BINDS_TARGET)
        return pl_prepare_transfer(t, env);
    if (t->call.op == PL_OP_ROTATE)
        return pl_prepare_rotate(t, env);
    if (t->call.op != PL_OP_EXPORT || (b->type == PL_KEY_RAW_SHARE && !t->version))
        return PL_OK;
    t->change.use.version = t->version ? t->version : b->typed.versions;
    return pl_check_key_version(t->record, t->change.use.version);
}

/* What a principal would make of the key. */
static pl_err read_change(struct pl_turn *t, const struct pl_env *env,
                          const struct pl_api_create *m)
{
    if (t->asked == PL_OP_UPDATE_POLICY)
        return pl_prepare_update(t, env, m->policy);
    pl_check_shown_active(t, env);
    t->unfit = prepare_version(t, env);
    if (pl_about_profile(t->asked) && !t->unnamed)
        t->unfit = pl_prepare_staged(t, env, m->type);
    if (t->numbered)
        t->unfit = pl_number_open(&t->number, env, t->refused, t->call.handle);
    return PL_OK;
}

static pl_err take_consent(struct pl_turn *t, const struct pl_env *env,
                           const struct pl_api_create *m)
{
    PL_REQUIRE(t->received || !t->facts.maintainer, TEAM_ROLE);
    if (pl_policy_customer(t->policy->policy))
        return pl_customer_consent(t, env, m);
    if (pl_policy_data_owner(t->policy->policy))
        return pl_owned_consent(t, env, m);
    return pl_team_consent(t, env, m);
}

static pl_err prepare_change(struct pl_turn *t, const struct pl_env *env,
                             const struct pl_api_create *m)
{
    if (pl_turn_relays_grant(t))
        return pl_prepare_relayed(t, env, m->policy);
    if (t->call.op == PL_OP_CREATE)
        PL_TRY(take_consent(t, env, m));
    if (t->principal)
        PL_TRY(read_change(t, env, m));
    if (t->next && t->unfit == PL_OK)
        t->unfit = check_references(t, t->next);
    if (t->next && t->unfit == PL_OK)
        t->unfit = pl_customer_check_next(t, env, t->next->policy);
    if (t->unfit == PL_OK || pl_err_code(t->unfit) == PL_E_TURN_AGAIN) /* see pl_turn_unseal() */
        PL_TRY(check_words(t));
    if (t->use.round >= 2) { /* round one has spent the statements and charged the quotas */
        t->change.spends = 0;
        memset(t->facts.room_is, 0xff, sizeof(t->facts.room_is));
        return PL_OK;
    }
    return t->principal ? pl_prepare_quotas(t, env->crypto) : PL_OK;
}

static pl_err prepare(struct pl_turn *t, const struct pl_env *env)
{
    struct pl_api_create m = {0};
    t->change.now = env->now;
    t->change.op = t->call.op;
    t->change.has_key = t->peer.has_key;
    memcpy(t->change.caller, t->peer.spki_sha256, 32);
    t->change.attested = t->peer.claims != NULL;
    memcpy(t->change.claims, t->peer.claims_sha256, 32);
    t->vault = vault_facts(t, env);
    PL_REQUIRE(!t->config || !t->config->post_quantum || t->peer.post_quantum, TLS_POST_QUANTUM);
    pl_err e = read_request(t, env, &m);
    /* A list is decided key by key; a refused birth or an empty vault has no policy to ask. */
    if (!t->policy || (e != PL_OK && t->call.op == PL_OP_CREATE))
        return e;
    describe_act(t, env);
    struct pl_caller who = pl_turn_signers(t, env);
    recognise_creator(t, &who);
    if (e == PL_OK)
        e = t->misfit = apply_statements(t, env);
    who = pl_turn_signers(t, env);
    pl_policy_facts(&t->facts, t->policy->policy, &who);
    t->facts.op = t->call.op; /* a bare token is good enough to be told */
    t->facts.consent |= t->consented;
    t->facts.received = t->received;
    name_principals(t);
    name_build(t);
    pl_turn_name_members(t, &who);
    bool hidden = !t->record || (t->record->state == PL_STATE_PREPARED && !t->creator);
    t->principal = !hidden && (pl_facts_is(&t->facts) || t->creator);
    name_beneficiary(t);
    t->facts.op = pl_turn_ruling_op(t, t->asked);
    if (e == PL_OK)
        return prepare_change(t, env, &m);
    /* commit knows whether it was answered before */
    return t->misfit != PL_OK && t->change.has_idem && t->call.has_handle ? PL_OK : e;
}

pl_err pl_turn_prepare(struct pl_turn *t, const struct pl_env *env)
{
    size_t mark = pl_arena_mark(env->secrets);
    pl_err e = prepare(t, env);
    if (e == PL_OK && (pl_op_is_use(t->call.op) || t->ceremony || t->rebuild)) {
        /* finish needs the request */
        t->use.arena = env->secrets;
        t->use.mark = mark;
        return PL_OK;
    }
    t->ceremony = NULL;
    t->rebuild = NULL;
    pl_arena_release(env->secrets, mark); /* the share is sealed now, or not wanted */
    return e;
}

bool pl_policy_by_time(const struct policy_ref *ref)
{
    const struct pl_policy *p = ref->policy;
    const struct pl_lifecycle *life = pl_policy_lifecycle(p);
    return life->timed || life->expires_s != INT64_MAX || pl_policy_quotas(p) > 0;
}

/* Statements, tokens, certificates and evidence end, and so do tombstones and proposals; a new
 * policy may count from now on. To a stranger nothing ends: no delay tells him what there is, and
 * nobody asks witnesses for him. */
bool pl_turn_timed(const struct pl_turn *t)
{
    bool timed = t->statements || t->token.form || t->peer.certified || t->peer.claims;
    timed |= t->call.op == PL_OP_RESTORE || t->call.op == PL_OP_PROMOTE;
    /* Another vault's evidence ends. */
    timed |= pl_op_row(t->call.op)->binds == PL_BINDS_TARGET || t->change.step == PL_API_STEP_OPEN;
    timed |= (t->record && pl_policy_by_time(t->record->policy)) ||
             (t->next && pl_policy_by_time(t->next));
    for (size_t i = 0; i < t->listed; i++)
        timed |= pl_policy_by_time(t->list[i]->policy);
    return timed &&
           (t->principal || t->listed || t->call.op == PL_OP_CREATE || pl_rebuild_tells_absence(t));
}
