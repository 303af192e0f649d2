/* From a directory to a vault that could serve: each step is done once, in this order, and none is
 * skipped. */
#include "crypto/edwards.h"
#include "platform/input/input.h"
#include "generation.h"

#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/vfs.h>
#include <unistd.h>

static const struct pl_span seal_label = {(const uint8_t *)"pleiad vault root 1", 19};

static pl_err entropy(void *ctx, uint8_t *out, size_t n)
{
    (void)ctx;
    return pl_entropy(out, n);
}

bool vaultd_witnessed(const struct vaultd *vd)
{
    return vd->config && vd->config->time == PL_TIME_WITNESSED;
}

/* Where witnesses tell it, it goes on without them by the machine's timer: only the end, so nobody
 * gets something for that, but what is made now is not from tomorrow. */
struct pl_interval vaultd_now(const struct vaultd *vd)
{
    if (!vaultd_witnessed(vd))
        return pl_clock_about(PL_TIME_HOST_SKEW_S);
    struct pl_interval now = pl_known_now(vaultd_known(vd).time);
    int64_t alone_s = (pl_clock_mono_ms() - atomic_load(&vd->witnesses.cosigned_ms)) / 1000;
    if (now.latest_s < INT64_MAX && alone_s > PL_TIME_AHEAD_S)
        now.latest_s += alone_s - PL_TIME_AHEAD_S;
    return now;
}

struct pl_interval vaultd_tls_now(void *arg)
{
    const int64_t latest_s = vaultd_now(arg).latest_s;
    return (struct pl_interval){latest_s, latest_s};
}

int64_t vaultd_clock_s(void)
{
    int64_t now_s;
    return pl_clock_wall(&now_s) == PL_OK ? now_s : 0;
}

pl_err vaultd_about(const struct vaultd *vd, int64_t *out_s)
{
    const struct pl_interval now = vaultd_now(vd);
    PL_REQUIRE(now.latest_s < INT64_MAX, CLOCK);
    *out_s = now.earliest_s + (now.latest_s - now.earliest_s) / 2;
    return PL_OK;
}

static pl_err fail(const char *event, const char *what, pl_err e)
{
    pl_event_error(event, what, e);
    return e;
}

/* fail, with what the TEE says about its last error if it says anything. */
static pl_err fail_tee(const char *event, const char *otherwise, pl_err e)
{
    return fail(event, *pl_failure_detail(e) ? pl_failure_detail(e) : otherwise, e);
}

/* The place of damage, as an operator can use it. */
static pl_err fail_at(const char *event, const struct pl_store_place *place, pl_err e)
{
    vaultd_event_at(event, place, e);
    return e;
}

static pl_err take_secrets(struct vaultd *vd)
{
    pl_err e = pl_locked_map(&vd->locked, ROOT_ARENA_BYTES);
    if (e != PL_OK)
        return fail("memory", NULL, e);
    vd->secrets = pl_locked_arena(&vd->locked);
    vd->root = (struct pl_vault_root *)(void *)pl_arena_take(&vd->secrets, sizeof(*vd->root));
    vd->keys = (struct pl_vault_keys *)(void *)pl_arena_take(&vd->secrets, sizeof(*vd->keys));
    vd->lineage = (void *)pl_arena_take(&vd->secrets, sizeof(*vd->lineage));
    PL_ASSERT(vd->root && vd->keys && vd->lineage);
    return PL_OK;
}

pl_err vaultd_seal_key(struct vaultd *vd, uint8_t out[static PL_TEE_SEAL_KEY_BYTES])
{
    pthread_mutex_lock(&vd->tee_mutex);
    const pl_err e = pl_tee_seal_key(vd->tee, out, seal_label, vd->sealer);
    pthread_mutex_unlock(&vd->tee_mutex);
    return e;
}

/* With the key that this TEE gives this code, which is there for this call alone. */
static pl_err with_seal_key(struct vaultd *vd, pl_err (*use)(struct vaultd *vd, const uint8_t *key))
{
    size_t mark = pl_arena_mark(&vd->secrets);
    uint8_t *key = pl_arena_take(&vd->secrets, PL_TEE_SEAL_KEY_BYTES);
    pl_err e = key ? vaultd_seal_key(vd, key) : PL_FAIL(NO_MEMORY);
    if (e == PL_OK)
        e = use(vd, key);
    pl_arena_release(&vd->secrets, mark);
    return e;
}

pl_err vaultd_read_config(struct vaultd *vd, struct pl_config **out, char *pointer)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    const char *file = delivery_config_file(vd);
    PL_TRY(pl_file_read(&text, file ? file : vd->opt.config, PL_CONFIG_BYTES));
    pl_input_text(&text);
    return pl_config_load(out, vd->crypto, pl_wr_span(&text), pointer);
}

static bool has_config_file(const struct vaultd *vd) { return delivery_config_file(vd) != NULL; }

/* Before there is anything that could obey somebody else. */
static pl_err first_operator(struct vaultd *vd)
{
    char pointer[PL_JSON_POINTER_MAX] = "";
    struct pl_config *cfg = NULL;
    uint8_t *out = vd->root->operator_id;
    if (vd->opt.operator_id) {
        pl_err e = pl_unhex(out, sizeof(vd->root->operator_id), pl_span_str(vd->opt.operator_id));
        return e == PL_OK ? e : fail("operator", vd->opt.operator_id, e);
    }
    pl_err e = has_config_file(vd) ? vaultd_read_config(vd, &cfg, pointer)
                                   : PL_FAIL(CONFIG_OPERATOR_NEEDED);
    if (e == PL_OK)
        memcpy(out, cfg->operator_id, sizeof(cfg->operator_id));
    pl_config_put(cfg);
    return e == PL_OK ? e : fail("configuration", pointer, e);
}

static pl_err first_root(struct vaultd *vd, const uint8_t *seal_key)
{
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    vd->root->log[0].from = 1;
    vd->root->log[0].made_s = vaultd_clock_s();
    PL_TRY(pl_entropy(vd->root->key, PL_ROOT_KEY_BYTES));
    PL_TRY(pl_entropy(vd->root->log[0].secret, PL_ROOT_KEY_BYTES));
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    PL_TRY(pl_store_root_make(vd->dir, vd->root, seal_key, salt, vd->sealer));
    pl_event(PL_LOG_INFO, "first-start", "dir", vd->opt.dir, NULL);
    return PL_OK;
}

static pl_err load_root(struct vaultd *vd, const uint8_t *seal_key)
{
    return pl_store_root_load(vd->dir, vd->root, NULL, seal_key);
}

static unsigned reseal_days(struct vaultd *vd)
{
    struct pl_config *c = pl_vault_config(vd->vault);
    const uint64_t days = c ? c->reseal_days : 0;
    pl_config_put(c);
    return days ? (unsigned)days : vd->opt.reseal_days;
}

/* What was destroyed long ago cannot be read again, also not by who breaks this TEE one day.
 * Witnesses may tell the time later: without a clock no secret is too old yet. */
static pl_err renew_root(struct vaultd *vd, const uint8_t *seal_key)
{
    uint8_t salt[PL_EPOCH_SALT_BYTES], *fresh = pl_arena_take(&vd->secrets, PL_ROOT_KEY_BYTES);
    const uint64_t was = vd->root->log[0].from;
    struct pl_store_renewal how = {.seal_key = seal_key,
                                   .salt = salt,
                                   .fresh = fresh,
                                   .sealer = vd->sealer,
                                   .now_s = vaultd_clock_s(),
                                   .every_s = (int64_t)reseal_days(vd) * 86400,
                                   .first_epoch = vd->first_epoch,
                                   .next_epoch = vd->next_epoch};
    PL_REQUIRE(fresh, NO_MEMORY);
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    PL_TRY(pl_entropy(fresh, PL_ROOT_KEY_BYTES));
    parts_choose_renewal(vd, &how);
    PL_TRY(pl_store_root_renew(vd->dir, vd->root, &how));
    vd->sealed_s = vd->root->log[0].made_s;
    vd->resealed = vd->root->log[0].from != was;
    if (vd->resealed)
        pl_event(PL_LOG_INFO, "resealed", "from_epoch", pl_num(vd->root->log[0].from), NULL);
    return PL_OK;
}

/* From the first durable entry on, a root without a log is one whose log was lost. */
static pl_err reseal_root(struct vaultd *vd, const uint8_t *seal_key)
{
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    vd->root->lives = vd->root->lives ? vd->root->lives : 1;
    return pl_store_root_reseal(vd->dir, vd->root, seal_key, salt, vd->sealer);
}

static pl_err tell_root(const struct vaultd *vd, pl_err e)
{
    char what[48];
    snprintf(what, sizeof(what), "root.sealed, sealed by %s",
             *vd->sealer ? vd->sealer : "an unknown build");
    return e == PL_OK ? e : fail_tee("sealed-root", what, e);
}

/* with_seal_key, where nobody else tells what failed. */
static pl_err with_root(struct vaultd *vd, pl_err (*use)(struct vaultd *vd, const uint8_t *key))
{
    return tell_root(vd, with_seal_key(vd, use));
}

/* An existing vault only warns, because its keys can be handed over only while it runs. Simulated
 * hardware is for trials anyway. Under Gramine, the launcher examines the host's directory. */
static pl_err check_durability(const struct vaultd *vd, bool is_new)
{
    const char *accepted = getenv("PLEIAD_RAM_DISK");
    struct statfs fs;
    if (pl_library_os() || statfs(vd->opt.dir, &fs) != 0 ||
        (fs.f_type != TMPFS_MAGIC && fs.f_type != RAMFS_MAGIC))
        return PL_OK;
    const bool is_trial = strncmp(pl_tee_self(vd->tee)->tee, "sim", 3) == 0 ||
                          (accepted && strcmp(accepted, "yes") == 0);
    const bool refuses = is_new && !is_trial;
    pl_event(refuses ? PL_LOG_ERROR : PL_LOG_WARN, "ram-disk", "dir", vd->opt.dir, "text",
             "this directory is in memory, so a reboot destroys the vault's keys and log; move it "
             "to a disk",
             NULL);
    PL_REQUIRE(!refuses, FILE_KIND);
    return PL_OK;
}

/* An existing vault only warns, because its keys can be handed over only while it runs. */
static pl_err check_sealing(const struct vaultd *vd, bool is_new)
{
    const pl_err e = pl_tee_check_sealing(vd->tee);
    const bool accepted = vd->opt.insecure_sealing && pl_err_code(e) == PL_E_TEE_WEAK_SEALING;
    if (e != PL_OK && is_new && !accepted)
        return fail_tee("sealing", NULL, e);
    if (e != PL_OK)
        pl_event(PL_LOG_WARN, "unsafe-sealing", "text", pl_tee_detail(), NULL);
    return PL_OK;
}

static pl_err use_nothing(struct vaultd *vd, const uint8_t *seal_key)
{
    (void)vd, (void)seal_key;
    return PL_OK;
}

/* The root will be sealed again, so a key that others could derive is refused as for a new one. No
 * part is requested on a machine that refuses the new key, such as one with outdated firmware. */
static pl_err open_by_parts(struct vaultd *vd)
{
    PL_TRY(check_sealing(vd, pl_err_code(pl_tee_check_sealing(vd->tee)) == PL_E_TEE_WEAK_SEALING));
    pl_tee_sealer(vd->tee, vd->sealer, "");
    PL_TRY(with_root(vd, use_nothing));
    return locked_wait(vd);
}

static pl_err open_existing(struct vaultd *vd)
{
    pl_store_root_sealer(vd->dir, vd->sealer);
    const pl_err e = with_seal_key(vd, load_root);
    const enum pl_code code = pl_err_code(e);
    if (vd->copy)
        return tell_root(vd, e);
    parts_load(vd);
    if (vd->parts.now.memory && (code == PL_E_ROOT_SEAL || code == PL_E_ROOT_FORMAT ||
                                 code == PL_E_TEE_DOWNGRADED || code == PL_E_TEE_WEAK_SEALING))
        return open_by_parts(vd);
    PL_TRY(tell_root(vd, e));
    vd->opened = PL_API_UNLOCK_SEAL;
    return check_sealing(vd, false);
}

static pl_err open_root(struct vaultd *vd)
{
    enum pl_store_found found;
    struct pl_store_place place = {0};
    pl_err e = pl_store_dir(&vd->dir, &found, &place, &pl_io_system, vd->opt.dir);
    if (e == PL_OK && vd->copy && found == PL_FOUND_NOTHING)
        e = PL_FAIL(STORE_ROOT_MISSING);
    if (e != PL_OK)
        return fail_at("directory", &place, e);
    if (!vd->copy)
        PL_TRY(check_durability(vd, found != PL_FOUND_VAULT));
    if (found == PL_FOUND_VAULT)
        return open_existing(vd);
    vd->opened = PL_API_UNLOCK_SEAL;
    PL_TRY(first_operator(vd));
    PL_TRY(check_sealing(vd, true));
    pl_tee_sealer(vd->tee, vd->sealer, "");
    return with_root(vd, first_root);
}

/* Marks the root as having a log, and moves it to the TEE's newest key after a firmware update. */
static pl_err update_root(struct vaultd *vd)
{
    char newest[PL_TEE_SEALER_SIZE];
    pl_tee_sealer(vd->tee, newest, vd->sealer);
    const bool moves = strcmp(newest, vd->sealer) != 0;
    if (vd->root->lives && !moves)
        return PL_OK;
    snprintf(vd->sealer, sizeof(vd->sealer), "%s", newest);
    PL_TRY(with_root(vd, reseal_root));
    if (moves)
        pl_event(PL_LOG_INFO, "sealing-key-changed", "sealer", newest, NULL);
    return PL_OK;
}

static pl_err on_chunk(void *ctx, struct pl_span chunk, bool last)
{
    struct vaultd *vd = ctx;
    return pl_vault_load(vd->vault, vd->crypto, chunk, last);
}

static pl_err on_entry(void *ctx, const struct pl_entry *entry)
{
    struct vaultd *vd = ctx;
    return pl_vault_replay(vd->vault, vd->crypto, entry);
}

/* The log thread's call: every worker may have answers that wait. */
static void wake_all(void *ctx) { vaultd_wake_workers(ctx); }

static pl_err log_room(void *ctx, size_t entries, size_t body_bytes)
{
    return pl_store_room(((struct vaultd *)ctx)->store, entries, body_bytes);
}

static uint64_t log_append(void *ctx, enum pl_entry_kind kind, struct pl_span body)
{
    return pl_store_append(((struct vaultd *)ctx)->store, kind, body);
}

static bool log_defer(void *ctx, size_t body_bytes)
{
    return pl_store_defer(((struct vaultd *)ctx)->store, body_bytes);
}

/* Only what this log itself says was put away may be missing. */
static pl_err check_first(struct vaultd *vd, struct pl_store_report *report)
{
    struct pl_vault_status s;
    pl_vault_status(vd->vault, &s);
    uint64_t needed = s.archived.epoch ? s.archived.epoch : 1;
    if (report->first_epoch <= needed)
        return PL_OK;
    report->place = (struct pl_store_place){.epoch = report->first_epoch - 1};
    snprintf(report->place.file, sizeof(report->place.file), "log.%016llx",
             (unsigned long long)report->place.epoch);
    return PL_FAIL(STORE_SEGMENT);
}

/* Nothing is forgotten, and nothing begun, unless all that should be there is. */
static pl_err on_replayed(void *ctx, struct pl_store_report *report)
{
    struct vaultd *vd = ctx;
    PL_REQUIRE(report->entries > 0 || !vd->root->lives, STORE_LOG_MISSING);
    PL_TRY(check_first(vd, report));
    vd->first_epoch = report->first_epoch;
    vd->next_epoch = report->next_epoch;
    if (vd->copy)
        return PL_OK;
    PL_TRY(parts_check_root(vd));
    if (vd->opened != PL_API_UNLOCK_SEAL) {
        /* Anybody can invent a root and its parts, so this program vouches for nothing in it. */
        vd->root->lives = PL_LIVES_REOPENED;
        vd->root->generation.flags = 0;
        PL_TRY(with_seal_key(vd, reseal_root));
    }
    PL_TRY(generation_load(vd));
    PL_TRY(with_seal_key(vd, renew_root));
    return parts_start(vd);
}

static pl_err open_log(struct vaultd *vd, struct pl_store_report *report)
{
    const struct pl_store_options o = {
        .dir = vd->dir,
        .secrets = &vd->secrets,
        .root = vd->root,
        .vault_id = vd->self.vault_id,
        .entropy = entropy,
        .on_snapshot = on_chunk,
        .on_entry = on_entry,
        .on_replayed = on_replayed,
        .wake = wake_all,
        .ctx = vd,
        .archived = true,
    };
    char root[2 * PL_SHA256_BYTES + 1];
    pl_err e = pl_store_open(&vd->store, report, &o);
    if (e != PL_OK)
        return fail_at("log", &report->place, e);
    vd->log = (struct pl_log){log_room, log_append, vd, log_defer};
    pl_hex(root, PL_ARR(report->root));
    pl_event(PL_LOG_INFO, "log-open", "entries", pl_num(report->entries), "root",
             report->entries ? root : "", "frames", pl_num(report->frames), "from_snapshot",
             pl_num(report->from_snapshot), "tail_cut", pl_num(report->tail_bytes), "direct",
             report->direct ? "yes" : "no", NULL);
    struct pl_vault_status s;
    pl_vault_status(vd->vault, &s);
    if (s.snapshot > report->from_snapshot)
        pl_event(PL_LOG_WARN, "snapshot-missing", "entries", pl_num(s.snapshot), "why",
                 "the log records this snapshot, and replaying the log gave the same state", NULL);
    if (report->tree_made)
        pl_event(PL_LOG_WARN, "tree-made", "files", "tree.*", "why",
                 "missing or inconsistent with the log; rebuilt", NULL);
    return PL_OK;
}

static pl_err boot(struct vaultd *vd, const struct pl_store_report *report)
{
    struct pl_boot b = {.tail_cut_bytes = report->tail_cut ? report->tail_bytes : 0,
                        .resealed = vd->resealed,
                        .now = vaultd_now(vd)};
    struct pl_vault_status s;
    PL_TRY(pl_entropy(b.random, sizeof(b.random)));
    PL_TRY(pl_vault_boot(vd->vault, &vd->log, &b));
    pl_vault_status(vd->vault, &s);
    vd->epoch = s.boots;
    team_start(vd);
    return PL_OK;
}

/* Another configuration was adopted: it is in force at once where the one before had no witnesses
 * to see that; else this start is for them alone. */
static pl_err succeed(struct vaultd *vd)
{
    vd->next = pl_vault_next(vd->vault);
    if (!vd->next || vd->config->quorum.n > 0 || pl_vault_retires(vd->vault, vd->next))
        return PL_OK;
    pl_config_put(vd->next);
    vd->next = NULL;
    PL_TRY(vaultd_succeed(vd));
    pl_config_put(vd->config);
    vd->config = pl_vault_config(vd->vault);
    return PL_OK;
}

/* A vault can lose the roster that names a delivered configuration, if its log failed or its power
 * was cut in between. It then starts under its own configuration, so that it can catch up. */
static pl_err unless_delivered_early(const struct vaultd *vd, pl_err e)
{
    if (pl_err_code(e) != PL_E_CONFIG_AUTHORITY || vd->initialised || !delivery_has_config(vd))
        return e;
    pl_event(PL_LOG_WARN, "configuration-dropped", "text",
             "no roster in the log names the delivered configuration, so the vault keeps its own",
             NULL);
    return PL_OK;
}

/* A birth, or the proof that the file still says what the vault has, or what it will have. Without
 * a file a vault that was born serves under its configuration; an unborn one only shows its
 * evidence.
 */
static pl_err adopt(struct vaultd *vd)
{
    char pointer[PL_JSON_POINTER_MAX] = "";
    struct pl_config *cfg = NULL;
    if (has_config_file(vd)) {
        pl_err e = vaultd_read_config(vd, &cfg, pointer);
        if (e == PL_OK && !vd->config) {
            vd->config = cfg;
            vd->initialised = true;
            pl_config_get(cfg);
        }
        if (e == PL_OK)
            e = survivor_is_listed(vd, cfg)
                    ? survivor_adopt(vd, cfg)
                    : unless_delivered_early(
                          vd, pl_vault_adopt(vd->vault, vd->crypto, &vd->log, cfg, vaultd_now(vd)));
        pl_config_put(cfg);
        if (e != PL_OK)
            return fail("configuration", pointer, e);
    }
    PL_TRY(succeed(vd));
    if (vd->config)
        memcpy(vd->config_root, vd->config->root, sizeof(vd->config_root));
    return PL_OK;
}

/* Whoever kept a head of its log can check the last one against it; nobody opens the rest. */
pl_err vaultd_retire(struct vaultd *vd)
{
    char path[PATH_MAX];
    uint8_t mem[HEAD_NOTE_BYTES];
    struct pl_wr note = pl_wr_fixed(mem, sizeof(mem));
    snprintf(path, sizeof(path), "%s/" PL_LAST_HEAD, vd->opt.dir);
    pl_err e = heads_checkpoint(vd, &note);
    if (e == PL_OK)
        e = pl_file_write(path, pl_wr_span(&note), 0644, PL_FILE_REPLACE);
    if (e == PL_OK)
        e = parts_erase(vd);
    if (e == PL_OK)
        e = pl_store_root_erase(vd->dir);
    if (e != PL_OK)
        return fail("retire", path, e);
    pl_event(PL_LOG_INFO, "retired", "last_head", path, "size", pl_num(heads_size(vd)), NULL);
    return PL_OK;
}

pl_err vaultd_succeed(struct vaultd *vd)
{
    char root[65];
    struct pl_vault_status s;
    pthread_mutex_lock(&vd->mutex);
    pl_err e = pl_vault_succeed(vd->vault, &vd->log, vaultd_now(vd));
    pl_vault_status(vd->vault, &s);
    pthread_mutex_unlock(&vd->mutex);
    if (e == PL_OK)
        e = pl_store_wait(vd->store, pl_store_appended(vd->store));
    if (e != PL_OK)
        return fail("configuration", NULL, e);
    pl_hex(root, PL_ARR(s.config_root));
    pl_event(PL_LOG_INFO, "configuration-changed", "config_root", root, NULL);
    return PL_OK;
}

static pl_err load_trust(struct vaultd *vd)
{
    const char *bad = "";
    const struct pl_roots *roots = vd->config ? &vd->config->roots : pl_roots_builtin();
    const char *dir = vd->config ? vd->opt.collateral : NULL; /* unborn: nobody is believed */
    struct pl_trust_set *trust;
    pl_err e = pl_daemon_trust_load(&trust, vd->crypto, roots, dir, &bad);
    vd->trust = trust;
    if (e == PL_OK)
        e = collateral_recall(vd);
    return e == PL_OK ? e : fail("collateral", bad, e);
}

pl_err vaultd_open(struct vaultd *vd, struct pl_store_report *report)
{
    uint8_t seed[16];
    PL_TRY(take_secrets(vd));
    PL_TRY(open_root(vd));
    PL_TRY(pl_vault_keys(vd->crypto, vd->keys, &vd->self, vd->root->key));
    memcpy(vd->self.operator_id, vd->root->operator_id, sizeof(vd->self.operator_id));
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    PL_TRY(pl_vault_new(&vd->vault, &vd->self, seed));
    return open_log(vd, report);
}

static pl_err open_tee(struct vaultd *vd)
{
    pl_err e = pl_tee_open(&vd->tee, vd->opt.tee);
    if (e != PL_OK)
        return fail_tee("tee", vd->opt.tee ? vd->opt.tee : pl_tee_names(), e);
    const struct pl_tee_self *self = pl_tee_self(vd->tee);
    if (!self->seals)
        return fail("tee", self->tee, PL_FAIL(TEE_NO_SEALING));
    if (self->host_readable)
        pl_event(PL_LOG_WARN, "host-readable", "tee", self->tee, "text",
                 "memory is not encrypted: whoever controls this machine can read its keys", NULL);
    e = pl_process_harden(); /* after the TEE measured this process */
    return e == PL_OK ? e : fail("start", NULL, e);
}

/* Only the first start takes the operator. */
static void warn_about_operator(const struct vaultd *vd)
{
    char stored[2 * sizeof(vd->self.operator_id) + 1];
    pl_hex(stored, PL_ARR(vd->self.operator_id));
    if (vd->opt.operator_id && strcasecmp(vd->opt.operator_id, stored) != 0)
        pl_event(PL_LOG_WARN, "operator-ignored", "operator", stored, "text",
                 vd->config ? "the setting `operator` differs from that of the first start, which "
                              "cannot change"
                            : "the setting `operator` differs from that of the first start; this "
                              "vault has no keys yet, so give it an empty directory or data disk",
                 NULL);
}

pl_err vaultd_start(struct vaultd *vd)
{
    struct pl_store_report report = {0};
    vd->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    pl_err e = vd->wake_fd >= 0 ? pl_crypto_new(&vd->crypto) : PL_FAIL(DAEMON_START);
    e = e == PL_OK ? pl_edwards_self_test(&vd->point_check) : e;
    if (e != PL_OK)
        return fail("start", NULL, e);
    PL_TRY(open_tee(vd));
    PL_TRY(vaultd_open(vd, &report));
    vd->key_list = pl_wr_heap(PL_KEY_LIST_BYTES);
    PL_TRY(pl_key_list_make(vd->crypto, &vd->key_list, &vd->self, &vd->keys->identity));
    PL_TRY(pl_store_start(vd->store));
    vd->witnesses.disk = report.entries;
    vd->config = pl_vault_config(vd->vault);
    PL_TRY(adopt(vd)); /* first: a start that is refused here leaves no trace */
    warn_about_operator(vd);
    PL_TRY(vaultd_restore(vd));
    e = boot(vd, &report);
    if (e != PL_OK)
        return fail("boot", "log and newest snapshot", e);
    PL_TRY(pl_store_wait(vd->store, pl_store_appended(vd->store)));
    delivery_forget_config(vd);
    PL_TRY(update_root(vd));
    PL_TRY(heads_start(vd));
    return load_trust(vd);
}

void vaultd_stop(struct vaultd *vd)
{
    for (unsigned i = 0; i < WORKERS_MAX; i++)
        jobs_free(vd->finished[i]); /* of workers that had ended */
    backup_stop(vd);
    pl_store_close(vd->store);
    pl_store_dir_close(vd->dir);
    pl_config_put(vd->config);
    pl_config_put(vd->next);
    pl_vault_free(vd->vault);
    pl_trust_free(vd->trust);
    pl_tee_close(vd->tee);
    pl_wr_free(&vd->key_list);
    parts_free(vd);
    pl_crypto_free(vd->crypto);
    pl_locked_unmap(&vd->locked);
    if (vd->wake_fd >= 0)
        close(vd->wake_fd);
}
