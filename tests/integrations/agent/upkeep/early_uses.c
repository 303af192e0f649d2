/* When Transit withholds the result of a use that ran during the check of the key's record. */
#include "daemons/agent/transit/transit.h"
#include "table.h"

struct key_state {
    uint32_t setting; /* 0: there is no file */
    uint32_t oldest, newest, restrictions, period_s;
    bool hmac, unreadable_labels, displaced;
};

static const struct early_case {
    const char *name;
    unsigned uses;
    enum transit_op op;
    struct key_state before, after;
    bool first_fails;
} early_cases[] =
    {
        {"no change",
         1,
         TRANSIT_ENCRYPT,
         {.setting = 1, 2, 3, 4},
         .after = {.setting = 1, 2, 3, 4}},
        {"an unchanged failure", 1, TRANSIT_DECRYPT, .first_fails = true},
        {"the first setting", 2, TRANSIT_DECRYPT, .after.setting = 1},
        {"another setting", 2, TRANSIT_DECRYPT, .before.setting = 1, .after.setting = 2},
        {"no more settings", 2, TRANSIT_DECRYPT, .before.setting = 1},
        {"the first retirement", 2, TRANSIT_DECRYPT, .after.oldest = 2},
        {"a further retirement", 2, TRANSIT_VERIFY, .before.oldest = 2, .after.oldest = 3},
        {"an undone retirement", 2, TRANSIT_DECRYPT, .before.oldest = 2, .after.oldest = 1},
        {"a restriction", 2, TRANSIT_DECRYPT, .after.restrictions = 1},
        {"another restriction", 2, TRANSIT_DECRYPT, .before.restrictions = 2,
         .after.restrictions = 1},
        {"damaged labels", 2, TRANSIT_DECRYPT, .after.unreadable_labels = true},
        {"another key", 2, TRANSIT_DECRYPT, .after.displaced = true},
        {"the first version", 1, TRANSIT_ENCRYPT, .after.newest = 1},
        {"the first rotation", 2, TRANSIT_ENCRYPT, .after.newest = 2},
        {"a rotation while signing", 2, TRANSIT_SIGN, .before.newest = 2, .after.newest = 3},
        {"a rotation while rewrapping", 2, TRANSIT_REWRAP, .after.newest = 2},
        {"a rotation while decrypting", 1, TRANSIT_DECRYPT, .after.newest = 2},
        {"a rotation while verifying", 1, TRANSIT_VERIFY, .after.newest = 2},
        {"a rotation and a failure", 2, TRANSIT_DECRYPT, .after.newest = 2, .first_fails = true},
        {"no early rotation", 1, TRANSIT_ENCRYPT, .before.period_s = 3600, .after.setting = 1},
        {"no early HMAC", 1, TRANSIT_VERIFY, .before.hmac = true, .after.setting = 1},
        {"no early labels", 1, TRANSIT_SIGN, .before.unreadable_labels = true, .after.setting = 1},
},
  *present;

static struct key_state state;
static struct agent_key first_key, next_key;
static unsigned uses;

static pl_err load_settings(struct transit_exchange *x)
{
    transit_settings_free(&x->settings);
    x->settings.file = state.setting ? json_pack("{si}", "a", (int)state.setting) : NULL;
    x->settings.rotation_period_s = state.period_s;
    return PL_OK;
}

static pl_err load_labels(struct agent_key *key)
{
    PL_REQUIRE(!state.unreadable_labels, FILE_IO);
    key->restrictions = state.restrictions;
    return PL_OK;
}

static pl_err count_use(struct transit_exchange *x, const struct agent_key *key)
{
    CHECK_ROW(present, !x->data && !x->status && !key->displaced);
    x->data = json_integer(++uses);
    x->status = 200;
    PL_REQUIRE(uses > 1 || !present->first_fails, DENIED);
    return PL_OK;
}

static void receive_record(struct agent_key *key)
{
    state = present->after;
    key->oldest = state.oldest;
    key->displaced = state.displaced;
}

#define transit_key_find(out, x) (*(out) = &first_key, PL_OK)
#define transit_key_open(out, x) (*(out) = &next_key, PL_OK)
#define transit_settings_open(x, key) load_settings(x)
#define transit_hmac_is_wanted(x) state.hmac
#define transit_use_key count_use
#define agent_key_check_restriction(agent, key, restriction) load_labels(key)
#define agent_key_sync_beside(client, key, use, arg) (use(arg), receive_record(key))
#define pl_hsm_key_newest_version(handle) state.newest
#include "daemons/agent/transit/current.c" // NOLINT(bugprone-suspicious-include)

TEST(an_early_use_is_repeated_if_anything_that_it_relied_on_has_changed)
{
    for (EACH_ROW(row, early_cases)) {
        const struct transit_http http = {.body = PL_LIT("{}")};
        struct transit_exchange x = {.http = &http, .request.op = row->op};
        present = row;
        state = row->before;
        first_key = next_key = (struct agent_key){.references = 2, .oldest = state.oldest};
        uses = 0;
        CHECK_ROW(row, (transit_use(&x) != PL_OK) == (row->first_fails && row->uses == 1));
        CHECK_ROW(row, json_integer_value(x.data) == row->uses);
        json_decref(x.data);
        json_decref(x.request.body);
        transit_settings_free(&x.settings);
    }
}
