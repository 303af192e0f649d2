/* What binds a KV value to its path. The data key is taken where a vault would wrap it. */
#include "rows.h"

#include "client/kv/wrapped.h"

static uint8_t taken_key[PL_AES_KEY_BYTES];
static struct pl_value stored_part;

static pl_err take_key(const uint8_t *key)
{
    memcpy(taken_key, key, sizeof(taken_key));
    return PL_OK;
}

#define pl_waiter_init(...)                   PL_OK
#define pl_hsm_wrap_start(key, data_key, ...) take_key(data_key)
#define pl_waiter_finish(waiter, started) ((void)(waiter), (void)(started), pl_result_new(PL_LIT("wrapped"), 1))
#define pl_guarded_read(reg, cell, meanwhile) ((cell)->value = stored_part, PL_OK)
#include "client/kv/box.c"    // NOLINT(bugprone-suspicious-include)
#include "client/kv/change.c" // NOLINT(bugprone-suspicious-include)

/* Puts a value into a box of the path, whose entry then has the unwrapped data key. */
static void prepare_change(struct change *c)
{
    static struct pl_hsm_key key = {.name = "key"};
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    FUZZ_CHECK(pl_kv_entry_open(&c->entry, session->kv, "kv/a", NULL) == PL_OK);
    c->entry->policy[0] = 'p';
    CHECK_OK(pl_kv_box_start(&c->value, c->entry, &key, PL_LIT("value")));
    CHECK_OK(pl_kv_box_finish(&c->value));
    c->entry->data_key = pl_result_new(PL_ARR(taken_key), 1);
}

static pl_err open_box(const struct change *c)
{
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(64);
    memcpy(c->entry->data_key_of, c->value.slot.sealed.id, PL_KV_ID_BYTES);
    return pl_kv_unbox(&value, c->entry, &c->value.slot, "p");
}

TEST(a_box_opens_only_unaltered_and_in_its_own_place)
{
    struct change c PL_CLEANUP(change_free) = {0};
    prepare_change(&c);
    uint8_t *const bytes[] = {(uint8_t *)c.entry->cell.name + PL_KV_ENTRY_NAME - 1,
                              c.entry->reg.instance, c.value.slot.sealed.id + PL_KV_ID_BYTES - 1,
                              c.value.box.p + c.value.box.n - 1, c.value.box.p};
    for (EACH_ROW(byte, bytes)) {
        CHECK_OK(open_box(&c));
        **byte ^= 1;
        CHECK_ERR(open_box(&c), RECORD_ALTERED);
        **byte ^= 1;
    }
    pl_kv_box_use_parts(&c.value);
    stored_part = (struct pl_value){.policy = "p", .payload = pl_wr_span(&c.value.box)};
    CHECK_OK(open_box(&c));
    stored_part.policy[0] = 'q';
    CHECK_ERR(open_box(&c), NAME_UNKNOWN);
}

TEST(each_value_has_a_data_key_of_its_own)
{
    struct change first PL_CLEANUP(change_free) = {0}, second PL_CLEANUP(change_free) = {0};
    prepare_change(&first);
    prepare_change(&second);
    for (size_t at = 0; at < sizeof(taken_key); at += 8)
        CHECK(memcmp(first.entry->data_key->bytes + at, taken_key + at, 8) != 0);
    second.value.slot.sealed.id[PL_KV_ID_BYTES - 1] = 1;
    CHECK(!pl_kv_data_key(first.entry, &second.value.slot));
}

static pl_err add_first_version(void *arg, struct pl_kv_entry *entry)
{
    (void)arg;
    return pl_kv_add(entry, 1);
}

/* Without the announcement, another agent may have removed the parts. */
TEST(a_value_in_parts_needs_its_announcement_and_is_not_withdrawn_once_it_counts)
{
    struct request request = {.edit = add_first_version};
    struct change c PL_CLEANUP(change_free) = {.request = &request};
    prepare_change(&c);
    CHECK_ERR(commit(&c, c.entry), RECORD_FEW);
    CHECK_OK(announce(&c, c.entry));
    CHECK_OK(commit(&c, c.entry));
    CHECK_ERR(withdraw(&c, c.entry), NAME_UNKNOWN);
    CHECK(c.entry->slots.n == 1 && pl_kv_slot_of(c.entry, 1));
}
