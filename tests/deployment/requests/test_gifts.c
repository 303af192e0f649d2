/* When a secret that is given to an application may replace the earlier value. */
#include "client/admin/admin.h"
#include "client/inventory/origin.h"
#include "client/keys/shares.h"
#include "client/records/kinds/deleted.h"
#include "client/records/kinds/naming.h"
#include "client/records/register/pins.h"
#include "client/records/sync/internal.h"
#include "client/requests/request.h"
#include "client/shares/given.h"
#include "client/shares/tracking.h"
#include "client/split.h"
#include "client/vault_list/team.h"
#include "deployment/backup/rows.h"

/* Each descriptor is a word. The request's first item gives "new", and its second deletes "old". */
static struct gift {
    const char *holder; /* of the name; by default "old" */
    bool holder_is_gone, altered, unsigned_descriptor, unreadable, silent, deletion_fails;
    bool holder_is_unknown;        /* too few vaults say whether it is gone */
    bool typed, own, before_annex; /* of the holder */
    size_t deleted_at;             /* so many of its four vaults say that it is deleted */
    /* What has happened. */
    bool changed, named, deletion_recorded, untracked;
} given;

static struct pl_approval_content content[2];
static struct pl_approval request_item[] = {{.content = content}, {.content = content + 1}};
static struct pl_sync name_record;

static pl_err put(struct pl_wr *out, const char *word)
{
    pl_wr_str(out, word);
    return pl_wr_end(out);
}

static pl_err describe(struct pl_descriptor *d)
{
    d->type = given.typed ? PL_KEY_ED25519 : PL_KEY_RAW_SHARE;
    d->m.vaults.n = 3;
    return PL_OK;
}

static pl_err read_origins(struct pl_origin *out, size_t n)
{
    for (size_t i = 0; i < n; i++)
        out[i] = (struct pl_origin){.described = i < 2 || !given.silent,
                                    .before_annex = given.before_annex,
                                    .approved_policy = {given.own ? 'a' : '\0'}};
    return PL_OK;
}

static pl_err load_holder(struct pl_admin **out)
{
    static struct pl_admin holder = {.report.vaults = 4};
    for (size_t i = 0; i < holder.report.vaults; i++)
        (void)snprintf(holder.report.vault[i].state, sizeof(holder.report.vault[i].state), "%s",
                       i < given.deleted_at ? "deleted" : "active");
    *out = &holder;
    return PL_OK;
}

static pl_err read_holder(struct pl_admin *key) { return key ? PL_OK : PL_FAIL(STATE); }
static void leave_holder(struct pl_admin **unowned) { (void)unowned; }
static void leave_record(struct pl_sync **unowned) { (void)unowned; }

#define pl_descriptor_read(d, c, text) describe(d)
#define pl_sha256_one(c, out, text) (memset(out, 0, 32), (out)[31] = given.altered, PL_OK)
#define pl_sync_has_cache(hsm) true
#define pl_store_create(...) PL_OK
#define pl_store_path(...) PL_OK
#define pl_sync_open(out, ...) (*(out) = &name_record, PL_OK)
#define pl_sync_close leave_record
#define pl_sync_await(...) PL_OK
#define pl_sync_keep(record) PL_OK
#define pl_sync_remove(record) PL_OK
#define pl_sync_finish(record) PL_OK
#define pl_sync_fetch(out, ...) put(out, "new")
#define pl_sync_fetch_unchecked(...) PL_FAIL(STATE)
#define pl_file_there(path) true
#define pl_file_read(out, ...) put(out, given.holder ? given.holder : "old")
#define pl_file_write(path, text, ...) (given.named = pl_span_is(text, "new"), PL_OK)
#define pl_key_is_gone(...) (given.holder_is_gone ? PL_TRUE : given.holder_is_unknown ? PL_UNKNOWN : PL_FALSE)
#define pl_name_is_kept(record, holder) ((holder).n && !given.holder_is_gone)
#define pl_is_same_key pl_span_eq
#define pl_hsm_locate(...) 0
#define pl_roster_vault(...) strchr("listed", 'l')
#define pl_origins_read(out, hsm, copy, n) read_origins(out, n)
#define pl_origin_of(out, ...) read_origins(out, 1)
#define pl_deleted_keep(hsm, text) (given.deletion_recorded = pl_span_is(text, "old"), PL_OK)
#define pl_waiting_names_copy(item, text) pl_span_is(text, (item) == request_item ? "new" : "old")
#define pl_inventory_of_keys(...) PL_OK
#define pl_health_key(...) NULL
#define pl_given_check(out, hsm, name, text) FAILS_IF(given.unreadable && pl_span_is(text, "new"), RECORD_OTHER_KEY)
#define pl_admin_load(out, ...) load_holder(out)
#define pl_admin_status read_holder
#define pl_admin_cleanup leave_holder
#define pl_tracking_end(hsm, text) (given.untracked = pl_span_is(text, "new"), PL_OK)
#include "client/requests/gift.c" // NOLINT(bugprone-suspicious-include)

static struct pl_hsm session;
static struct pl_admin loaded = {.hsm = &session};

static const struct pl_waiting *load_item(size_t i, struct gift facts)
{
    static struct pl_approval *items[] = {request_item, request_item + 1};
    static struct pl_waiting w = {.item = items, .items = 2};
    given = facts;
    w.manifest.has_descriptor = !facts.unsigned_descriptor;
    loaded.key.descriptor = (const void *)(i ? "old" : "new");
    loaded.key.descriptor_bytes = 3;
    return &w;
}
#define EXAMINE_AT(has_begun, ...) pl_gift_examine(&named, load_item(0, (struct gift){__VA_ARGS__}), &loaded, has_begun)
#define EXAMINE(...) EXAMINE_AT(false, __VA_ARGS__)

TEST(a_gift_replaces_no_later_value)
{
    bool named;
    CHECK(EXAMINE(.holder = "old") == PL_OK && !named);
    CHECK(EXAMINE(.holder = "new") == PL_OK && named);
    CHECK_OK(EXAMINE(.holder = ""));
    CHECK_OK(EXAMINE(.holder = "later", .holder_is_gone = true));
    CHECK_ERR(EXAMINE(.holder = "later"), CHANGE_OVERTAKEN);
    CHECK_ERR(EXAMINE(.holder = "old", .holder_is_gone = true), CHANGE_OVERTAKEN);
    CHECK_OK(EXAMINE(.deleted_at = 1));
    CHECK_ERR(EXAMINE(.deleted_at = 2), CHANGE_OVERTAKEN);
    CHECK_OK(EXAMINE_AT(true, .holder = "old", .holder_is_gone = true));
    CHECK_ERR(EXAMINE(.altered = true), CHANGE_OVERTAKEN);
    CHECK_ERR(EXAMINE(.unsigned_descriptor = true), CHANGE_OVERTAKEN);
}

static pl_err carry_out(const struct pl_waiting *w, size_t i, struct pl_admin *key)
{
    (void)w, (void)key;
    CHECK(i == 0 || given.deletion_recorded);
    given.changed = true;
    given.holder_is_gone |= i > 0 && !given.deletion_fails;
    return PL_OK;
}

enum progress { UNTOUCHED, CHANGED, NAMED };
#define APPLIES(i, code, progress, ...) \
    (CHECK_ERR(pl_gift_apply(load_item(i, (struct gift){__VA_ARGS__}), i, &loaded, carry_out), code), \
     CHECK(given.changed + given.named == (progress) && given.untracked == given.named))

TEST(the_earlier_value_stays_until_the_application_can_read_the_new_one)
{
    APPLIES(0, OK, NAMED, .holder = "");
    APPLIES(0, OK, CHANGED, .holder = "old");
    APPLIES(0, OK, CHANGED, .holder_is_unknown = true);
    APPLIES(0, OK, NAMED, .holder_is_gone = true);
    CHECK(given.deletion_recorded);
    APPLIES(1, STATE, CHANGED, .holder = "later", .deletion_fails = true);
    APPLIES(0, RECORD_OTHER_KEY, CHANGED, .holder = "", .unreadable = true);
    APPLIES(1, OK, NAMED, .holder = "old");
    APPLIES(1, STATE, UNTOUCHED, .unreadable = true);
    APPLIES(1, STATE, CHANGED, .deletion_fails = true);
    for (size_t i = 0; i < 2; i++) {
        APPLIES(i, CHANGE_OVERTAKEN, UNTOUCHED, .altered = true);
        APPLIES(i, NET_CONNECT, UNTOUCHED, .silent = true);
    }
}

#define REPLACE(...) (given = (struct gift){__VA_ARGS__}, check_holder(&session, "app.shop..db"))

TEST(a_gift_replaces_none_of_the_applications_own_keys)
{
    CHECK_OK(REPLACE(.holder = "old"));
    CHECK_OK(REPLACE(.own = true, .holder_is_gone = true));
    CHECK_ERR(REPLACE(.own = true), NAME_TAKEN);
    CHECK_ERR(REPLACE(.own = true, .holder_is_unknown = true), NAME_TAKEN);
    CHECK_ERR(REPLACE(.typed = true), NAME_TAKEN);
    CHECK_ERR(REPLACE(.before_annex = true), NAME_TAKEN);
    CHECK_ERR(REPLACE(.silent = true), NET_CONNECT);
}
