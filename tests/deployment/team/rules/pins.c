/* Signers refuse a request that would leave a name without pins, or a secret without its KV key. */
#include "client/inventory/health.h"
#include "private/access.h"
#include "policy/params.h"

#include "team_world.h"

#define REFUSED PL_E_APPROVAL_REFUSED

enum { HOLDERS = 3 };

/* The vaults 0 to 2 have the key. The sets have a bit for each vault. */
static const struct row {
    const char *name;
    enum pl_code code;
    struct roster_spec next; /* unless the request names copies */
    unsigned named;          /* the copies that it deletes, or gives a minimum version */
    unsigned silent, unpinned;
    uint32_t minimum, needed_version;
    bool is_contested, is_forged;
} rows[] = {
    {"a holder leaves", .next.vaults = "013"},
    {"a pin leaves, and another is missing", REFUSED, .next.vaults = "013", .unpinned = 0x1},
    {"the holder without a pin leaves", .next.vaults = "013", .unpinned = 0x4},
    {"a holder that stays is silent", REFUSED, .next.vaults = "013", .silent = 0x1},
    {"the silent holder leaves", .next.vaults = "013", .silent = 0x4},
    {"the name is contested", REFUSED, .next.vaults = "012", .is_contested = true},
    {"a pin is forged", REFUSED, .next.vaults = "012", .is_forged = true},
    {"the vault is declared lost", .next = {.vaults = "012", .lost = "3"}, .is_contested = true},
    {"the whole key is deleted", .named = 0x7, .unpinned = 0x1},
    {"the pinned copies are deleted", REFUSED, .named = 0x6, .unpinned = 0x1},
    {"most copies are deleted, and one is silent", .named = 0x6, .silent = 0x1},
    {"one copy is deleted, and most are silent", REFUSED, .named = 0x4, .silent = 0x3},
    {"a needed key is deleted", REFUSED, .named = 0x7, .needed_version = 2},
    {"it keeps too few shares", REFUSED, .named = 0x3, .needed_version = 2},
    {"it keeps enough shares", .named = 0x1, .needed_version = 2},
    {"a needed version is retired", REFUSED, .named = 0x1, .minimum = 2, .needed_version = 1},
    {"the highest minimum is set", REFUSED, .named = 0x7, .minimum = 1024, .needed_version = 1023},
    {"only earlier versions are retired", .named = 0x7, .minimum = 2, .needed_version = 2},
};

static struct pl_approval *request_of(const struct row *row)
{
    if (!row->named)
        return request_for(row->next);
    struct pl_approval *request = world_alloc(sizeof(*request));
    struct pl_approval_content *content = world_alloc(sizeof(*content));
    struct pl_act *act = &content->file.at[0].act;
    *request = (struct pl_approval){.crypto = c, .content = content, .team = world.now};
    act->op = row->minimum ? PL_OP_ROTATE : PL_OP_DELETE;
    content->info.op = pl_op_row(act->op)->word;
    if (row->minimum)
        MUST(pl_params_of_version(c, &act->params, act->op, row->minimum));
    for (unsigned v = 0; v < HOLDERS; v++)
        if (row->named >> v & 1)
            memcpy(content->target[content->info.targets++].vault_id, id_of_vault(v), PL_ID_BYTES);
    return request;
}

static struct pl_health_entry key_of(const struct row *row)
{
    struct pl_copy_health *copy = world_alloc(HOLDERS * sizeof(*copy));
    for (unsigned v = 0; v < HOLDERS; v++) {
        copy[v].vault = world_alloc(sizeof(*copy->vault));
        memcpy(copy[v].vault->place.vault_id, id_of_vault(v), PL_ID_BYTES);
        copy[v].pin_unknown = row->silent >> v & 1;
        copy[v].is = world_alloc(sizeof(*copy->is));
        copy[v].is->state = copy[v].pin_unknown ? PL_COPY_UNKNOWN : PL_COPY_ACTIVE;
    }
    return (struct pl_health_entry){.key = {.name = "key", .holders = HOLDERS},
                                    .copy = copy,
                                    .need.to_use = 2,
                                    .pinned = 0x7 & ~row->unpinned & ~row->silent,
                                    .partly_pinned = row->unpinned != 0,
                                    .contest = row->is_contested ? "cy" : NULL,
                                    .forged_pin = row->is_forged ? "0" : NULL};
}

TEST(a_name_keeps_its_pins_and_a_secret_its_key)
{
    for (EACH_ROW(row, rows)) {
        world_start(NULL, SPEC(0));
        struct pl_health_entry other = {0}, key = key_of(row), *both[] = {&other, &key};
        struct pl_needed_key second = {NULL, &key, row->needed_version, "db"};
        struct pl_needed_key first = {row->needed_version ? &second : NULL, &other, 1, "mail"};
        const struct pl_health inventory = {
            .entry = both, .entries = 2, .needed_keys = &first, .holds.roster = world.now};
        const struct pl_approval *request = request_of(row);
        CHECK_CODE(row, pl_approval_check_pins(request, &inventory));
        CHECK_ROW(row, !row->code || pl_approval_ends_pins(request));
    }
}
