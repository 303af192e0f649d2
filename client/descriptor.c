/* The descriptor file, and what a share is tied to. */
#include "client/split.h"
#include "platform/input/input.h"
#include "threshold/terms.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void pl_descriptor_free(struct pl_descriptor *d)
{
    free(d->scratch);
    pl_wr_free(&d->copy);
    *d = (struct pl_descriptor){0};
}

/* What the schema cannot say: counts that fit, no vault twice. */
static pl_err check_shape(const struct pl_api_descriptor *m, unsigned least_k)
{
    PL_REQUIRE(m->k >= least_k && m->k <= m->n && m->n == m->vaults.n, DESCRIPTOR_FORM);
    PL_REQUIRE(m->vaults.n <= PL_VAULTS_MAX, DESCRIPTOR_FORM);
    for (size_t i = 0; i < m->vaults.n; i++)
        for (size_t j = 0; j < i; j++)
            PL_REQUIRE(memcmp(m->vaults.v[i].vault_id, m->vaults.v[j].vault_id, 32) != 0,
                       DESCRIPTOR_FORM);
    return PL_OK;
}

/* An unlinkable secret has its own type, which earlier releases refuse, because they would tell the
 * vaults about each other's shares. Both types have the same fields, so one schema serves both. */
#define ORDINARY_TYP   "\"pleiad-descriptor-1\""
#define UNLINKABLE_TYP "\"pleiad-unlinkable-1\""
_Static_assert(sizeof(ORDINARY_TYP) == sizeof(UNLINKABLE_TYP), "set_typ() overwrites in place");

/* `text` lies in `buffer`, and has one of the two types. */
static void set_typ(struct pl_wr *buffer, struct pl_span text, const char *typ)
{
    const struct pl_span old = pl_json_member(text, "typ");
    PL_ASSERT(old.n == strlen(typ));
    memcpy(buffer->p + (old.p - buffer->p), typ, old.n);
}

bool pl_descriptor_is_unlinkable(const struct pl_descriptor *d)
{
    return d->text.n && pl_span_is(pl_json_member(d->text, "typ"), UNLINKABLE_TYP);
}

void pl_descriptor_make_unlinkable(struct pl_wr *text)
{
    set_typ(text, pl_wr_span(text), UNLINKABLE_TYP);
}

static pl_err read_either_typ(struct pl_descriptor *d, struct pl_api_in *in)
{
    if (!pl_descriptor_is_unlinkable(d))
        return pl_api_read_descriptor(&d->m, in);
    set_typ(&d->copy, d->text, ORDINARY_TYP);
    const pl_err e = pl_api_read_descriptor(&d->m, in);
    set_typ(&d->copy, d->text, UNLINKABLE_TYP);
    return e;
}

static pl_err read_customer(struct pl_descriptor *d)
{
    const struct pl_span key = pl_json_member(d->origin->certificate, "customer");
    struct pl_json j;
    pl_json_init(&j, key);
    d->of_customer = key.n > 0;
    PL_REQUIRE(!key.n || pl_json_hex_exact(&j, d->customer, sizeof(d->customer)), DESCRIPTOR_FORM);
    return PL_OK;
}

static pl_err read_split(struct pl_descriptor *d, struct pl_api_in *in)
{
    struct pl_api_descriptor_file f;
    PL_TRY(pl_api_read_descriptor_file(&f, in));
    d->type = PL_KEY_RAW_SHARE;
    d->text = f.descriptor;
    memcpy(d->mac, f.mac, sizeof(d->mac));
    in->body = f.descriptor;
    PL_TRY(read_either_typ(d, in));
    d->origin = d->m.vaults.v;
    PL_TRY(check_shape(&d->m, 2));
    PL_TRY(read_customer(d));
    if (!f.has_vaults)
        return PL_OK;
    d->m.vaults.v = f.vaults.v;
    d->m.vaults.n = f.vaults.n;
    return check_shape(&d->m, 2);
}

/* A threshold key's statements say how many members it lacks. */
static pl_err read_vacancies(struct pl_descriptor *d)
{
    const struct pl_span count =
        pl_json_member(pl_json_member(d->m.vaults.v->statement, "statement"), "vacancies");
    PL_REQUIRE(count.n == 0 || (count.n == 1 && *count.p >= '1' && *count.p <= '9'),
               DESCRIPTOR_FORM);
    d->vacancies = count.n ? (unsigned)(*count.p - '0') : 0;
    PL_REQUIRE(pl_threshold_check(d->type, d->m.k, d->m.n + d->vacancies) == PL_OK,
               DESCRIPTOR_FORM);
    return PL_OK;
}

static pl_err read_typed(struct pl_descriptor *d, struct pl_api_in *in)
{
    struct pl_api_key_descriptor m;
    PL_TRY(pl_api_read_key_descriptor(&m, in));
    d->type = pl_key_type_of(pl_span_str(m.type));
    PL_REQUIRE(d->type != PL_KEY_NONE && d->type != PL_KEY_RAW_SHARE, DESCRIPTOR_FORM);
    d->m = (struct pl_api_descriptor){.k = m.has_threshold ? m.threshold : 1,
                                      .n = m.vaults.n,
                                      .name = m.name,
                                      .vaults = {m.vaults.v, m.vaults.n}};
    memcpy(d->m.key_id, m.key_id, sizeof(m.key_id));
    d->prior_versions = m.has_prior_versions ? m.prior_versions : 0;
    d->origin = d->m.vaults.v;
    PL_TRY(check_shape(&d->m, 1));
    return m.has_threshold ? read_vacancies(d) : PL_OK;
}

static pl_err read_both(struct pl_descriptor *d, struct pl_app *app)
{
    struct pl_arena scratch = pl_arena(d->scratch, d->scratch_n);
    /* The signed parts are canonical, so this restores them in a file that was reformatted. */
    pl_input_canonical(&d->copy);
    PL_TRY(pl_wr_end(&d->copy));
    struct pl_api_in in = {.body = pl_wr_span(&d->copy), .scratch = &scratch};
    /* Anybody can own such a key, so it must never stand in for one that the anchor covers. */
    PL_REQUIRE(!pl_span_is(pl_json_member(in.body, "typ"), "\"pleiad-owned-key-1\""),
               GRANT_REQUIRED);
    const bool typed = pl_json_member(in.body, "typ").n > 0; /* a split key's is one level down */
    pl_err e = typed ? read_typed(d, &in) : read_split(d, &in);
    if (app)
        pl_app_say(app, e == PL_OK ? "" : in.pointer, "");
    return e;
}

pl_err pl_descriptor_read(struct pl_descriptor *out, struct pl_app *app, struct pl_span file)
{
    *out = (struct pl_descriptor){0};
    PL_REQUIRE(file.n > 0 && file.n <= PL_DESCRIPTOR_MAX, DESCRIPTOR_FORM);
    out->copy = pl_wr_heap(PL_DESCRIPTOR_MAX);
    pl_wr_bytes(&out->copy, file);
    out->scratch_n =
        pl_api_scratch(PL_API_descriptor) + pl_api_scratch(PL_API_descriptor_file) + 64;
    out->scratch = malloc(out->scratch_n);
    pl_err e = out->scratch ? pl_wr_end(&out->copy) : PL_FAIL(NO_MEMORY);
    if (e == PL_OK)
        e = read_both(out, app);
    if (e != PL_OK)
        pl_descriptor_free(out);
    return e;
}

pl_err pl_descriptor_write(struct pl_wr *out, const struct pl_descriptor *d,
                           const struct pl_api_descriptor_vault *vault, size_t n)
{
    struct pl_api_descriptor_file split = {
        .descriptor = d->text, .has_vaults = true, .vaults = {vault, n}};
    struct pl_api_key_descriptor typed = {.name = d->m.name,
                                          .has_prior_versions = d->prior_versions > 0,
                                          .prior_versions = d->prior_versions,
                                          .has_threshold = d->m.k > 1,
                                          .threshold = d->m.k,
                                          .type = pl_key_type_word(d->type),
                                          .vaults = {vault, n}};
    memcpy(split.mac, d->mac, sizeof(split.mac));
    memcpy(typed.key_id, d->m.key_id, sizeof(typed.key_id));
    PL_TRY(d->type == PL_KEY_RAW_SHARE ? pl_api_write_descriptor_file(out, &split)
                                       : pl_api_write_key_descriptor(out, &typed));
    pl_wr_u8(out, '\n');
    return pl_wr_end(out);
}

static void show_vault(struct pl_descriptor_place *out, const struct pl_api_descriptor_vault *v)
{
    memcpy(out->place.vault_id, v->vault_id, sizeof(out->place.vault_id));
    snprintf(out->place.endpoint, sizeof(out->place.endpoint), "%s",
             v->endpoints.n ? (const char *)v->endpoints.v[0].p : "");
    memcpy(out->handle, v->handle, sizeof(out->handle));
}

pl_err pl_descriptor_info(struct pl_descriptor_info *out, struct pl_app *app,
                          const void *descriptor, size_t bytes)
{
    struct pl_descriptor d;
    memset(out, 0, sizeof(*out));
    PL_TRY(pl_descriptor_read(&d, app, pl_span(descriptor, bytes)));
    snprintf(out->name, sizeof(out->name), "%s", d.m.name);
    memcpy(out->key_id, d.m.key_id, sizeof(out->key_id));
    memcpy(out->bound, d.m.bound, sizeof(out->bound));
    out->k = (unsigned)d.m.k;
    out->n = (unsigned)d.m.n + d.vacancies;
    out->generation = d.m.generation;
    out->vaults = d.m.vaults.n;
    for (size_t i = 0; i < d.m.vaults.n; i++)
        show_vault(&out->vault[i], &d.m.vaults.v[i]);
    pl_descriptor_free(&d);
    return PL_OK;
}

pl_err pl_descriptor_mac(struct pl_crypto *c, uint8_t out[static 32], struct pl_span mac_key,
                         struct pl_span text)
{
    const struct pl_span parts[] = {PL_LIT("pleiad descriptor 1\0"), text};
    return pl_hmac(c, out, mac_key, parts, 2);
}

pl_err pl_name_commitment(struct pl_crypto *c, uint8_t out[static 32],
                          const uint8_t key_id[static 32])
{
    const struct pl_span parts[] = {PL_LIT("pleiad key name 1"), pl_span(key_id, 32)};
    return pl_sha256(c, out, parts, 2);
}

/* ---- statements of vaults ---- */

static pl_err read_statement(struct pl_crypto *c, struct pl_api_key_statement *out,
                             struct pl_arena *scratch, struct pl_pub *out_signer,
                             struct pl_span carrier)
{
    struct pl_span text;
    PL_TRY(pl_signed_read(c, &text, out_signer, "pleiad-key-1", carrier));
    struct pl_api_in in = {.body = text, .scratch = scratch};
    return pl_api_read_key_statement(out, &in);
}

static bool has_sole_owner(const struct pl_api_key_statement *m)
{
    return m->owners.n == 1 && !m->has_other_owners;
}

/* A vault creates a key with one owner only with that owner's consent. With several, somebody else
 * could have made the key in the owner's name, even under the same policy. */
static bool is_owners_key(const struct pl_api_key_statement *m, const struct pl_expected *want)
{
    size_t listed = 0;
    for (size_t i = 0; i < m->owners.n; i++)
        listed += memcmp(m->owners.v[i].p, want->owner_sha256, 32) == 0;
    return listed == 1 && (has_sole_owner(m) || want->owner_made);
}

bool pl_descriptor_lists(const struct pl_api_descriptor *d, struct pl_spans vault_ids)
{
    bool same = vault_ids.n == d->vaults.n;
    for (size_t i = 0; same && i < d->vaults.n; i++)
        same = pl_span_eq(vault_ids.v[i], PL_ARR(d->vaults.v[i].vault_id));
    return same;
}

/* A member's number is its position, so it must list the same vaults in the same order. */
static pl_err compare_members(const struct pl_api_key_statement *m, const struct pl_expected *want)
{
    const struct pl_api_descriptor *d = want->joint;
    PL_REQUIRE((m->custody == PL_API_CUSTODY_THRESHOLD) == (d != NULL), ANCHOR_STATEMENT);
    if (!d)
        return PL_OK;
    PL_REQUIRE(m->has_member && m->has_membership && m->threshold == d->k &&
                   pl_descriptor_lists(d, m->members) && m->member <= m->members.n &&
                   pl_span_eq(m->members.v[m->member - 1], pl_span(want->vault_id, 32)),
               ANCHOR_STATEMENT);
    PL_REQUIRE(pl_span_zero(pl_span(want->membership, 32)) ||
                   memcmp(want->membership, m->membership, 32) == 0,
               ANCHOR_STATEMENT);
    memcpy(want->membership, m->membership, 32);
    return PL_OK;
}

static pl_err compare(const struct pl_api_key_statement *m, const struct pl_expected *want)
{
    const enum pl_key_type type = want->type ? want->type : PL_KEY_RAW_SHARE;
    PL_REQUIRE(memcmp(m->vault_id, want->vault_id, 32) == 0, ANCHOR_STATEMENT);
    PL_REQUIRE(strcmp(m->type, pl_key_type_word(type)) == 0, ANCHOR_STATEMENT);
    PL_REQUIRE(memcmp(m->handle, want->handle, 16) == 0, ANCHOR_STATEMENT);
    PL_REQUIRE(memcmp(m->policy_sha256, want->policy_sha256, 32) == 0, ANCHOR_STATEMENT);
    PL_REQUIRE(is_owners_key(m, want), ANCHOR_STATEMENT);
    PL_REQUIRE(type != PL_KEY_RAW_SHARE || (m->has_generation && m->generation == want->generation),
               ANCHOR_COMMITMENT);
    PL_REQUIRE(m->has_commitment && pl_ct_eq(m->commitment, want->commitment, 32),
               ANCHOR_COMMITMENT);
    return compare_members(m, want);
}

pl_err pl_key_statement_check(struct pl_crypto *c, struct pl_pub *out_signer,
                              struct pl_span carrier, const struct pl_expected *want)
{
    _Alignas(max_align_t) uint8_t mem[8 * 1024];
    struct pl_api_key_statement m;
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    PL_TRY(read_statement(c, &m, &scratch, out_signer, carrier));
    return compare(&m, want);
}

pl_err pl_owner_cert_bind(struct pl_wr *out, struct pl_crypto *c, const struct pl_priv *root,
                          struct pl_span certificate, struct pl_span statement)
{
    _Alignas(max_align_t) uint8_t mem[8 * 1024];
    struct pl_api_key_statement m;
    struct pl_pub signer;
    struct pl_owner_cert cert;
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    PL_TRY(read_statement(c, &m, &scratch, &signer, statement));
    if (has_sole_owner(&m)) {
        pl_wr_bytes(out, certificate);
        return pl_wr_end(out);
    }
    PL_REQUIRE(root, SPLIT_GRANT);
    PL_TRY(pl_owner_cert_verify(c, &cert, certificate));
    cert.has_handle = true;
    memcpy(cert.handle, m.handle, sizeof(cert.handle));
    return pl_owner_cert_sign(out, c, &cert, root);
}

pl_err pl_key_statement_peek(struct pl_crypto *c, uint8_t out_handle[static 16],
                             uint8_t out_policy[static 32], struct pl_span carrier)
{
    _Alignas(max_align_t) uint8_t mem[8 * 1024];
    struct pl_api_key_statement m;
    struct pl_pub signer;
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    PL_TRY(read_statement(c, &m, &scratch, &signer, carrier));
    memcpy(out_handle, m.handle, 16);
    memcpy(out_policy, m.policy_sha256, 32);
    return PL_OK;
}

void pl_key_path(char out[static 96], const uint8_t handle[static 16], const char *rest)
{
    char text[PL_B64U_LEN(16) + 1];
    pl_b64u(text, pl_span(handle, 16));
    snprintf(out, 96, "/v1/keys/%s%s", text, rest);
}
