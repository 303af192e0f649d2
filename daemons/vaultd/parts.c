/* The file root.parts: "PLPARTS1", a signed_parts, and the root sealed under the key that those
 * parts open; the last two each follow their 32-bit length. With a generation, an HMAC of the
 * signed_parts follows, because a former quorum could sign parts that name its own keys.
 *
 * A log secret is used only after the parts include it. The root names the roster under which its
 * newest secret was generated, and no parts are made under an older or a forked one. A host that
 * rolls the log back therefore cannot have a newer root dealt to former custodians. */
#include "generation.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    FILE_BYTES = PL_PARTS_BYTES + PL_ROOT_BLOB_MAX + 64,
    ARENA_BYTES = 128 * 1024,
    FETCH_MS = 3000,
    RETRY_MAX_MS = 8000,
    REFRESH_MS = 3600 * 1000, /* a peer may gain or lose its hybrid key in an update */
};

#define MAGIC PL_LIT("PLPARTS1")

static void file_path(char out[static PATH_MAX], const struct vaultd *vd)
{
    snprintf(out, PATH_MAX, "%s/root.parts", vd->opt.dir);
}

/* Takes the file's bytes over. */
static pl_err use_file(struct vaultd *vd, struct pl_crypto *c, struct pl_wr *file)
{
    struct pl_rd r = pl_rd(pl_wr_span(file));
    struct pl_parts parts;
    const struct pl_span magic = pl_rd_bytes(&r, MAGIC.n), text = pl_rd_vec(&r, PL_PARTS_BYTES);
    const struct pl_span root = pl_rd_vec(&r, PL_ROOT_BLOB_MAX);
    const struct pl_span mac = pl_rd_bytes(&r, pl_rd_left(&r) ? PL_SHA256_BYTES : 0);
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && pl_span_eq(magic, MAGIC), UNLOCK_PARTS);
    PL_TRY(pl_parts_load(&parts, c, text));
    pthread_mutex_lock(&vd->parts.mutex);
    pl_parts_free(&vd->parts.now);
    pl_wr_free(&vd->parts.file);
    vd->parts.now = parts;
    vd->parts.file = *file;
    vd->parts.root = root;
    vd->parts.mac = mac;
    pthread_mutex_unlock(&vd->parts.mutex);
    *file = (struct pl_wr){0};
    return PL_OK;
}

void parts_load(struct vaultd *vd)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    char path[PATH_MAX];
    file_path(path, vd);
    pl_err e = pl_file_read(&file, path, FILE_BYTES);
    if (e == PL_OK)
        e = use_file(vd, vd->crypto, &file);
    if (e != PL_OK && pl_err_code(e) != PL_E_FILE_MISSING)
        pl_event_error("root-parts", path, e);
}

void parts_free(struct vaultd *vd)
{
    pl_parts_free(&vd->parts.now);
    pl_wr_free(&vd->parts.file);
}

pl_err parts_erase(const struct vaultd *vd)
{
    char path[PATH_MAX];
    file_path(path, vd);
    return unlink(path) == 0 || errno == ENOENT ? PL_OK : pl_file_err(errno);
}

/* A host can invent a root with its parts, and whoever has opened a root can invent its log. They
 * cannot sign another team's rosters, which the replay has verified, or change a sealed operator.
 */
pl_err parts_check_root(struct vaultd *vd)
{
    struct pl_config *config = pl_vault_config(vd->vault), *next = pl_vault_next(vd->vault);
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(vd->vault));
    const bool of_operator = (!config || pl_config_unlocks(config, &vd->self)) &&
                             (!next || pl_config_unlocks(next, &vd->self));
    const bool listed = config && pl_roster_vault(roster, vd->self.vault_id) &&
                        memcmp(roster->team, config->authority.team, sizeof(roster->team)) == 0;
    pl_config_put(config);
    pl_config_put(next);
    if (vd->opened != PL_API_UNLOCK_SEAL)
        PL_REQUIRE(of_operator && listed, UNLOCK_PARTS);
    PL_REQUIRE(of_operator || !pl_operator_unlocks(vd->self.operator_id), CONFIG_OPERATOR);
    return PL_OK;
}

/* ---- Renewing -------------------------------------------------------------------------------- */

struct renewal {
    struct vaultd *vd;
    struct pl_crypto *c;
    struct pl_roster *roster;                   /* NULL: this vault makes no parts now */
    const struct pl_own_generation *generation; /* of that roster */
    bool has_mutex;                             /* the caller holds that of the state */
    uint8_t config_root[32], machine[32];
    bool has_machine, changed;
    /* The roster's other vaults; `known` says for which of them `peer` has a key. */
    const struct pl_api_team_vault *listed[PL_PARTS_PEERS];
    struct pl_parts_peer peer[PL_PARTS_PEERS];
    bool known[PL_PARTS_PEERS];
    size_t peers;
    struct pl_locked locked;
    struct pl_arena secrets;
    pl_err missing; /* why a peer has no part */
};

static void renewal_free(struct renewal **k)
{
    if (!*k)
        return;
    if (!(*k)->has_mutex)
        pthread_mutex_lock(&(*k)->vd->mutex);
    pl_roster_put((*k)->roster);
    if (!(*k)->has_mutex)
        pthread_mutex_unlock(&(*k)->vd->mutex);
    pl_locked_unmap(&(*k)->locked);
    free(*k);
}

/* Under the mutex, as is the next. True at a start, or after a generation has failed. */
static bool awaits_generation(const struct vaultd *vd)
{
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(vd->vault));
    const struct pl_own_generation *g = pl_generation_newest(vd->keys);
    return pl_roster_has_annex(roster) &&
           (!g || g->claim.number != vd->root->generation.number ||
            memcmp(g->claim.basis[0], roster->basis, sizeof(roster->basis)) != 0);
}

static bool may_deal(struct vaultd *vd, const struct pl_config *config)
{
    const struct pl_chain *chain = pl_vault_rosters(vd->vault);
    const struct pl_roster *roster = pl_chain_head(chain);
    return pl_config_unlocks(config, &vd->self) && pl_roster_vault(roster, vd->self.vault_id) &&
           !awaits_generation(vd) && roster->m.serial >= vd->root->roster_serial &&
           (!vd->root->roster_serial || pl_chain_has_basis(chain, vd->root->roster_basis));
}

static pl_err authenticate(uint8_t out[static 32], struct pl_crypto *c,
                           const struct pl_own_generation *g, struct pl_span text)
{
    const struct pl_span parts[] = {PL_LIT("pleiad own parts 1"), text};
    return pl_hmac(c, out, PL_ARR(g->secret), parts, 2);
}

/* Only parts that this generation made are a source of keys. Under the parts' mutex. */
static const struct pl_parts *own_parts(const struct vaultd *vd, struct pl_crypto *c,
                                        const struct pl_own_generation *g)
{
    const struct pl_parts *parts = &vd->parts.now;
    uint8_t mac[PL_SHA256_BYTES];
    if (!parts->memory || !parts->m.has_machine ||
        memcmp(parts->m.vault_id, vd->self.vault_id, 32) != 0)
        return NULL;
    return !g || (authenticate(mac, c, g, parts->text) == PL_OK && vd->parts.mac.n == sizeof(mac) &&
                  pl_ct_eq(vd->parts.mac.p, mac, sizeof(mac)))
               ? parts
               : NULL;
}

static void list_peer(struct renewal *k, const struct pl_parts *old,
                      const struct pl_api_team_vault *v)
{
    const struct pl_api_root_part *part = old ? pl_parts_find(old, v->vault_id) : NULL;
    struct pl_parts_peer *peer = &k->peer[k->peers];
    k->listed[k->peers] = v;
    k->known[k->peers++] = part != NULL;
    if (!part)
        return;
    memcpy(peer->vault_id, part->holder, sizeof(peer->vault_id));
    peer->not_after_s = part->not_after;
    peer->key.kem = part->hybrid ? PL_HPKE_HYBRID : PL_HPKE_X25519;
    memcpy(peer->key.key, part->key.p, part->key.n);
    k->known[k->peers - 1] = !part->hybrid || pl_has_post_quantum(k->c);
    k->changed |= strcmp(part->endpoint, v->endpoint) != 0;
}

static void compare(struct renewal *k, const struct pl_parts *old)
{
    const struct vaultd *vd = k->vd;
    const struct pl_api_roster *m = &k->roster->m;
    for (size_t i = 0; i < m->vaults.n && k->peers < PL_PARTS_PEERS; i++)
        if (memcmp(m->vaults.v[i].vault_id, vd->self.vault_id, 32) != 0)
            list_peer(k, old, &m->vaults.v[i]);
    k->has_machine = old != NULL;
    if (old)
        memcpy(k->machine, old->m.machine, sizeof(k->machine));
    k->changed |= !old || !pl_parts_fit_custodians(old, k->roster) ||
                  pl_parts_listed_peers(old, k->roster) != old->m.peers.n ||
                  old->m.peer_quorum != pl_peer_quorum(m->vaults.n) ||
                  memcmp(old->m.basis, k->roster->basis, 32) != 0 ||
                  memcmp(old->m.config_root, k->config_root, 32) != 0;
}

static pl_err begin(struct renewal **out, struct vaultd *vd, struct pl_crypto *c, bool has_mutex)
{
    struct renewal *k = *out = calloc(1, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    k->vd = vd;
    k->c = c;
    k->missing = PL_OK;
    k->has_mutex = has_mutex;
    if (!has_mutex)
        pthread_mutex_lock(&vd->mutex);
    struct pl_config *config = pl_vault_config(vd->vault);
    if (may_deal(vd, config)) {
        k->roster = pl_vault_roster(vd->vault);
        k->generation = pl_generation_newest(vd->keys);
        memcpy(k->config_root, config->root, sizeof(k->config_root));
    }
    pl_config_put(config);
    if (!has_mutex)
        pthread_mutex_unlock(&vd->mutex);
    if (!k->roster)
        return PL_OK;
    pthread_mutex_lock(&vd->parts.mutex);
    compare(k, own_parts(vd, c, k->generation));
    pthread_mutex_unlock(&vd->parts.mutex);
    PL_TRY(pl_locked_map(&k->locked, ARENA_BYTES));
    k->secrets = pl_locked_arena(&k->locked);
    return PL_OK;
}

static pl_err put_parts(struct pl_wr *out, struct renewal *k, const uint8_t *key,
                        const uint8_t *entropy, uint8_t out_mac[static 32])
{
    struct pl_wr key_list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_LIST_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PARTS_BYTES);
    const struct vaultd *vd = k->vd;
    PL_TRY(pl_key_list_make(k->c, &key_list, &vd->self, &vd->keys->identity));
    struct pl_parts_order order = {.self = &vd->self,
                                   .attestation = &vd->keys->use[PL_USE_ATTESTATION],
                                   .key_list = pl_wr_span(&key_list),
                                   .roster = k->roster,
                                   .config_root = k->config_root,
                                   .machine = k->machine,
                                   .peer = k->peer,
                                   .date_s = vaultd_clock_s(),
                                   .key = key,
                                   .entropy = entropy};
    for (size_t i = 0; i < k->peers; i++)
        if (k->known[i])
            k->peer[order.peers++] = k->peer[i];
    PL_TRY(pl_entropy(order.salt, sizeof(order.salt)));
    PL_TRY(pl_parts_make(&text, k->c, &order, &k->secrets));
    pl_wr_vec(out, pl_wr_span(&text));
    return k->generation ? authenticate(out_mac, k->c, k->generation, pl_wr_span(&text)) : PL_OK;
}

static pl_err write_file(struct renewal *k)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    uint8_t *key = pl_arena_take(&k->secrets, 2 * (size_t)PL_PART_BYTES);
    uint8_t blob[PL_ROOT_BLOB_MAX], salt[PL_EPOCH_SALT_BYTES], mac[PL_SHA256_BYTES] = {0};
    char path[PATH_MAX];
    PL_REQUIRE(key, NO_MEMORY);
    PL_TRY(pl_entropy(key, 2 * (size_t)PL_PART_BYTES));
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    PL_TRY(pl_root_seal(k->c, blob, k->vd->root, key, salt, "parts"));
    pl_wr_bytes(&file, MAGIC);
    PL_TRY(put_parts(&file, k, key, key + PL_PART_BYTES, mac));
    pl_wr_vec(&file, pl_span(blob, pl_root_blob_bytes(k->vd->root)));
    pl_wr_bytes(&file, pl_span(mac, k->generation ? sizeof(mac) : 0));
    PL_TRY(pl_wr_end(&file));
    file_path(path, k->vd);
    PL_TRY(pl_file_write(path, pl_wr_span(&file), 0600, PL_FILE_REPLACE));
    PL_TRY(use_file(k->vd, k->c, &file));
    const struct pl_api_root_parts *m = &k->vd->parts.now.m;
    pl_event(PL_LOG_INFO, "root-parts", "peers", pl_num(m->peers.n), "custodians",
             pl_num(m->custodians.n), NULL);
    return PL_OK;
}

/* A new secret keeps the previous build, and former administrators and custodians, from reading
 * what the vault writes from now on. */
void parts_choose_renewal(struct vaultd *vd, struct pl_store_renewal *how)
{
    struct pl_config *config = pl_vault_config(vd->vault);
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(vd->vault));
    if (awaits_generation(vd)) /* which brings its own; the present parts must fit until then */
        how->next_epoch = 0;
    if (may_deal(vd, config)) {
        how->roster_serial = roster->m.serial;
        how->roster_basis = roster->basis;
        how->at_once = vd->opened != PL_API_UNLOCK_SEAL ||
                       memcmp(roster->basis, vd->root->roster_basis, 32) != 0;
    }
    pl_config_put(config);
}

pl_err parts_start(struct vaultd *vd)
{
    struct renewal *k PL_CLEANUP(renewal_free) = NULL;
    pl_err e = begin(&k, vd, vd->crypto, false);
    if (e == PL_OK && k->roster && k->has_machine)
        e = write_file(k);
    if (e != PL_OK)
        pl_event_error("root-parts", "root.parts", e);
    return e;
}

/* ---- Generations ----------------------------------------------------------------------------- */

void parts_hold_files(struct vaultd *vd)
{
    while (sem_wait(&vd->files) != 0)
        PL_ASSERT(errno == EINTR);
}

bool parts_exist(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->parts.mutex);
    const bool exist = vd->parts.now.memory != NULL;
    pthread_mutex_unlock(&vd->parts.mutex);
    return exist;
}

pl_err parts_find_machine(struct vaultd *vd, struct pl_crypto *c, uint8_t out[static 32])
{
    struct pl_wr leaf PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RATLS_MAX);
    struct pl_claims claims;
    struct pl_interval now;
    pthread_mutex_lock(&vd->quote_mutex);
    pl_wr_bytes(&leaf, pl_wr_span(&vd->leaf.der));
    pthread_mutex_unlock(&vd->quote_mutex);
    PL_TRY(vaultd_claims_early(vd, c, &claims, &now, pl_wr_span(&leaf)));
    return pl_machine_digest(c, out, &claims);
}

pl_err parts_begin_generation(struct vaultd *vd, struct pl_crypto *c, const uint8_t *machine)
{
    struct renewal *k PL_CLEANUP(renewal_free) = NULL;
    PL_TRY(begin(&k, vd, c, true));
    if (!k->roster || !machine)
        return parts_erase(vd);
    memcpy(k->machine, machine, sizeof(k->machine));
    return write_file(k);
}

pl_err parts_complete(struct vaultd *vd)
{
    const struct pl_own_generation *g = pl_generation_newest(vd->keys);
    uint8_t machine[32];
    if (!g || !parts_exist(vd) || own_parts(vd, vd->crypto, g))
        return PL_OK;
    const bool has_machine = parts_find_machine(vd, vd->crypto, machine) == PL_OK;
    const pl_err e = parts_begin_generation(vd, vd->crypto, has_machine ? machine : NULL);
    if (e != PL_OK)
        pl_event_error("root-parts", "root.parts", e);
    return e;
}

/* ---- While the vault serves ------------------------------------------------------------------ */

static pl_err claims_of(void *arg, struct pl_claims *out, struct pl_span certificate)
{
    const struct renewal *k = arg;
    return vaultd_claims(k->vd, k->c, NULL, out, certificate);
}

static void line_of(void *arg, struct pl_vault_line *out, const uint8_t vault_id[static 32])
{
    lines_get(out, ((struct renewal *)arg)->vd, vault_id);
}

static pl_err find_machine(struct renewal *k)
{
    uint8_t machine[32];
    PL_TRY(parts_find_machine(k->vd, k->c, machine));
    k->changed |= memcmp(machine, k->machine, sizeof(machine)) != 0;
    memcpy(k->machine, machine, sizeof(machine));
    k->has_machine = true;
    return PL_OK;
}

static void take_offer(void *arg, size_t i, const struct pl_response *a, pl_err e)
{
    struct renewal *k = arg;
    const struct pl_env env = {.crypto = k->c,
                               .self = &k->vd->self,
                               .secrets = &k->secrets,
                               .now = vaultd_now(k->vd),
                               .vault_claims = claims_of,
                               .vault_line = line_of,
                               .vault_claims_arg = k};
    struct pl_parts_peer peer;
    if (a)
        e = a->status == 200 ? pl_peer_read(&peer, &env, k->roster, k->listed[i]->vault_id, a->body)
                             : PL_FAIL(VAULT_ANSWER);
    if (e != PL_OK && !k->known[i])
        k->missing = e;
    if (!a || e != PL_OK)
        return;
    /* A peer keeps only its last generations, so its part moves to its newest key. */
    if (k->known[i] && k->peer[i].key.kem == peer.key.kem &&
        (!k->generation || memcmp(k->peer[i].key.key, peer.key.key, PL_X25519_BYTES) == 0))
        return;
    k->peer[i] = peer;
    k->known[i] = k->changed = true;
}

static pl_err fetch_keys(struct renewal *k, bool all)
{
    struct pl_calls calls PL_CLEANUP(pl_calls_close) = {
        .request = {.method = PL_LIT("GET"), .path = PL_LIT("/v1/import-key?hybrid")},
        .answered = take_offer,
        .arg = k};
    if (!all && !memchr(k->known, false, k->peers))
        return PL_OK;
    PL_TRY(pl_calls_open(&calls, k->c));
    for (size_t i = 0; i < k->peers; i++)
        if (all || !k->known[i])
            pl_calls_start(&calls, i, k->listed[i]->endpoint);
    pl_client_run(calls.client, NULL, NULL, FETCH_MS);
    if (k->missing == PL_OK && memchr(k->known, false, k->peers))
        k->missing = PL_FAIL(NET_DEADLINE);
    return PL_OK;
}

/* The holders were chosen for one generation, and must not get the next. */
static pl_err write_unless_outdated(struct renewal *k)
{
    struct vaultd *vd = k->vd;
    parts_hold_files(vd);
    pthread_mutex_lock(&vd->mutex);
    const bool outdated = awaits_generation(vd) || k->generation != pl_generation_newest(vd->keys);
    pthread_mutex_unlock(&vd->mutex);
    const pl_err e = outdated ? PL_FAIL(GENERATION_AWAITED) : write_file(k);
    sem_post(&vd->files);
    return e;
}

static pl_err renew(struct vaultd *vd, struct pl_crypto *c, bool refresh)
{
    struct renewal *k PL_CLEANUP(renewal_free) = NULL;
    PL_TRY(begin(&k, vd, c, false));
    PL_REQUIRE(k->roster, UNLOCK_UNLISTED);
    const pl_err e = refresh || !k->has_machine ? find_machine(k) : PL_OK;
    if (!k->has_machine)
        return e;
    PL_REQUIRE(!k->generation || k->generation->accepted, GENERATION_STALE);
    PL_TRY(fetch_keys(k, refresh));
    PL_TRY(k->changed ? write_unless_outdated(k) : PL_OK);
    return k->missing;
}

void parts_step(struct vaultd *vd, struct pl_crypto *c)
{
    struct parts *p = &vd->parts;
    const uint64_t serial = atomic_load(&vd->roster_serial);
    const int64_t now_ms = pl_clock_mono_ms();
    if (atomic_exchange(&p->outdated, false)) {
        p->serial = 0;
        p->refresh_ms = now_ms;
    }
    if (!pl_config_unlocks(vd->config, &vd->self) || (serial == p->serial && now_ms < p->due_ms))
        return;
    const bool refresh = now_ms >= p->refresh_ms;
    const pl_err e = renew(vd, c, refresh);
    if (e != PL_OK && pl_err_code(e) != atomic_load(&p->problem))
        pl_event(PL_LOG_WARN, "root-parts", "code", pl_code_name(pl_err_code(e)), "text",
                 pl_code_text(pl_err_code(e)), NULL);
    atomic_store(&p->problem, pl_err_code(e));
    p->pause_ms = serial != p->serial || e == PL_OK ? UPKEEP_MS / 2 : 2 * p->pause_ms;
    p->pause_ms = p->pause_ms < RETRY_MAX_MS ? p->pause_ms : RETRY_MAX_MS;
    p->serial = serial;
    p->refresh_ms = refresh ? now_ms + REFRESH_MS : p->refresh_ms;
    p->due_ms = e == PL_OK ? p->refresh_ms : now_ms + p->pause_ms;
}

/* BUG, which is zero, stands for "not looked at yet". */
static bool has_problem(enum pl_code code) { return code != PL_E_OK && code != PL_E_BUG; }

pl_err parts_status(struct worker *w, struct pl_wr *body)
{
    struct vaultd *vd = w->vd;
    const enum pl_code problem = atomic_load(&vd->parts.problem);
    pthread_mutex_lock(&vd->parts.mutex);
    const struct pl_api_unlock_status m = {
        .has_parts = own_parts(vd, w->env.crypto, pl_generation_newest(vd->keys)) != NULL,
        .parts = vd->parts.now.text,
        .has_problem = has_problem(problem),
        .problem = pl_code_name(problem),
        .unlockable = pl_config_unlocks(vd->config, &vd->self)};
    const pl_err e = pl_api_write_unlock_status(body, &m);
    pthread_mutex_unlock(&vd->parts.mutex);
    return e;
}

void parts_metrics(struct vaultd *vd, struct pl_wr *w)
{
    pl_metric(w, "pleiad_root_locked", "gauge", "1 while the vault waits to be opened",
              vd->opened == PL_API_unlock_none);
    pl_metric(w, "pleiad_root_parts_failing", "gauge",
              "1 while a peer or custodian lacks a part of the root",
              has_problem(atomic_load(&vd->parts.problem)));
}
