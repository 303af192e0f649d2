#include "client/approval.h"
#include "platform/input/input.h"
#include "policy/change.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the statement, from what the file says ---- */

/* Of these a statement covers no parameter but the key itself; of others a document. */
static bool asked_for(enum pl_op op)
{
    static const enum pl_op plain[] = {PL_OP_EXPORT,   PL_OP_DELETE,     PL_OP_FREEZE,
                                       PL_OP_UNFREEZE, PL_OP_RESTORE,    PL_OP_DESTROY,
                                       PL_OP_DESCRIBE, PL_OP_READ_POLICY};
    for (size_t i = 0; i < sizeof(plain) / sizeof(*plain); i++)
        if (op == plain[i])
            return true;
    return pl_change_has_document(op) || pl_use_document_allowed(op);
}

static pl_err fill_up(struct pl_crypto *c, uint8_t out[static PL_STATEMENT_FILL],
                      const uint8_t seed[static PL_APPROVAL_SEED])
{
    for (uint8_t i = 0; i < PL_STATEMENT_TARGETS; i++) {
        const struct pl_span parts[] = {PL_LIT("pleiad fill 1"), pl_span(seed, PL_APPROVAL_SEED),
                                        pl_span(&i, 1)};
        PL_TRY(pl_sha256(c, out + 32 * (size_t)i, parts, 3));
    }
    return PL_OK;
}

static pl_err build(struct pl_wr *out, struct pl_crypto *c, struct pl_statement_draft *d,
                    const uint8_t seed[static PL_APPROVAL_SEED], const struct pl_act *act,
                    size_t acts)
{
    uint8_t target[PL_STATEMENT_TARGETS][32], fill[PL_STATEMENT_FILL];
    PL_REQUIRE(acts >= 1 && acts <= PL_STATEMENT_TARGETS, APPROVAL_FILE);
    for (size_t i = 0; i < acts; i++)
        PL_TRY(pl_target(c, target[i], d->typ, d->nonce, &act[i]));
    PL_TRY(fill_up(c, fill, seed));
    d->target = (const uint8_t(*)[32])target;
    d->targets = acts;
    return pl_statement_build(out, c, d, fill);
}

static void set_words(struct pl_statement_draft *d, const struct pl_approval_seat *s)
{
    d->policy = s->policy;
    d->next = s->next;
    d->params = &s->act.params;
}

/* What the approver reads must be what every one of these vaults would show him. */
static pl_err same_labels(const struct pl_statement_draft *d, const struct pl_approval_seat *s)
{
    struct pl_statement_draft other = *d;
    struct pl_wr a PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    struct pl_wr b PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    set_words(&other, s);
    PL_TRY(pl_statement_display(&a, d));
    PL_TRY(pl_statement_display(&b, &other));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&a), pl_wr_span(&b)), APPROVAL_LABELS);
    return PL_OK;
}

/* What is done at this vault: the act, and the policies that the words are about. */
static pl_err set_seat(struct pl_approval_seat *s, struct pl_crypto *c, enum pl_op op,
                       const struct pl_approval_vault *v, struct pl_span document,
                       struct pl_refusal *why)
{
    s->act =
        (struct pl_act){.op = op, .policy_version = v->version, .restrictions = v->restrictions};
    memcpy(s->act.vault_id, v->vault_id, sizeof(s->act.vault_id));
    memcpy(s->act.handle, v->handle, sizeof(s->act.handle));
    PL_TRY(pl_policy_load(&s->policy, c, v->policy, NULL));
    memcpy(s->act.policy_sha256, pl_policy_sha256(s->policy), 32);
    if (document.n && pl_use_document_allowed(op))
        return pl_use_document_read(&s->act.params, s->note, c, document);
    PL_REQUIRE(!pl_op_is_use(op), APPROVAL_OP); /* it would approve any data */
    if (!pl_change_has_document(op))
        return PL_OK;
    return pl_change_next(&s->next, c, &s->act, document, s->policy, why);
}

/* The vault has this policy already. */
static bool is_done(const struct pl_approval_seat *s)
{
    return s->next && memcmp(pl_policy_sha256(s->next), s->act.policy_sha256, 32) == 0;
}

/* A rotation with parameters sets the minimum version. */
bool pl_seat_undoes_restriction(const struct pl_approval_seat *s)
{
    const enum pl_op op = s->act.op;
    if (op == PL_OP_UPDATE_POLICY || op == PL_OP_PROMOTE)
        return !s->next || !pl_policy_change(s->policy, s->next, NULL, NULL).narrows;
    return op == PL_OP_UNFREEZE || op == PL_OP_RESTORE ||
           (op == PL_OP_ROTATE && *s->act.params.summary);
}

static void free_seats(struct pl_approval_seat *s, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        pl_policy_free(s[i].policy);
        pl_policy_free(s[i].next);
    }
}

/* ---- making ---- */

static pl_err write_file(struct pl_wr *out, const struct pl_approval_spec *spec,
                         struct pl_span statement, struct pl_spans approvals)
{
    struct pl_api_approval_vault v[PL_STATEMENT_TARGETS];
    struct pl_api_approval_file m = {.approvals = approvals,
                                     .has_document =
                                         pl_change_has_document(spec->op) ||
                                         (spec->document.n && pl_use_document_allowed(spec->op)),
                                     .document = spec->document,
                                     .name = spec->name,
                                     .statement = statement,
                                     .vaults = {v, spec->vaults}};
    memcpy(m.fill, spec->seed, sizeof(m.fill));
    for (size_t i = 0; i < spec->vaults; i++) {
        v[i] = (struct pl_api_approval_vault){.policy = spec->vault[i].policy,
                                              .policy_version = spec->vault[i].version,
                                              .has_restrictions = spec->vault[i].restrictions != 0,
                                              .restrictions = spec->vault[i].restrictions};
        memcpy(v[i].handle, spec->vault[i].handle, sizeof(v[i].handle));
        memcpy(v[i].vault_id, spec->vault[i].vault_id, sizeof(v[i].vault_id));
    }
    return pl_api_write_approval_file(out, &m);
}

struct making {
    size_t n;
    struct pl_approval_vault vault[PL_STATEMENT_TARGETS];
    struct pl_approval_seat all[PL_STATEMENT_TARGETS]; /* as the order has them */
    struct pl_act act[PL_STATEMENT_TARGETS];
};

static void making_end(struct making *m) { free_seats(m->all, PL_STATEMENT_TARGETS); }

static bool are_alike(const struct pl_statement_draft *d, const struct pl_approval_seat *a,
                      const struct pl_approval_seat *b)
{
    return a->policy && b->policy && same_labels(d, b) == PL_OK;
}

/* Keeps the vaults in whose words most agree, of those where there is anything to do; `why` when
 * there are none. */
static pl_err keep_alike(struct making *m, struct pl_statement_draft *d,
                         const struct pl_approval_spec *spec, pl_err why)
{
    const struct pl_approval_seat *best = NULL;
    size_t most = 0;
    for (size_t i = 0; i < spec->vaults; i++) {
        size_t alike = 0;
        set_words(d, &m->all[i]);
        for (size_t j = 0; j < spec->vaults && !is_done(&m->all[i]); j++)
            alike += are_alike(d, &m->all[i], &m->all[j]);
        best = alike > most ? &m->all[i] : best;
        most = alike > most ? alike : most;
    }
    if (!best)
        return why == PL_OK ? PL_FAIL(POLICY_SAME) : why;
    set_words(d, best);
    for (size_t i = 0; i < spec->vaults; i++) {
        if (!are_alike(d, best, &m->all[i]))
            continue;
        m->vault[m->n] = spec->vault[i];
        m->act[m->n] = m->all[i].act;
        /* A thief must not be able to block their removal by freezing. */
        if (!spec->is_part_of_widening && !pl_seat_undoes_restriction(&m->all[i]))
            m->vault[m->n].restrictions = m->act[m->n].restrictions = 0;
        m->n++;
    }
    return PL_OK;
}

/* Each replica would accept it once, so an approved use could be made several times. */
static bool is_for_one_vault(enum pl_op op, struct pl_span document)
{
    return pl_op_is_use(op) && !pl_use_document_is_joint(document);
}

pl_err pl_approval_make(struct pl_wr *out, struct pl_crypto *c, const struct pl_approval_spec *spec)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct making m PL_CLEANUP(making_end) = {.n = 0};
    struct pl_approval_spec kept = *spec;
    struct pl_statement_draft d = {.typ = PL_TYP_APPROVAL,
                                   .op = spec->op,
                                   .iat_s = spec->iat_s,
                                   .exp_s = spec->exp_s,
                                   .requester = spec->requester};
    PL_REQUIRE(asked_for(spec->op), APPROVAL_OP);
    PL_REQUIRE(spec->vaults >= 1 && spec->vaults <= PL_STATEMENT_TARGETS, APPROVAL_FILE);
    memcpy(d.nonce, spec->nonce, sizeof(d.nonce));
    pl_err e = PL_OK;
    for (size_t i = 0; i < spec->vaults; i++) {
        pl_err one = set_seat(&m.all[i], c, spec->op, &spec->vault[i], spec->document, spec->why);
        set_words(&d, &m.all[i]);
        if (one == PL_OK) /* a change that cannot be put into words must not pass for none */
            one = same_labels(&d, &m.all[i]);
        if (one == PL_OK)
            continue;
        free_seats(&m.all[i], 1); /* one vault that shows what cannot be holds nobody up */
        m.all[i] = (struct pl_approval_seat){.policy = NULL};
        e = one;
    }
    PL_TRY(keep_alike(&m, &d, spec, e));
    m.n = is_for_one_vault(spec->op, spec->document) ? 1 : m.n;
    PL_TRY(build(&text, c, &d, spec->seed, m.act, m.n));
    kept.vault = m.vault;
    kept.vaults = m.n;
    return write_file(out, &kept, pl_wr_span(&text), (struct pl_spans){NULL, 0});
}

/* ---- reading ---- */

void pl_approval_free(struct pl_approval_file *f)
{
    free_seats(f->at, f->vaults);
    free(f->scratch);
    pl_wr_free(&f->copy);
    pl_wr_free(&f->display);
    *f = (struct pl_approval_file){0};
}

/* Whoever sent the file chose the name, and it will stand beside what the approver must read: it
 * may hold nothing that moves text about. */
static pl_err check_name(const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(8 * PL_APPROVAL_NAME);
    struct pl_wr scratch PL_CLEANUP(pl_wr_free) = pl_wr_heap(8 * PL_APPROVAL_NAME);
    struct pl_jw j = pl_jw(&text);
    pl_jw_text(&j, name);
    PL_REQUIRE(pl_jcs_check(&scratch, pl_wr_span(&text)) == PL_OK, APPROVAL_FILE);
    return PL_OK;
}

static pl_err read_form(struct pl_approval_file *f, struct pl_crypto *c)
{
    size_t room = pl_api_scratch(PL_API_approval_file) + 64;
    f->scratch = malloc(room);
    PL_REQUIRE(f->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(f->scratch, room);
    struct pl_api_in in = {.body = pl_wr_span(&f->copy), .scratch = &scratch};
    PL_TRY(pl_api_read_approval_file(&f->m, &in));
    PL_TRY(check_name(f->m.name));
    snprintf(f->name, sizeof(f->name), "%s", f->m.name);
    f->text = f->m.statement;
    PL_TRY(pl_statement_read(c, &f->statement, f->text));
    PL_REQUIRE(f->statement.typ == PL_TYP_APPROVAL, APPROVAL_FILE);
    return PL_OK;
}

/* One key has one place at a vault: a second one there would be another key. */
static pl_err check_places(const struct pl_api_approval_file *m)
{
    PL_REQUIRE(m->vaults.n <= PL_STATEMENT_TARGETS, APPROVAL_FILE);
    for (size_t i = 0; i < m->vaults.n; i++)
        for (size_t k = 0; k < i; k++)
            PL_REQUIRE(memcmp(m->vaults.v[i].vault_id, m->vaults.v[k].vault_id, 32) != 0,
                       APPROVAL_FILE);
    return PL_OK;
}

static pl_err digest_change(uint8_t out[static 32], struct pl_crypto *c,
                            struct pl_statement_draft d)
{
    struct pl_wr display PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    d.exp_s = 0;
    PL_TRY(pl_statement_display(&display, &d));
    return pl_sha256_one(c, out, pl_wr_span(&display));
}

static struct pl_statement_draft draft_like(const struct pl_statement *s, enum pl_typ typ)
{
    struct pl_statement_draft d = {
        .typ = typ, .op = s->op, .iat_s = s->iat_s, .exp_s = s->exp_s, .requester = s->requester};
    memcpy(d.nonce, s->nonce, sizeof(d.nonce));
    return d;
}

/* The statement says what the file says, and nothing else. */
static pl_err read_content(struct pl_approval_file *f, struct pl_crypto *c)
{
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    const struct pl_statement *s = &f->statement;
    struct pl_statement_draft d = draft_like(s, PL_TYP_APPROVAL);
    struct pl_act act[PL_STATEMENT_TARGETS];
    PL_REQUIRE(asked_for(s->op), APPROVAL_OP);
    PL_REQUIRE(f->m.has_document == pl_change_has_document(s->op) || pl_use_document_allowed(s->op),
               APPROVAL_FILE);
    PL_REQUIRE(!is_for_one_vault(s->op, f->m.document) || f->m.vaults.n == 1, APPROVAL_FILE);
    PL_TRY(check_places(&f->m));
    for (size_t i = 0; i < f->m.vaults.n; i++) {
        const struct pl_api_approval_vault *v = &f->m.vaults.v[i];
        struct pl_approval_vault at = {
            .version = v->policy_version, .policy = v->policy, .restrictions = v->restrictions};
        memcpy(at.vault_id, v->vault_id, sizeof(at.vault_id));
        memcpy(at.handle, v->handle, sizeof(at.handle));
        f->vaults = i + 1;
        PL_TRY(set_seat(&f->at[i], c, s->op, &at, f->m.document, NULL));
        act[i] = f->at[i].act;
        set_words(&d, &f->at[0]);
        PL_TRY(same_labels(&d, &f->at[i]));
    }
    PL_TRY(build(&again, c, &d, f->m.fill, act, f->vaults));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&again), f->text), APPROVAL_FILE);
    PL_TRY(digest_change(f->change_sha256, c, d));
    f->display = pl_wr_heap(PL_STATEMENT_WORDS);
    PL_TRY(pl_statement_display(&f->display, &d));
    pl_wr_u8(&f->display, 0);
    return pl_wr_end(&f->display);
}

/* ---- tokens of OpenID Connect ---- */

void pl_approval_nonce(const struct pl_approval_file *f, char out[static PL_B64U_LEN(32) + 1])
{
    pl_b64u(out, PL_ARR(f->statement.sha256));
}

/* It will be shown on terminals. */
static bool is_plain(const char *s)
{
    bool good = *s != 0;
    for (; good && *s; s++)
        good = *s >= ' ' && *s < 0x7f;
    return good;
}

/* The claims, unverified. Any may hold the nonce: which one is the vaults' configuration. */
static pl_err read_claims(const struct pl_approval_file *f, struct pl_approval_by *by,
                          struct pl_span claims)
{
    char nonce[PL_B64U_LEN(32) + 1];
    struct pl_json j;
    struct pl_span key, value = {0};
    bool bound = false;
    pl_approval_nonce(f, nonce);
    pl_json_init(&j, claims);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "iss"))
            pl_json_str(&j, by->iss, sizeof(by->iss), 1, NULL);
        else if (pl_span_is(key, "sub"))
            pl_json_str(&j, by->sub, sizeof(by->sub), 1, NULL);
        else if (pl_json_raw(&j, &value) && value.n > 2)
            bound |= pl_span_is(pl_span_sub(value, 1, value.n - 2), nonce);
    }
    PL_TRY(pl_json_end(&j));
    PL_REQUIRE(is_plain(by->iss) && is_plain(by->sub), JWT_CLAIM);
    PL_REQUIRE(bound, JWT_NONCE);
    return PL_OK;
}

static pl_err judge_token(struct pl_crypto *c, const struct pl_approval_file *f,
                          struct pl_approval_by *by, struct pl_span token)
{
    uint8_t claims[PL_TOKEN_TEXT];
    size_t n = 0;
    struct pl_signer s = {.form = PL_PROOF_NONE};
    const uint8_t *end = token.p + token.n, *a = memchr(token.p, '.', token.n);
    const uint8_t *b = a ? memchr(a + 1, '.', (size_t)(end - a - 1)) : NULL;
    PL_REQUIRE(b, JWT_FORM);
    struct pl_span part = pl_span(a + 1, (size_t)(b - a - 1));
    PL_REQUIRE(pl_unb64u(claims, sizeof(claims), &n, part) == PL_OK, JWT_FORM);
    PL_TRY(read_claims(f, by, pl_span(claims, n)));
    s.iss = pl_span_str(by->iss);
    s.sub = pl_span_str(by->sub);
    PL_TRY(pl_jwt_name(c, &s));
    by->form = s.form;
    memcpy(by->authenticator, s.authenticator, 32);
    return PL_OK;
}

/* ---- the requester's own statement ---- */

pl_err pl_approval_request_text(struct pl_wr *out, struct pl_crypto *c,
                                const struct pl_approval_file *f)
{
    struct pl_statement_draft d = draft_like(&f->statement, PL_TYP_REQUEST);
    struct pl_act act[PL_STATEMENT_TARGETS];
    for (size_t i = 0; i < f->vaults; i++)
        act[i] = f->at[i].act;
    set_words(&d, &f->at[0]);
    return build(out, c, &d, f->m.fill, act, f->vaults);
}

static bool is_requesters(struct pl_crypto *c, const struct pl_approval_file *f,
                          struct pl_span carrier)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct pl_statement s;
    return pl_statement_verify(c, &s, carrier, NULL) == PL_OK &&
           memcmp(s.signer.authenticator, f->statement.requester, 32) == 0 &&
           pl_approval_request_text(&text, c, f) == PL_OK && pl_span_eq(pl_wr_span(&text), s.text);
}

pl_err pl_approval_attach_request(struct pl_wr *out, const struct pl_approval_file *f,
                                  struct pl_span carrier)
{
    struct pl_api_approval_file m = f->m;
    PL_REQUIRE(!m.approvals.n, APPROVAL_TWICE);
    m.approvals = (struct pl_spans){&carrier, 1};
    return pl_api_write_approval_file(out, &m);
}

/* ---- who approved ---- */

static pl_err judge(struct pl_crypto *c, const struct pl_approval_file *f,
                    struct pl_approval_by *by)
{
    struct pl_statement s;
    struct pl_carrier k;
    PL_TRY(pl_statement_unpack(c, &k, by->carrier));
    if (k.form == PL_CARRIER_OIDC) {
        PL_REQUIRE(pl_span_eq(k.statement, f->text), APPROVAL_FILE);
        return judge_token(c, f, by, k.part[PL_PART_TOKEN]);
    }
    PL_TRY(pl_statement_verify(c, &s, by->carrier, NULL));
    PL_REQUIRE(memcmp(s.sha256, f->statement.sha256, 32) == 0, APPROVAL_FILE);
    by->form = s.signer.form;
    memcpy(by->authenticator, s.signer.authenticator, 32);
    return PL_OK;
}

pl_err pl_approval_read(struct pl_approval_file *out, struct pl_crypto *c, struct pl_span text)
{
    *out = (struct pl_approval_file){0};
    PL_REQUIRE(text.n <= PL_APPROVAL_FILE, APPROVAL_FILE);
    out->copy = pl_wr_heap(PL_APPROVAL_FILE);
    pl_wr_bytes(&out->copy, text);
    pl_input_canonical(&out->copy);
    PL_TRY(pl_wr_end(&out->copy));
    PL_TRY(read_form(out, c));
    PL_TRY(read_content(out, c));
    for (size_t i = 0; i < out->m.approvals.n; i++) {
        struct pl_approval_by *by = &out->by[out->approvals++];
        by->carrier = out->m.approvals.v[i];
        by->proof = judge(c, out, by);
        if (by->proof != PL_OK && !out->request.n && is_requesters(c, out, by->carrier)) {
            out->request = by->carrier;
            out->by[--out->approvals] = (struct pl_approval_by){0};
        }
    }
    return PL_OK;
}

pl_err pl_approval_attach(struct pl_wr *out, struct pl_crypto *c, const struct pl_approval_file *f,
                          struct pl_span carrier)
{
    struct pl_span all[PL_STATEMENTS_MAX];
    struct pl_api_approval_file m = f->m;
    struct pl_approval_by mine = {.carrier = carrier};
    size_t n = 0;
    PL_TRY(judge(c, f, &mine));
    if (f->request.n)
        all[n++] = f->request;
    for (size_t i = 0; i < f->approvals; i++) {
        const struct pl_approval_by *by = &f->by[i];
        const bool same = memcmp(by->authenticator, mine.authenticator, 32) == 0;
        const bool proves = by->proof == PL_OK && by->form != PL_PROOF_OIDC;
        PL_REQUIRE(!same || !proves, APPROVAL_TWICE);
        if (!same && by->proof == PL_OK) /* what proves nothing, or is another's claim, gives way */
            all[n++] = by->carrier;
    }
    PL_REQUIRE(n < PL_STATEMENTS_MAX, STATEMENT_COUNT);
    all[n++] = carrier;
    m.approvals = (struct pl_spans){all, n};
    return pl_api_write_approval_file(out, &m);
}

pl_err pl_approval_add(struct pl_wr *out, struct pl_crypto *c, const struct pl_approval_file *f,
                       const struct pl_priv *key)
{
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    PL_TRY(pl_statement_sign(&carrier, c, f->text, key));
    return pl_approval_attach(out, c, f, pl_wr_span(&carrier));
}

pl_err pl_approval_token(struct pl_wr *out, struct pl_crypto *c, const struct pl_approval_file *f,
                         struct pl_span token)
{
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct pl_jw j = pl_jw(&carrier);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "proof");
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "oidc");
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "token");
    pl_jw_str(&j, token);
    pl_jw_close(&j, '}');
    pl_jw_close(&j, '}');
    pl_jw_key(&j, "statement");
    pl_jw_raw(&j, f->text);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&carrier));
    return pl_approval_attach(out, c, f, pl_wr_span(&carrier));
}
