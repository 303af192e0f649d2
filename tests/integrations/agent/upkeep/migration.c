/* A migration gives up an old value only for a new one that is stored and reads back the same. */
#include "client/inventory/health.h"
#include "client/keys/keys.h"
#include "client/kv/wrapped.h"
#include "test.h"

static struct pl_guarded_room vaults_room;
static const char *read_back;

static pl_err give_result(struct pl_hsm_result **out)
{
    *out = pl_result_new(PL_LIT("value"), 0);
    return PL_OK;
}

#define pl_kv_value(out, ...) give_result(out)
#define pl_kv_box_start(...) PL_OK
#define pl_kv_box_finish(...) PL_OK
#define pl_kv_unbox(out, ...) (pl_wr_str(out, read_back), PL_OK)
#include "client/kv/convert.c" // NOLINT(bugprone-suspicious-include)

static struct pl_hsm_result ten_paths = {.items = 10};

static void leave_result(struct pl_hsm_result **unowned) { (void)unowned; }

#define pl_result_cleanup leave_result
#define pl_kv_index_select(out, ...) (*(out) = &ten_paths, PL_OK)
#define pl_register_open(...) PL_OK
#define pl_guarded_room(out, reg) (*(out) = vaults_room, PL_OK)
#include "client/kv/migrate.c" // NOLINT(bugprone-suspicious-include)

#define ROOM(...) (vaults_room = (struct pl_guarded_room){__VA_ARGS__}, check_room(NULL))

TEST(a_migration_needs_room_for_every_path)
{
    CHECK_OK(ROOM(.records = 10, .bytes = 20480));
    CHECK_ERR(ROOM(.records = 9, .bytes = 20480), SECRETS_FULL);
    CHECK_ERR(ROOM(.records = 10, .bytes = 20479), SECRETS_FULL);
}

static const struct pl_kv_slot old_slot = {.version = 1, .sealed.id = {1}};

static pl_err convert_to(const char *text)
{
    static const struct pl_kv_writer writer;
    static struct pl_kv_entry entry;
    struct conversion c PL_CLEANUP(conversion_free) = {.writer = &writer, .entry = &entry};
    read_back = text;
    const pl_err e = convert_value(&c, &old_slot);
    CHECK((replacement(&c, &old_slot) != NULL) == (e == PL_OK));
    c.entry = NULL; /* so that conversion_free does not free it */
    return e;
}

TEST(a_converted_value_reads_back_the_same)
{
    CHECK_OK(convert_to("value"));
    CHECK_ERR(convert_to("valuE"), VAULT_ANSWER);
    CHECK_ERR(convert_to("values"), VAULT_ANSWER);
}

TEST(a_value_whose_announcement_has_expired_replaces_nothing)
{
    static struct pl_hsm_key key = {.name = "key"};
    struct converted made = {.from = {1}, .to.slot.sealed = {.id = {2}, .parts = 1}};
    struct pl_kv_slot slot[] = {old_slot, made.to.slot};
    struct pl_kv_entry entry = {.policy = "kv", .slots = {slot, 1}};
    CHECK_ERR(replace_values(&(struct conversion){.key = &key}, &entry), NAME_UNKNOWN);
    CHECK_ERR(replace_values(&(struct conversion){.key = &key, .done = &made}, &entry), RECORD_FEW);
    CHECK(slot[0].version == 1);
    entry.slots.n = 2;
    CHECK_OK(replace_values(&(struct conversion){.key = &key, .done = &made}, &entry));
    CHECK(pl_kv_slot_of(&entry, 1)->sealed.id[0] == 2);
}
