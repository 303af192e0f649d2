#include "client/team/team.h"

#include "planned.h"

static const struct tool_opt options[] = {
    {.name = "list-tpms"}, {.name = "measurement"}, {.name = "tpm"}, {.name = "yes"}, {0}};
static const struct tool_cmd command = {.verb = "add", .opts = options};
static const struct tool_noun noun = {.name = "constellation"};
static struct tool tool;
static struct pl_team team;
static struct constellation change;
static const char *letters;

struct constellation *planned_change(const char *vaults)
{
    static uint8_t config[] = "{}";
    letters = vaults;
    tool = (struct tool){.noun = &noun, .cmd = &command};
    memset(&change, 0, sizeof(change));
    change.t = &tool;
    change.team.team = &team;
    change.r.witnesses_needed = 2;
    change.r.config = (struct pl_wr){.p = config, .n = sizeof(config) - 1};
    memcpy(change.r.root, PRESENT_ROOT, HEX_SIZE);
    for (uint8_t i = 0; vaults[i]; i++) {
        const uint8_t id[PL_ID_BYTES] = {i};
        struct member *m = &change.r.member[change.r.members++];
        pl_hex(m->id, PL_ARR(id));
        (void)snprintf(m->endpoint, sizeof(m->endpoint), "%d.invalid:1", i);
        m->joins = m->is_named = vaults[i] == 'j';
        m->retires = vaults[i] == 'r';
        m->leaves = m->retires || vaults[i] == 'l';
        m->unseen = planned_is_down(i) ? PL_FAIL(NET_CONNECT) : 0;
        set_evidence(m, json("{'config_root':'" PRESENT_ROOT "'}"));
    }
    planned_roster(json("{}"));
    return &change;
}

bool planned_is_down(size_t vault) { return letters[vault] == 'd' || letters[vault] == 'l'; }

void planned_option(const char *name, const char *value)
{
    const struct tool_opt *option = options;
    while (option->name && strcmp(option->name, name) != 0)
        option++;
    PL_ASSERT(option->name);
    tool.given[tool.n_given].opt = option;
    tool.given[tool.n_given++].value = value;
}

void planned_roster(struct pl_span statement)
{
    static uint8_t copy[4096];
    PL_ASSERT(statement.n <= sizeof(copy));
    team.info.roster = (struct pl_bytes){memcpy(copy, statement.p, statement.n), statement.n};
}

void set_evidence(struct member *m, struct pl_span evidence)
{
    (void)snprintf(m->evidence, sizeof(m->evidence), "%.*s", (int)evidence.n,
                   (const char *)evidence.p);
}

DOUBLE(struct health, member_health, const struct constellation *of, const struct member *m)
{
    const size_t vault = (size_t)(m - of->r.member);
    struct health h = {.error = planned_is_down(vault) ? PL_FAIL(NET_CONNECT) : PL_OK,
                       .root = PRESENT_ROOT,
                       .state = "serving"};
    if (letters[vault] == 'o')
        h.root[HEX_SIZE - 2] = '0';
    return h;
}

int main(int argc, char **argv);
DOUBLE(int, main, int argc, char **argv) { return test_main(argc, argv); }
