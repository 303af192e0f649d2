#include "tests/client/rows.h"
#include "base/message.h"
#include "client/hsm/round.h"
#include "platform/platform.h"
#include "shamir/commitment.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum { BUFFERS = 256 };

struct client client;
static struct pl_wr buffer[BUFFERS];
static size_t buffers;

MOCK(time_t, time, (time_t *out))
{
    if (out)
        *out = client.now_s;
    return client.now_s;
}

MOCK(int64_t, pl_clock_mono_ms, (void)) { return client.now_ms; }

MOCK(struct pl_interval, pl_clock_about, (int64_t skew_s))
{
    return (struct pl_interval){client.now_s - skew_s, client.now_s + skew_s};
}

bool has_code(pl_err result, enum pl_code code)
{
    if (pl_err_code(result) != code)
        printf("# the result is: %s\n", pl_error_text(result));
    return pl_err_code(result) == code;
}

/* ---- The team -------------------------------------------------------------------------------- */

void client_reset(void)
{
    static const struct pl_api_team_custodian custodian = {.fingerprint = ""};
    static const uint8_t annex[32];
    static struct pl_crypto *crypto;
    char team[65];
    if (!crypto)
        CHECK_OK(pl_crypto_new(&crypto));
    while (buffers)
        pl_wr_free(&buffer[--buffers]);
    client = (struct client){.hsm = {.app = &client.app, .anchor = &client.anchor},
                             .app.crypto = crypto,
                             .anchor = {.crypto = crypto,
                                        .owner_sha256 = {7},
                                        .has_instance = true,
                                        .team = true,
                                        .id = {8},
                                        .k = 2,
                                        .list = &client.list,
                                        .follows = true},
                             .list = {.m = {.serial = 1,
                                            .vaults = {client.listed, LISTED},
                                            .successors.v = client.succession},
                                      .chain = {&client.head, 1, 1}},
                             .roster = {.m = {.name = "acme",
                                              .serial = 1,
                                              .quorum = 2,
                                              .date = NOW_S - ONE_DAY_S,
                                              .custodians = {&custodian, 1},
                                              .vaults = {client.vault, LISTED}},
                                        .annex_sha256 = annex},
                             .head = &client.roster,
                             .now_s = NOW_S,
                             .now_ms = NOW_MS};
    pl_hex(team, PL_ARR(client.anchor.owner_sha256));
    snprintf(client.anchor.certificate, sizeof(client.anchor.certificate), "{\"team\":\"%s\"}",
             team);
    for (size_t i = 0; i < LISTED; i++) {
        client.listed[i].endpoint = client.vault[i].endpoint = "vault.invalid:1";
        client.answer[i].error = PL_FAIL(NET_CONNECT);
        client.listed[i].vault_id[0] = client.vault[i].vault_id[0] = (uint8_t)(i + 1);
    }
}

void client_restore(size_t i)
{
    client.restored.date = 1;
    client.restored.vault_id[0] = (uint8_t)(i + 1);
    client.roster.m.restored.v = &client.restored;
    client.roster.m.restored.n = 1;
}

void client_succeed(uint8_t from, uint8_t to)
{
    client.succession[client.list.m.successors.n++] =
        (struct pl_api_succession){.from = {from}, .to = {to}};
}

struct pl_wr *client_buffer(void)
{
    PL_ASSERT(buffers < BUFFERS);
    buffer[buffers] = pl_wr_heap(PL_DESCRIPTOR_MAX);
    return &buffer[buffers++];
}

struct pl_priv numbered_key(uint8_t key)
{
    return (struct pl_priv){.type = PL_PUB_ED25519, .raw = {key}};
}

struct pl_span client_sign(uint8_t key, const char *typ, struct pl_span statement)
{
    const struct pl_priv signer = numbered_key(key);
    struct pl_wr *out = client_buffer();
    CHECK_OK(pl_signed_make(client.app.crypto, out, &signer, typ, statement));
    return pl_wr_span(out);
}

/* ---- Descriptors ----------------------------------------------------------------------------- */

static void state_share(struct draft *d, size_t i)
{
    static const uint8_t ids[LISTED][PL_ID_BYTES] = {{1}, {2}, {3}, {4}};
    struct pl_commit what = {.vault_id = {ids[i][0]}};
    memcpy(what.key_id, d->m.key_id, sizeof(what.key_id));
    CHECK_OK(pl_members(client.app.crypto, what.members, (unsigned)d->m.k,
                        pl_span(ids, d->m.n * PL_ID_BYTES)));
    CHECK_OK(
        pl_commitment(client.app.crypto, d->said[i].commitment, PL_ARR(d->m.link_secret), &what));
    d->said[i].has_generation = true;
    d->said[i].handle[0] = d->vault[i].handle[0] = ids[i][0];
}

static void state_typed_key(struct draft *d, size_t i)
{
    struct pl_api_key_statement *said = &d->said[i];
    CHECK_OK(pl_name_commitment(client.app.crypto, said->commitment, d->m.key_id));
    said->has_version = said->has_public_key = true;
    said->version = 1;
    said->public_key = PL_LIT("the public key, of just 32 bytes");
    if (d->m.k == 1)
        return;
    said->has_custody = said->has_threshold = true;
    said->has_member = said->has_members = said->has_membership = true;
    said->custody = PL_API_CUSTODY_THRESHOLD;
    said->threshold = d->m.k;
    said->member = i + 1;
    said->members = (struct pl_spans){d->member[i], d->m.n};
    said->membership[0] = 1;
    for (size_t j = 0; j < LISTED; j++)
        d->member[i][j] = PL_ARR(client.listed[j].vault_id);
}

void draft_begin(struct draft *d, const char *name, enum pl_key_type type, unsigned k, unsigned n)
{
    static struct pl_span endpoint;
    endpoint = PL_LIT("old.invalid:1");
    *d = (struct draft){.type = type, .m = {.name = name, .k = k, .n = n, .vaults = {d->vault, n}}};
    CHECK_OK(pl_key_id(client.app.crypto, d->m.key_id, client.anchor.id, pl_span_str(name)));
    for (size_t i = 0; i < n; i++) {
        const uint8_t id = d->signer[i] = (uint8_t)(i + 1);
        d->owner[i][0] = PL_ARR(client.anchor.owner_sha256);
        d->vault[i] =
            (struct pl_api_descriptor_vault){.certificate = pl_span_str(client.anchor.certificate),
                                             .endpoints = {&endpoint, 1},
                                             .handle = {1},
                                             .vault_id = {id}};
        d->said[i] = (struct pl_api_key_statement){.has_commitment = true,
                                                   .handle = {1},
                                                   .owners = {d->owner[i], 1},
                                                   .type = pl_key_type_word(type),
                                                   .vault_id = {id}};
        if (type == PL_KEY_RAW_SHARE)
            state_share(d, i);
        else
            state_typed_key(d, i);
    }
}

void draft_make_other_key(struct draft *d)
{
    d->m.split_id[15]++;
    for (size_t i = 0; i < LISTED; i++)
        d->said[i].handle[15] = ++d->vault[i].handle[15];
}

struct pl_span draft_statement(const struct draft *d, size_t i)
{
    struct pl_wr *text = client_buffer();
    CHECK_OK(pl_api_write_key_statement(text, &d->said[i]));
    return client_sign(d->signer[i], "pleiad-key-1", pl_wr_span(text));
}

struct pl_span draft_text(struct draft *d)
{
    struct pl_wr *inner = client_buffer(), *file = client_buffer();
    for (size_t i = 0; i < d->m.vaults.n; i++)
        d->vault[i].statement = draft_statement(d, i);
    if (d->type == PL_KEY_RAW_SHARE) {
        CHECK_OK(pl_api_write_descriptor(inner, &d->m));
        const struct pl_api_descriptor_file m = {.descriptor = pl_wr_span(inner), .mac = {d->mac}};
        CHECK_OK(pl_api_write_descriptor_file(file, &m));
    } else {
        const struct pl_descriptor m = {
            .type = d->type, .m = d->m, .prior_versions = d->prior_versions};
        CHECK_OK(pl_descriptor_write(file, &m, d->vault, d->m.vaults.n));
    }
    return pl_wr_span(file);
}

void draft_describe(const struct draft *d, size_t i, const char *state)
{
    const struct pl_api_key_statement *said = &d->said[i];
    const struct pl_api_key_version first = {
        .version = 1, .has_public_key = said->has_public_key, .public_key = said->public_key};
    struct pl_api_key m = {.has_commitment = true,
                           .custody = PL_API_CUSTODY_IN_VAULT,
                           .memory = 1,
                           .origin = 1,
                           .state = state,
                           .statement = draft_statement(d, i),
                           .type = said->type,
                           .has_versions = true,
                           .versions = {&first, 1}};
    struct pl_wr *body = client_buffer();
    memcpy(m.commitment, said->commitment, sizeof(m.commitment));
    CHECK_OK(pl_api_write_key(body, &m));
    client.answer[i] = (struct canned){PL_OK, .body = pl_wr_span(body)};
}

/* ---- Rounds ---------------------------------------------------------------------------------- */

static struct pl_hsm_result *answer_of(size_t i)
{
    const struct canned *a = &client.answer[i];
    struct pl_hsm_result *r =
        a->error == PL_OK ? pl_result_new(a->body, 0) : pl_result_failed(a->error, "");
    r->diagnosis.cause = a->cause;
    return r;
}

static pl_err answer_round(struct pl_round *r)
{
    for (size_t i = 0; i < LISTED && !r->stop; i++) {
        if (!(r->vaults >> i & 1))
            continue;
        r->answer[i] = answer_of(i);
        const pl_err e = r->answer[i]->error;
        if (r->claims)
            r->claims[i].report_data[0] = client.answer[i].process;
        if (r->self && !pl_code_is_silence(pl_err_code(e))) {
            const struct pl_priv key = numbered_key((uint8_t)(i + 1));
            PL_TRY(pl_priv_public(client.app.crypto, &r->self[i].use[PL_USE_ATTESTATION], &key));
        }
        if (r->report) {
            r->report->vaults = i + 1;
            r->report->vault[i] =
                (struct pl_report_vault){.step = PL_STEP_VERIFIED, .why = e == PL_OK ? NULL : e};
        }
        if (r->answered)
            r->answered(r, i);
    }
    return PL_OK;
}

MOCK(pl_err, pl_round_run, (struct pl_round * r, struct pl_hsm *hsm))
{
    (void)hsm;
    return answer_round(r);
}

MOCK(pl_err, pl_round_run_as,
     (struct pl_round * r, struct pl_app *app, const struct pl_anchor *anchor))
{
    (void)app, (void)anchor;
    return answer_round(r);
}

MOCK(pl_err, pl_round_get,
     (struct pl_round * r, struct pl_hsm *hsm, const struct pl_place *place, size_t n))
{
    (void)hsm, (void)place, (void)n;
    return answer_round(r);
}

MOCK(pl_err, pl_hsm_exchange,
     (struct pl_hsm * hsm, struct pl_exchange *x, struct pl_hsm_result **out))
{
    (void)hsm, (void)x;
    return pl_result_deliver(out, answer_of(0));
}

TEST_MAIN()
