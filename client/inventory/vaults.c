/* The vaults of a report: whether they serve, and how many of them their witnesses can spare. */
#include "client/inventory/health.h"
#include "client/vault_list/team.h"
#include "ledger/note.h"
#include "platform/net/calls.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REQUESTS_MAX = 4100 }; /* to one vault; a full one lists its keys in 4096 pages */

struct asking {
    struct pl_health *report;
    struct pl_health_vault **vault; /* those of this round */
    pl_health_take *take;
    void *arg;
};

struct pl_health_vault *pl_health_vault_of(const struct pl_health *h,
                                           const uint8_t vault_id[static PL_ID_BYTES])
{
    for (size_t i = 0; i < h->vaults; i++)
        if (memcmp(h->vault[i]->place.vault_id, vault_id, PL_ID_BYTES) == 0)
            return h->vault[i];
    return NULL;
}

pl_err pl_health_vault(struct pl_health_vault **out, struct pl_health *h,
                       const struct pl_place *place)
{
    /* Descriptors can name any number of unlisted vaults, so beyond a limit those share one row. */
    static const struct pl_place unlisted;
    const struct pl_vault_list *list = h->hsm->anchor->list;
    *out = pl_health_vault_of(h, place->vault_id);
    if (!*out && h->vaults >= PL_HEALTH_VAULTS_MAX / 2 && list &&
        !pl_vault_list_find(list, place->vault_id)) {
        place = &unlisted;
        *out = pl_health_vault_of(h, place->vault_id);
    }
    if (*out)
        return PL_OK;
    PL_REQUIRE(h->vaults < PL_HEALTH_VAULTS_MAX, LIST_LONG);
    *out = pl_health_alloc(h, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    **out = (struct pl_health_vault){.place = *place,
                                     .error = place == &unlisted ? PL_FAIL(VAULT_UNLISTED) : PL_OK,
                                     .detail = ""};
    h->vault[h->vaults++] = *out;
    return PL_OK;
}

static bool answered(struct pl_round *r, size_t i)
{
    const struct asking *a = r->user;
    struct pl_health_vault *v = a->vault[i];
    v->path[0] = '\0';
    if (r->answer[i]->error == PL_OK) {
        memcpy(v->operator_id, r->self[i].operator_id, sizeof(v->operator_id));
        v->vendor = pl_claims_vendor(&r->claims[i]);
        if (!v->claims)
            v->claims = pl_health_copy(a->report, &r->claims[i], sizeof(r->claims[i]));
        v->certified_s = r->claims[i].certified_s;
        const struct pl_span platform =
            pl_span(r->claims[i].platform_id, r->claims[i].platform_id_n);
        a->report->no_memory |= pl_sha256_one(a->report->crypto, v->machine, platform) != PL_OK;
    }
    v->error = ++v->requests > REQUESTS_MAX ? PL_FAIL(LIST_LONG) : a->take(a->arg, v, r->answer[i]);
    if (v->error != PL_OK && r->answer[i]->error != PL_OK)
        v->detail = pl_health_text(a->report, "%s", pl_hsm_result_detail(r->answer[i]));
    return v->error == PL_OK && v->path[0];
}

pl_err pl_health_ask(struct pl_health *h, pl_health_take *take, void *arg)
{
    struct pl_replica *replica = pl_health_alloc(h, PL_VAULTS_MAX * sizeof(*replica));
    struct pl_round_request each[PL_VAULTS_MAX] = {0};
    struct pl_vault_self *self = pl_health_alloc(h, PL_VAULTS_MAX * sizeof(*self));
    struct pl_claims *claims PL_CLEANUP(pl_heap_cleanup) = calloc(h->vaults + 1, sizeof(*claims));
    PL_REQUIRE(replica && self && claims, NO_MEMORY);
    for (size_t first = 0; first < h->vaults; first += PL_VAULTS_MAX) {
        struct asking a = {.report = h, .vault = &h->vault[first], .take = take, .arg = arg};
        struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = replica,
                                                       .method = "GET",
                                                       .each = each,
                                                       .deadline_ms = h->deadline_ms,
                                                       .as = PL_AS_OWNER,
                                                       .answered = answered,
                                                       .self = self,
                                                       .claims = claims,
                                                       .user = &a};
        for (size_t i = 0; i < PL_VAULTS_MAX && first + i < h->vaults; i++) {
            replica[i] = (struct pl_replica){.place = a.vault[i]->place};
            each[i].path = a.vault[i]->path;
            each[i].as = a.vault[i]->inspected ? PL_AS_INSPECTOR
                         : a.vault[i]->leaving ? PL_AS_SURVEYOR
                                               : PL_AS_OWNER;
            r.vaults |= (uint64_t)(a.vault[i]->error == PL_OK && a.vault[i]->path[0]) << i;
        }
        PL_TRY(pl_round_run(&r, h->hsm));
    }
    return PL_OK;
}

static void take_clock(struct pl_host_health *host, const struct pl_api_status *m)
{
    const struct pl_api_health *health = m->health.n ? m->health.v : NULL;
    int64_t own_s, its_s = m->now_earliest;
    if (m->has_now_latest)
        its_s += (m->now_latest - m->now_earliest) / 2;
    if (health && health->has_clock)
        its_s = health->clock;
    /* Witnessed time stands still while the witnesses are away. */
    const bool runs =
        m->has_now_latest || m->state == PL_API_VAULT_SERVING || (health && health->has_clock);
    host->has_clock = runs && its_s > 0 && pl_clock_wall(&own_s) == PL_OK;
    host->ahead_s = host->has_clock ? its_s - own_s : 0;
    host->floor_s = health ? health->floor : 0;
    host->floor_ahead_s = host->has_clock && host->floor_s ? host->floor_s - its_s : 0;
}

static void take_host(struct pl_host_health *host, const struct pl_api_status *m)
{
    const struct pl_api_health *health = m->health.n ? m->health.v : NULL;
    take_clock(host, m);
    if (!health)
        return;
    host->reported = true;
    host->cause = health->cause;
    host->restarting = health->restarting;
    host->has_space = health->has_free_mib;
    host->free_mib = health->free_mib;
    host->silents = health->silent.n < PL_VAULTS_MAX ? health->silent.n : PL_VAULTS_MAX;
    for (size_t i = 0; i < host->silents; i++)
        host->silent[i] = health->silent.v[i];
}

static bool has_bad_disk(const struct pl_host_health *host)
{
    return host->cause == PL_API_LOCK_DISK_FULL || host->cause == PL_API_LOCK_DISK_ERROR;
}

pl_err pl_vault_take_status(struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_status m;
    PL_TRY(r->error);
    PL_TRY(pl_parse(&parsed, PL_API_status, &m, pl_result_span(r)));
    v->answered = true;
    take_host(&v->host, &m);
    v->host_readable = m.memory == PL_API_MEMORY_HOST_READABLE;
    memcpy(v->config_root, m.config_root, sizeof(v->config_root));
    v->witnesses = (unsigned)m.witnesses;
    v->witnesses_needed = (unsigned)m.witnesses_needed;
    if (m.state == PL_API_VAULT_SERVING || m.state == PL_API_VAULT_DRAINING)
        return PL_OK;
    PL_REQUIRE(m.state != PL_API_VAULT_UNBORN, UNBORN);
    PL_REQUIRE(m.state != PL_API_VAULT_ROLLED_BACK, LOG_ROLLED_BACK);
    PL_REQUIRE(!has_bad_disk(&v->host), LOG_LOCKED);
    return m.has_witnesses ? PL_FAIL(WITNESSES_AWAY) : PL_FAIL(LOG_LOCKED);
}

static pl_err take_status(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    (void)arg;
    return pl_vault_take_status(v, r);
}

static pl_err take_checkpoint(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    const struct pl_health *h = arg;
    char origin[PL_ORIGIN_LEN + 1];
    for (size_t i = 0; r->error == PL_OK && i < h->vaults; i++) {
        pl_vault_origin(origin, h->vault[i]->place.vault_id);
        v->witnessed_by_peers |= h->vault[i] != v && strstr((const char *)r->bytes, origin);
    }
    return PL_OK;
}

/* A customer does not ask such a vault, but the team's roster may accept it as a witness. */
static bool is_only_unaccepted(const struct pl_health *h, const struct pl_health_vault *v)
{
    const enum pl_code code = pl_err_code(v->error);
    return h->hsm->anchor->customer &&
           (code == PL_E_PROFILE_MEASUREMENT || code == PL_E_VAULT_UNSEALED);
}

/* Vaults that witness each other need a quorum of themselves, whatever a key's threshold is. A
 * status does not name the witnesses, so each member that is down is assumed to be one. The quorum
 * counts as lost only if the witnesses are exactly as many as the other members. */
static void count_witnesses(struct pl_health *h)
{
    int members = 0, down = 0;
    for (size_t i = 0; i < h->vaults; i++) {
        members += h->vault[i]->member;
        down +=
            h->vault[i]->member && !h->vault[i]->answered && !is_only_unaccepted(h, h->vault[i]);
    }
    for (size_t i = 0; i < h->vaults; i++) {
        const struct pl_health_vault *v = h->vault[i];
        int spare = pl_witness_margin(v->witnesses + 1, v->witnesses_needed) - down;
        if (spare < 0 && (int)v->witnesses != members - 1)
            spare = 0;
        if (v->witnessed_by_peers && spare < h->witness_margin)
            h->witness_margin = spare;
    }
}

static pl_err ask_status(struct pl_health *h)
{
    for (size_t i = 0; i < h->vaults; i++)
        if (!h->vault[i]->answered)
            (void)snprintf(h->vault[i]->path, sizeof(h->vault[i]->path), "/v1/status");
    return pl_health_ask(h, take_status, NULL);
}

/* ---- Vaults that bind no session ------------------------------------------------------------- */

static bool read_host(struct pl_health_vault *v, struct pl_span status)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_status m;
    if (pl_parse(&parsed, PL_API_status, &m, status) != PL_OK ||
        memcmp(m.vault_id, v->place.vault_id, PL_ID_BYTES) != 0)
        return false;
    take_host(&v->host, &m);
    return true;
}

/* A vault that waits for its witnesses can still say why, and which of them are silent. */
static pl_err take_starting(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    (void)arg;
    v->inspected = false;
    if (r->error == PL_OK)
        (void)read_host(v, pl_result_span(r));
    return PL_FAIL(WITNESSES_AWAITED);
}

/* A vault that cannot write its log takes no configuration, however often that is sent. */
static pl_err take_unconfigured(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    const struct pl_host_health before = v->host;
    (void)arg;
    v->inspected = false;
    if (r->error == PL_OK && read_host(v, pl_result_span(r)) && has_bad_disk(&v->host))
        return PL_FAIL(LOG_LOCKED);
    v->host = before;
    return PL_FAIL(PROFILE_CONFIG_ROOT);
}

/* Asks the members that have failed with this code for their status. */
static pl_err inspect(struct pl_health *h, enum pl_code code, pl_health_take *take)
{
    for (size_t i = 0; i < h->summary.members; i++) {
        struct pl_health_vault *v = h->vault[i];
        if (pl_err_code(v->error) != code)
            continue;
        v->inspected = true;
        v->error = PL_OK;
        (void)snprintf(v->path, sizeof(v->path), "/v1/status");
    }
    return pl_health_ask(h, take, NULL);
}

/* A certificate is made by one side's clock and judged by the other's. A vault that refuses one
 * just closes the connection. The clock of another vault at the address explains nothing. */
static bool may_be_clock(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_NET_CLOSED ||
           (pl_err_class(e) == PL_C_PEER && code != PL_E_VAULT_OTHER &&
            !pl_err_is_about(e, PL_TOPIC_NETWORK)) ||
           code == PL_E_EVIDENCE_TIME;
}

static void take_public_status(void *vaults, size_t i, const struct pl_response *r, pl_err why)
{
    struct pl_health_vault *v = ((struct pl_health_vault **)vaults)[i];
    (void)why;
    if (r && r->status == 200 && read_host(v, r->body) && pl_clock_differs(v) &&
        pl_vault_is_silent(v)) {
        v->error = PL_FAIL(TLS_LEAF_TIME);
        v->detail = "";
    }
}

/* Reads the time from the public status, without any certificate. That answer is not authenticated,
 * and only changes how the failure is explained. */
static pl_err read_refusers_clocks(struct pl_health *h)
{
    struct pl_health_vault *asked[PL_CALLS_MAX];
    struct pl_calls calls PL_CLEANUP(pl_calls_close) = {
        .request = {.method = PL_LIT("GET"), .path = PL_LIT("/v1/status")},
        .answered = take_public_status,
        .arg = (void *)asked};
    size_t n = 0;
    for (size_t i = 0; i < h->summary.members && n < PL_CALLS_MAX; i++)
        if (!h->vault[i]->answered && may_be_clock(h->vault[i]->error))
            asked[n++] = h->vault[i];
    if (n == 0)
        return PL_OK;
    PL_TRY(pl_calls_open(&calls, h->crypto));
    for (size_t i = 0; i < n; i++)
        pl_calls_start(&calls, i, asked[i]->place.endpoint);
    pl_client_run(calls.client, NULL, NULL, PL_CALL_CONNECT_MS + PL_CALL_MS);
    return PL_OK;
}

pl_err pl_health_check_hosts(struct pl_health *h)
{
    PL_TRY(inspect(h, PL_E_WITNESSES_AWAITED, take_starting));
    PL_TRY(inspect(h, PL_E_PROFILE_CONFIG_ROOT, take_unconfigured));
    return read_refusers_clocks(h);
}

/* ---- All vaults ------------------------------------------------------------------------------ */

pl_err pl_health_check_vaults(struct pl_health *h)
{
    bool witnessed = false;
    PL_TRY(ask_status(h));
    for (size_t i = 0; i < h->vaults; i++) {
        witnessed |= h->vault[i]->witnesses > 0;
        h->vault[i]->member = h->hsm->places == 0;
    }
    if (!witnessed)
        return PL_OK;
    for (size_t i = 0; i < h->hsm->places; i++) {
        struct pl_health_vault *v;
        PL_TRY(pl_health_vault(&v, h, &h->hsm->place[i]));
        v->member = true;
    }
    PL_TRY(ask_status(h));
    for (size_t i = 0; i < h->vaults; i++)
        if (h->vault[i]->witnesses)
            (void)snprintf(h->vault[i]->path, sizeof(h->vault[i]->path), "/log/checkpoint");
    PL_TRY(pl_health_ask(h, take_checkpoint, h));
    count_witnesses(h);
    return PL_OK;
}
