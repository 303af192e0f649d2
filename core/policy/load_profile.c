/* A profile's document: which evidence is good enough. */
#include "api/api.h"
#include "policy/internal.h"

#include <string.h>

struct ctx {
    struct pl_refusal *why;
    struct pl_json *j;
    struct pl_profile *p;
    enum pl_claim claim; /* whose list is being read */
    unsigned tees;       /* those that it can still be for: a mask of PL_TEE_BIT */
    bool has_tcb;
    bool takes_same, same; /* as its config_root */
};

enum {
    RATED = PL_TEE_BIT(PL_TEE_SGX) | PL_TEE_BIT(PL_TEE_TDX) | PL_TEE_BIT(PL_TEE_AZURE_TDX),
    ANY_TEE = PL_TEE_BIT(PL_TEE_COUNT) - PL_TEE_BIT(PL_TEE_NONE + 1),
};

/* The name of the TEE decides which measurements exist, but it may come after them. A custom root
 * does not say its TEE: the measurements then narrow it down. */
static unsigned tees_ahead(const struct pl_json *j)
{
    struct pl_json ahead = *j;
    struct pl_span key, name;
    for (pl_json_object(&ahead); pl_json_key(&ahead, &key); pl_json_skip(&ahead))
        if (pl_span_is(key, "tee") && pl_json_plain(&ahead, &name))
            return pl_tee_of_name(name) == PL_TEE_NONE ? ANY_TEE : PL_TEE_BIT(pl_tee_of_name(name));
    return ANY_TEE;
}

/* Whether the profile can be for a TEE with this claim. If so, from now on it is. */
static bool narrow(struct ctx *x, enum pl_claim claim)
{
    const unsigned both = x->tees & pl_claim_info(claim)->tees;
    x->tees = both ? both : x->tees;
    return both != 0;
}

static void load_tee_name(struct ctx *x)
{
    struct pl_span s;
    pl_json_plain(x->j, &s);
    enum pl_tee tee = pl_tee_of_name(s);
    bool custom = pl_load_begins(s, "custom-") && s.n <= PL_TEE_NAME_MAX;
    if (tee == PL_TEE_NONE && !custom)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_NAME),
                       "unknown TEE `%s`: use sgx, tdx, snp, nitro, tpm, azure-snp, azure-tdx, "
                       "nitro-tpm, sim-TEE or custom-LABEL",
                       pl_shown(s).text);
    else
        memcpy(x->p->tee, s.p, s.n);
}

/* ---- Lists ---------------------------------------------------------------------------------- */

/* A list of 1 to `most` entries; `one` takes the i-th. How many there are. */
static unsigned list(struct ctx *x, unsigned most, void (*one)(struct ctx *x, unsigned i))
{
    unsigned n = 0;
    for (pl_json_array(x->j); pl_json_item(x->j); n++) {
        if (n == most) {
            pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_LIMIT),
                           "more than %u entries in this list of a profile", most);
            return 0;
        }
        one(x, n);
    }
    if (n == 0)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "an empty list accepts nothing: add the accepted values, or leave it out");
    return n;
}

/* Is it a word instead of a list? Only this one may be. */
static bool word(struct ctx *x, const char *only)
{
    struct pl_span s;
    if (pl_json_peek(x->j) != PL_JSON_STRING)
        return false;
    pl_json_plain(x->j, &s);
    if (!pl_span_is(s, only))
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE), "write \"%s\", or a list in hex", only);
    return true;
}

static void read_root(struct ctx *x, unsigned i)
{
    pl_json_hex_exact(x->j, x->p->root_spki_sha256[i], 32);
}

static void load_roots(struct ctx *x)
{
    if (!word(x, "vendor"))
        x->p->roots = list(x, PL_PROFILE_ROOTS_MAX, read_root);
}

static void read_bytes(struct ctx *x, struct pl_profile_value *out)
{
    const struct pl_claim_info *info = pl_claim_info(out->claim);
    struct pl_span s;
    if (info->least == info->most) {
        out->n = (uint8_t)info->most;
        pl_json_hex_exact(x->j, out->want, out->n);
        return;
    }
    pl_json_plain(x->j, &s);
    const size_t n = s.n / 2;
    if (n >= info->least && n <= sizeof(out->want) && pl_unhex(out->want, n, s) == PL_OK)
        out->n = (uint8_t)n;
    else
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "%s must be %u to %u bytes in lower-case hex", info->text,
                       (unsigned)info->least, (unsigned)sizeof(out->want));
}

static void read_image(struct ctx *x, struct pl_profile_value *out)
{
    const size_t prefix = strlen("sha256:");
    struct pl_span s;
    pl_json_plain(x->j, &s);
    out->n = PL_SHA256_BYTES;
    if (!pl_load_begins(s, "sha256:") ||
        pl_unhex(out->want, out->n, pl_span_sub(s, prefix, s.n - prefix)) != PL_OK)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "write an image as its digest: sha256: and 64 hex digits");
}

static void read_measurement(struct ctx *x, unsigned i)
{
    struct pl_profile_value v = {.claim = x->claim};
    (void)i;
    if (x->claim == PL_CLAIM_IMAGE)
        read_image(x, &v);
    else
        read_bytes(x, &v);
    if (v.n > 0 && !pl_profile_add(x->p, v.claim, pl_span(v.want, v.n)))
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_LIMIT),
                       "more than %u measurements and images in this profile",
                       (unsigned)PL_PROFILE_VALUES_MAX);
}

static void read_signer(struct ctx *x, unsigned i)
{
    bool signer = false, product = false;
    uint64_t id = 0;
    struct pl_span key;
    for (pl_json_object(x->j); pl_json_key(x->j, &key);) {
        if (pl_span_is(key, "mrsigner"))
            signer = pl_json_hex_exact(x->j, x->p->signer[i].mrsigner, 32);
        else if (pl_span_is(key, "isv_prod_id"))
            product = pl_json_u53(x->j, UINT16_MAX, &id);
        else
            pl_load_refuse(x->why, x->j, PL_FAIL(JSON_UNKNOWN), "a signer has no member `%s`",
                           pl_shown(key).text);
    }
    x->p->signer[i].isv_prod_id = (uint16_t)id;
    if (!signer || !product)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "a signer needs mrsigner and isv_prod_id, because mrsigner alone accepts "
                       "every program that it ever signs");
}

/* The usual ones, for messages. */
static const char *measurement_names(unsigned tees)
{
    static const char *const names[PL_TEE_COUNT] = {
        [PL_TEE_SGX] = "mrenclave or signer",
        [PL_TEE_TDX] = "mrtd, with rtmr0 to rtmr3",
        [PL_TEE_SNP] = "measurement",
        [PL_TEE_NITRO] = "pcr0, pcr8, or pcr1 with pcr2",
        [PL_TEE_TPM] = "pcr_digest, or pcr0 to pcr23",
        [PL_TEE_AZURE_SNP] = "pcr_digest, or measurement with pcr0 to pcr23",
        [PL_TEE_AZURE_TDX] = "pcr_digest, or mrtd with pcr0 to pcr23",
        [PL_TEE_NITRO_TPM] = "pcr4",
    };
    return names[__builtin_ctz(tees)];
}

static void load_measurements(struct ctx *x)
{
    struct pl_span key;
    for (pl_json_object(x->j); pl_json_key(x->j, &key);) {
        x->claim = pl_claim_parse(key);
        if (pl_claim_is_measurement(x->claim) && narrow(x, x->claim))
            list(x, PL_PROFILE_MEASUREMENTS_MAX, read_measurement);
        else if (pl_span_is(key, "signer") && narrow(x, PL_CLAIM_MRSIGNER))
            x->p->signers = list(x, PL_PROFILE_MEASUREMENTS_MAX, read_signer);
        else
            pl_load_refuse(x->why, x->j, PL_FAIL(JSON_UNKNOWN),
                           "this TEE has no measurement `%s`: use %s", pl_shown(key).text,
                           measurement_names(x->tees));
    }
}

static void load_image(struct ctx *x)
{
    x->claim = PL_CLAIM_IMAGE;
    if (narrow(x, x->claim))
        list(x, PL_PROFILE_MEASUREMENTS_MAX, read_measurement);
    else
        pl_load_refuse(x->why, x->j, PL_FAIL(JSON_UNKNOWN),
                       "SGX evidence covers no container image: the mrenclave covers its files");
}

static void load_min_tcb(struct ctx *x)
{
    struct pl_span key;
    for (pl_json_object(x->j); pl_json_key(x->j, &key);) {
        struct pl_profile_minimum m = {0};
        const uint64_t most = pl_minimum_parse(&m, key);
        if (most == 0 || !narrow(x, m.claim)) {
            pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_NAME),
                           "this TEE has no TCB component `%s`: on SEV-SNP, use " PL_MINIMUM_NAMES
                           ", or Milan.tcb_snp for one line",
                           pl_shown(key).text);
            return;
        }
        pl_json_u53(x->j, most, &m.least);
        PL_ASSERT(x->p->minimums < PL_PROFILE_MINIMUMS_MAX); /* each name comes once */
        x->p->minimum[x->p->minimums++] = m;
    }
}

static void read_tcb(struct ctx *x, unsigned i)
{
    struct pl_span s;
    pl_json_plain(x->j, &s);
    enum pl_tcb status = pl_tcb_parse(s);
    if (!pl_tcb_nameable(status))
        pl_load_refuse(
            x->why, x->j, PL_FAIL(POLICY_NAME),
            "`%s` is not a TCB status that a profile can accept (UpToDate, SWHardeningNeeded, ...)",
            pl_shown(s).text);
    x->p->tcb = (i == 0 ? 0 : x->p->tcb) | PL_TCB_BIT(status);
}

static void load_tcb(struct ctx *x)
{
    x->has_tcb = true;
    list(x, PL_TCB_COUNT, read_tcb);
}

static void read_platform(struct ctx *x, unsigned i)
{
    struct pl_profile_platform *one = &x->p->platform[i];
    struct pl_span s;
    pl_json_plain(x->j, &s);
    one->n = s.n / 2;
    if (one->n == 0 || one->n > PL_PLATFORM_ID_MAX || pl_unhex(one->id, one->n, s) != PL_OK)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE), "`%s` is not a platform id in hex",
                       pl_shown(s).text);
}

static void load_platforms(struct ctx *x)
{
    x->p->any_platform = word(x, "any");
    if (!x->p->any_platform)
        x->p->platforms = list(x, PL_PROFILE_PLATFORMS_MAX, read_platform);
}

static void read_config_root(struct ctx *x, unsigned i)
{
    pl_json_hex_exact(x->j, x->p->config_root[i], 32);
}

static void load_config_root(struct ctx *x)
{
    x->same = x->takes_same && word(x, "same");
    if (!x->same)
        x->p->config_roots = list(x, PL_PROFILE_CONFIG_ROOTS_MAX, read_config_root);
}

/* Written as `pleiad attest verify --json` prints it. */
static void read_claim(struct ctx *x, struct pl_profile_value *out)
{
    const enum pl_claim_type type = pl_claim_info(out->claim)->type;
    struct pl_wr w = pl_wr_fixed(out->want, sizeof(out->want));
    struct pl_span text = {0};
    uint64_t number = 0;
    bool flag = false;
    if (type == PL_CLAIM_BYTES) {
        read_bytes(x, out);
        return;
    }
    if (type == PL_CLAIM_NUMBER && pl_json_u53(x->j, PL_U53_MAX, &number))
        pl_wr_be64(&w, number);
    if (type == PL_CLAIM_FLAG && pl_json_bool(x->j, &flag))
        pl_wr_u8(&w, flag);
    if (type == PL_CLAIM_TEXT && pl_json_plain(x->j, &text))
        pl_wr_bytes(&w, text);
    for (size_t i = 0; i < text.n; i++)
        w.bad |= text.p[i] < ' ' || text.p[i] > '~';
    out->n = (uint8_t)w.n;
    if (w.bad || w.n == 0)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "this claim must be 1 to %u characters of printable ASCII",
                       (unsigned)sizeof(out->want));
}

static void load_claims(struct ctx *x)
{
    struct pl_span key;
    for (pl_json_object(x->j); pl_json_key(x->j, &key);) {
        enum pl_claim claim = pl_claim_parse(key);
        if (!narrow(x, claim)) {
            pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_NAME), "evidence has no claim `%s`",
                           pl_shown(key).text);
            return;
        }
        if (x->p->claims == PL_PROFILE_CLAIMS_MAX) {
            pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_LIMIT), "more than %u claims in a profile",
                           (unsigned)PL_PROFILE_CLAIMS_MAX);
            return;
        }
        struct pl_profile_value *one = &x->p->claim[x->p->claims++];
        one->claim = claim;
        read_claim(x, one);
    }
}

/* ---- Other members -------------------------------------------------------------------------- */

static void load_min_svn(struct ctx *x)
{
    uint64_t v;
    pl_json_u53(x->j, UINT32_MAX, &v);
    x->p->min_svn = (uint32_t)v;
}

static void load_debug(struct ctx *x) { pl_json_bool(x->j, &x->p->debug); }

static void load_memory(struct ctx *x)
{
    struct pl_span s;
    pl_json_plain(x->j, &s);
    x->p->host_readable = pl_span_is(s, "host_readable");
    if (!x->p->host_readable && !pl_span_is(s, "encrypted"))
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "memory must be \"encrypted\" or \"host_readable\"");
}

static void load_max_age(struct ctx *x)
{
    pl_load_duration(x->why, x->j, &x->p->collateral_max_age_s);
}

static const struct {
    const char *word;
    void (*load)(struct ctx *x);
} members[] = {
    {"tee", load_tee_name},
    {"roots", load_roots},
    {"measurements", load_measurements},
    {"min_svn", load_min_svn},
    {"image", load_image},
    {"tcb", load_tcb},
    {"min_tcb", load_min_tcb},
    {"platforms", load_platforms},
    {"debug", load_debug},
    {"memory", load_memory},
    {"collateral_max_age", load_max_age},
    {"config_root", load_config_root},
    {"claims", load_claims},
};

static void check_program(struct ctx *x)
{
    unsigned named = 0;
    for (unsigned t = PL_TEE_NONE + 1; t < PL_TEE_COUNT; t++)
        if (pl_profile_names_program(x->p, (enum pl_tee)t))
            named |= x->tees & PL_TEE_BIT(t);
    if (!named)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "a profile needs measurements that name a program: %s",
                       measurement_names(x->tees));
    if (named & RATED)
        return;
    if (x->has_tcb)
        pl_load_refuse(x->why, x->j, PL_FAIL(POLICY_VALUE),
                       "only Intel rates a TCB: remove `tcb`, and use `min_tcb` for SEV-SNP");
    x->p->tcb = PL_TCB_BIT(PL_TCB_NOT_RATED);
}

static bool load(struct pl_refusal *why, struct pl_json *j, struct pl_profile *out, bool takes_same)
{
    struct ctx x = {.why = why, .j = j, .p = out, .tees = tees_ahead(j), .takes_same = takes_same};
    pl_profile_init(out);
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        size_t m = 0, n = sizeof(members) / sizeof(members[0]);
        while (m < n && !pl_span_is(key, members[m].word))
            m++;
        if (m == n)
            pl_load_refuse(why, j, PL_FAIL(JSON_UNKNOWN), "a profile has no member `%s`",
                           pl_shown(key).text);
        else
            members[m].load(&x);
    }
    if (out->tee[0] == '\0')
        pl_load_refuse(why, j, PL_FAIL(JSON_MISSING), "a profile needs `tee`");
    check_program(&x);
    if (!out->any_platform && out->platforms == 0)
        pl_load_refuse(why, j, PL_FAIL(JSON_MISSING),
                       "a profile needs platforms: \"any\", or a list of platform ids");
    return x.same;
}

void pl_load_profile(struct pl_refusal *why, struct pl_json *j, struct pl_profile *out)
{
    load(why, j, out, false);
}

bool pl_load_vault_profile(struct pl_refusal *why, struct pl_json *j, struct pl_profile *out)
{
    return load(why, j, out, true);
}
