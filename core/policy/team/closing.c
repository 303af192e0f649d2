#include "policy/team/closing.h"
#include "policy/team/annex.h"

#include <string.h>

struct field {
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span value;
};

static bool next_field(struct field *out, struct pl_json *j)
{
    struct pl_span key;
    if (!pl_json_key(j, &key))
        return false;
    memcpy(out->name, key.p, key.n);
    out->name[key.n] = '\0';
    return pl_json_raw(j, &out->value);
}

static bool is_array(struct pl_span value) { return value.n && value.p[0] == '['; }

static bool has_element(struct pl_span array, struct pl_span wanted)
{
    struct pl_span element;
    struct pl_json j;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &element);)
        if (pl_span_eq(element, wanted))
            return true;
    return false;
}

struct pl_span pl_roster_replaced(const struct pl_roster *r, const char *list)
{
    return pl_json_member(r->annex, list);
}

bool pl_roster_accepts_former_config(const struct pl_roster *r)
{
    for (size_t i = 0; r->m.has_config && i < r->m.vault_profiles.n; i++)
        for (size_t k = 0; k < r->build[i].config_roots; k++)
            if (memcmp(r->build[i].config_root[k], r->m.config, sizeof(r->m.config)) != 0)
                return true;
    return false;
}

/* ---- Removing values from a profile ---------------------------------------------------------- */

/* Returns false if it has removed the last value. */
static bool put_remaining(struct pl_jw *w, struct pl_span listed, struct pl_span removed)
{
    struct pl_span value;
    struct pl_json j;
    bool remains = false;
    if (!is_array(listed) || pl_span_is(listed, "[]")) {
        pl_jw_raw(w, listed);
        return !has_element(removed, listed);
    }
    pl_jw_open(w, '[');
    pl_json_init(&j, listed);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);) {
        if (has_element(removed, value))
            continue;
        pl_jw_raw(w, value);
        remains = true;
    }
    pl_jw_close(w, ']');
    return remains;
}

/* Returns whether each claim keeps a value. */
static bool put_measurements(struct pl_jw *w, struct pl_span measurements, struct pl_span removed)
{
    struct field claim;
    struct pl_json j;
    bool remains = true;
    pl_jw_put_open(w, "measurements", '{');
    pl_json_init(&j, measurements);
    for (pl_json_object(&j); next_field(&claim, &j);) {
        pl_jw_key(w, claim.name);
        remains &= put_remaining(w, claim.value, removed);
    }
    pl_jw_close(w, '}');
    return remains;
}

/* Whether this field of a profile accepts each value in its list. */
static bool lists_values(const char *name)
{
    return strcmp(name, "config_root") == 0 || strcmp(name, "platforms") == 0;
}

pl_err pl_profile_without(struct pl_wr *out, struct pl_span profile, struct pl_span values,
                          bool keeps_debug)
{
    const size_t start = out->n;
    struct pl_jw w = pl_jw(out);
    struct field f;
    struct pl_json j;
    bool remains = true;
    pl_jw_open(&w, '{');
    pl_json_init(&j, profile);
    for (pl_json_object(&j); next_field(&f, &j);) {
        if (strcmp(f.name, "measurements") == 0) {
            remains &= put_measurements(&w, f.value, values);
        } else if (lists_values(f.name)) {
            pl_jw_key(&w, f.name);
            remains &= put_remaining(&w, f.value, values);
        } else if (keeps_debug || strcmp(f.name, "debug") != 0) {
            pl_jw_put_raw(&w, f.name, f.value);
        }
    }
    pl_jw_close(&w, '}');
    PL_TRY(pl_json_end(&j));
    PL_TRY(pl_wr_end(out));
    if (!remains)
        out->n = start;
    return PL_OK;
}

/* ---- Comparing ------------------------------------------------------------------------------- */

/* A value is empty if its object lacks the field. */
typedef bool field_rule(const char *name, struct pl_span was, struct pl_span is);

/* Whether `is` has no field that `was` lacks, and each field of `was` satisfies the rule. */
static bool all_fields(struct pl_span was, struct pl_span is, field_rule *rule)
{
    struct field f;
    struct pl_json j;
    pl_json_init(&j, is);
    for (pl_json_object(&j); next_field(&f, &j);)
        if (!pl_json_member(was, f.name).n)
            return false;
    if (pl_json_end(&j) != PL_OK)
        return false;
    pl_json_init(&j, was);
    for (pl_json_object(&j); next_field(&f, &j);)
        if (!rule(f.name, f.value, pl_json_member(is, f.name)))
            return false;
    return pl_json_end(&j) == PL_OK;
}

/* An empty list would not be narrower, since a profile then asks for no value. */
static bool is_sublist(const char *, struct pl_span was, struct pl_span is)
{
    struct pl_span value;
    struct pl_json j;
    if (!is_array(is) || pl_span_is(is, "[]"))
        return pl_span_eq(was, is);
    pl_json_init(&j, is);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);)
        if (!has_element(was, value))
            return false;
    return true;
}

static bool is_no_wider(const char *name, struct pl_span was, struct pl_span is)
{
    if (strcmp(name, "measurements") == 0)
        return all_fields(was, is, is_sublist);
    if (lists_values(name))
        return is_sublist(name, was, is);
    return pl_span_eq(was, is) || (strcmp(name, "debug") == 0 && !is.n);
}

/* Whether one of the roster's profiles accepts all that this one does. */
static bool covers(const struct pl_roster *r, struct pl_span profile)
{
    for (size_t i = 0; i < r->m.vault_profiles.n; i++)
        if (all_fields(r->m.vault_profiles.v[i], profile, is_no_wider))
            return true;
    return false;
}

/* Even the date stays, so that signers who close at the same time make the same roster. */
static bool stays_in_closing(const char *name, struct pl_span was, struct pl_span is)
{
    static const char *const changing[] = {"basis", "new_basis", "previous", "serial",
                                           "vault_profiles"};
    for (size_t i = 0; i < sizeof(changing) / sizeof(*changing); i++)
        if (strcmp(name, changing[i]) == 0)
            return true;
    return pl_span_eq(was, is);
}

static bool has_closer(const struct pl_roster *now, const struct pl_roster *next)
{
    for (size_t i = 0; i < next->envelopes.n; i++) {
        const struct pl_roster_member *who = pl_roster_signer(next, i, now);
        if (who && (who->admin_bit || who->maintains))
            return true;
    }
    return false;
}

bool pl_roster_closes(const struct pl_roster *now, const struct pl_roster *next)
{
    bool withdraws = false;
    if (next->m.serial != now->m.serial + 1 || next->m.new_basis || !has_closer(now, next) ||
        !all_fields(now->statement, next->statement, stays_in_closing))
        return false;
    for (size_t i = 0; i < next->m.vault_profiles.n; i++)
        if (!covers(now, next->m.vault_profiles.v[i]))
            return false;
    for (size_t i = 0; i < now->m.vault_profiles.n; i++)
        withdraws |= !covers(next, now->m.vault_profiles.v[i]);
    return withdraws;
}

static void put_elements(struct pl_jw *w, struct pl_span array)
{
    struct pl_span element;
    struct pl_json j;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &element);)
        pl_jw_raw(w, element);
}

/* Writes the JSON array of all that the roster has replaced in its profile with this index. */
static pl_err write_replaced(struct pl_wr *out, const struct pl_roster *r, size_t profile)
{
    const struct pl_profile *build = &r->build[profile];
    struct pl_jw w = pl_jw(out);
    pl_jw_open(&w, '[');
    put_elements(&w, pl_roster_replaced(r, PL_REPLACED_BUILDS));
    put_elements(&w, pl_roster_replaced(r, PL_REPLACED_MACHINES));
    for (size_t i = 0; r->m.has_config && i < build->config_roots; i++)
        if (memcmp(build->config_root[i], r->m.config, sizeof(r->m.config)) != 0)
            pl_jw_hex(&w, pl_span(build->config_root[i], sizeof(r->m.config)));
    pl_jw_close(&w, ']');
    return pl_wr_end(out);
}

/* A second closing roster in a row would have a higher serial than the quorum's next roster, which
 * could then not take its place. */
pl_err pl_closing_check(const struct pl_roster *now, const struct pl_roster *next)
{
    PL_REQUIRE(pl_roster_is_upgraded(now) && !pl_roster_is_closing(now), ROSTER_QUORUM);
    for (size_t i = 0; i < now->m.vault_profiles.n; i++) {
        struct pl_wr replaced PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
        struct pl_wr kept PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
        PL_TRY(write_replaced(&replaced, now, i));
        PL_TRY(pl_profile_without(&kept, now->m.vault_profiles.v[i], pl_wr_span(&replaced), false));
        PL_REQUIRE(!kept.n || covers(next, pl_wr_span(&kept)), ROSTER_QUORUM);
    }
    return PL_OK;
}

bool pl_roster_is_closing(const struct pl_roster *r)
{
    return r->m.serial > 1 && r->envelopes.n && !pl_roster_is_quorum(r, pl_roster_signers(r, r));
}

size_t pl_chain_decided(const struct pl_chain *chain)
{
    size_t n = chain->n;
    while (n > 1 && pl_roster_is_closing(chain->roster[n - 1]))
        n--;
    return n;
}

bool pl_chain_ends_closing(const struct pl_chain *chain)
{
    return pl_chain_decided(chain) < chain->n;
}

void pl_chain_fence(uint64_t *out_serial, uint8_t out_sha256[static 32],
                    const struct pl_chain *chain)
{
    if (!chain->n)
        return;
    const struct pl_roster *decided = chain->roster[pl_chain_decided(chain) - 1];
    *out_serial = decided->m.serial;
    memcpy(out_sha256, decided->sha256, sizeof(decided->sha256));
}
