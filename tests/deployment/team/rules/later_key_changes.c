/* A request about a key is refused if a later change has overtaken it. Doubles show the key's state
 * and its log at four vaults. */
#include "client/admin/overtaken.h"
#include "client/requests/request.h"
#include "policy/params.h"

#include "deployment/team/rules/key_logs.h"
#include "team_world.h"

#include <ctype.h>

#define OVERTAKEN PL_E_CHANGE_OVERTAKEN
#define POLICY(operations) \
    "{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA'," \
    "'principals':{'owner':{'o':" KEY("01") "}}," \
    "'operations':[{'id':'use','allow':[" operations "],'to':['owner/*']}]}"

/* `copies` has a letter for each vault. Its copy is active, frozen or deleted, or is active under
 * another policy or the requested one. Or the vault is silent, or finds the entry wrong. A capital
 * letter means that the key's last entry in that vault's log is `logged`. */
static const struct row {
    const char *name;
    enum pl_op op; /* a rotation sets the minimum version 2 */
    const char *copies, *logged;
    enum pl_code code;
    bool is_earlier, was_refused, adds_version; /* these describe the entry */
    bool narrows, is_done, omits_copy, has_other_handle;
    unsigned minimum; /* by default 3 */
} by_logs[] = {
    {"an unfreeze after the freeze", PL_OP_UNFREEZE, "FFFF", "freeze", .is_earlier = true},
    {"an unfreeze before a freeze", PL_OP_UNFREEZE, "FFFF", "freeze", .code = OVERTAKEN},
    {"a freeze that two vaults show", PL_OP_UNFREEZE, "ffFF", "freeze", .code = OVERTAKEN},
    {"a freeze that one vault shows", PL_OP_UNFREEZE, "fffF", .logged = "freeze"},
    {"a freeze at one of two that answer", PL_OP_UNFREEZE, "ssfF", "freeze", .code = OVERTAKEN},
    {"a refused freeze", PL_OP_UNFREEZE, "FFFF", "freeze", .was_refused = true},
    {"an unfreeze before a narrowing", PL_OP_UNFREEZE, "FFFF", "update_policy", .code = OVERTAKEN},
    {"an unfreeze before a retirement", PL_OP_UNFREEZE, "FFFF", "retire", .code = OVERTAKEN},
    {"an undeletion after the deletion", PL_OP_RESTORE, "DDDD", "delete", .is_earlier = true},
    {"an undeletion before a deletion", PL_OP_RESTORE, "DDDD", "delete", .code = OVERTAKEN},
    {"a widening before a freeze", PL_OP_UPDATE_POLICY, "FFFF", "freeze", .code = OVERTAKEN},
    {"a widening before a narrowing", PL_OP_UPDATE_POLICY, "aaPP", "update_policy",
     .code = OVERTAKEN},
    {"a widening and one frozen copy", PL_OP_UPDATE_POLICY, "aaaF", .logged = "freeze"},
    {"a widening before a new minimum", PL_OP_UPDATE_POLICY, "AAAA", .logged = "rotate"},
    {"a promotion before a freeze", PL_OP_PROMOTE, "FFFF", "freeze", .code = OVERTAKEN},
    {"a narrowing before a freeze", PL_OP_UPDATE_POLICY, "FFFF", "freeze", .narrows = true},
    {"a lowering before a new minimum", PL_OP_ROTATE, "AAAA", "rotate", .code = OVERTAKEN},
    {"a lowering before a freeze", PL_OP_ROTATE, "FFFF", "freeze", .code = OVERTAKEN},
    {"a lowering before a new version", PL_OP_ROTATE, "AAAA", "rotate", .adds_version = true},
    {"a minimum that lowers nothing", PL_OP_ROTATE, "AAAA", "rotate", .minimum = 2},
};

static const struct row by_states[] = {
    {"two vaults have another policy", PL_OP_DELETE, "aapp", .code = OVERTAKEN},
    {"one vault has another policy", PL_OP_DELETE, .copies = "aaap"},
    {"one of two that answer has another policy", PL_OP_DELETE, "ssap", .code = OVERTAKEN},
    {"a policy that nobody requested", PL_OP_UPDATE_POLICY, "pppp", .code = OVERTAKEN},
    {"the requested policy", PL_OP_UPDATE_POLICY, "rrrr", .is_done = true},
    {"a change of policy that one copy lacks", PL_OP_UPDATE_POLICY, .copies = "rrra"},
    {"a finished deletion", PL_OP_DELETE, "dddd", .is_done = true},
    {"a deletion that one copy lacks", PL_OP_DELETE, .copies = "dddf"},
    {"a deletion and a silent vault", PL_OP_DELETE, .copies = "ddds"},
    {"a destruction of deleted copies", PL_OP_DESTROY, .copies = "dddd"},
    {"a destruction and silent vaults", PL_OP_DESTROY, .copies = "ssss"},
    {"a copy that the deletion omits", PL_OP_DELETE, "ddda", .code = OVERTAKEN, .omits_copy = true},
    {"a false entry", PL_OP_DELETE, "aaaw", .code = OVERTAKEN},
    {"another key's handle", PL_OP_DELETE, "aaaa", .code = OVERTAKEN, .has_other_handle = true},
};

static struct pl_bytes json_bytes(const char *text)
{
    return pl_bytes_of(pl_span_str(TEXT("%s", text)));
}

static struct pl_policy *loaded(struct pl_bytes text, bool is_wide)
{
    static struct pl_policy *kept[2];
    if (!kept[is_wide])
        MUST(pl_policy_load(&kept[is_wide], c, pl_span_of(text), NULL));
    return kept[is_wide];
}

static struct pl_approval *request_of(const struct row *row)
{
    struct pl_approval *request = world_alloc(sizeof(*request));
    struct pl_approval_content *content = world_alloc(sizeof(*content));
    const char *narrow = POLICY("'sign'"), *wide = POLICY("'sign','unwrap'");
    *request = (struct pl_approval){.crypto = c, .content = content, .known_key = "key"};
    content->info = (struct pl_approval_info){
        .issued_s = NOW, .targets = row->omits_copy ? 3 : 4, .known_key = request->known_key};
    content->file.vaults = content->info.targets;
    content->file.statement.op = content->file.at[0].act.op = row->op;
    if (row->op == PL_OP_ROTATE)
        MUST(pl_params_of_version(c, &content->file.at[0].act.params, row->op, 2));
    for (unsigned v = 0; v < KEY_VAULTS; v++) {
        struct pl_approval_target *target = &content->target[v];
        memcpy(target->vault_id, id_of_vault(v), PL_ID_BYTES);
        target->policy = json_bytes(row->narrows ? wide : narrow);
        content->file.at[v].policy = loaded(target->policy, row->narrows);
        if (row->op != PL_OP_UPDATE_POLICY)
            continue;
        target->next = json_bytes(row->narrows ? narrow : wide);
        content->file.at[v].next = loaded(target->next, !row->narrows);
    }
    content->target[3].handle[15] = row->has_other_handle;
    return request;
}

static void describe_copy(struct pl_report_vault *out, char letter)
{
    const char *stopped = letter == 'f' ? "frozen" : "deleted";
    (void)snprintf(out->state, sizeof(out->state), "%s", strchr("fd", letter) ? stopped : "active");
    out->policy_version = letter == 'p' || letter == 'r';
    if (letter == 's')
        out->why = PL_FAIL(NET_CONNECT);
    if (letter == 'w')
        out->why = PL_FAIL(ANCHOR_COMMITMENT);
}

static void set_up_key(const struct row *row, const struct pl_approval *request)
{
    static char description[32];
    struct pl_admin *key = world_alloc(sizeof(*key));
    key->app = world.team.app;
    key->key.anchor = world.team.anchor;
    key->info.vaults = key->report.vaults = KEY_VAULTS;
    key_logs = (struct key_logs){
        .key = key,
        .entry = {.op = row->logged,
                  .index = row->is_earlier ? LOG_MARK - 1 : LOG_MARK,
                  .when_s = row->is_earlier ? NOW : NOW + 1,
                  .error = row->was_refused ? "denied" : NULL,
                  .json = json_bytes(row->adds_version ? "{'version':4}" : "{}")}};
    (void)snprintf(description, sizeof(description), "{\"min_version\":%u}",
                   row->minimum ? row->minimum : 3);
    for (unsigned v = 0; v < KEY_VAULTS; v++) {
        const char letter = (char)tolower(row->copies[v]);
        key_logs.has_entry[v] = letter != row->copies[v];
        describe_copy(&key->report.vault[v], letter);
        memcpy(key->report.vault[v].vault_id, id_of_vault(v), PL_ID_BYTES);
        memcpy(key->info.vault[v].place.vault_id, id_of_vault(v), PL_ID_BYTES);
        key->answer[v] = (struct pl_answer){.body = description, .n = strlen(description)};
        key->view[v].policy = letter == 'r' ? request->content->target[v].next : json_bytes("{}");
    }
}

static void check_waiting(const struct row *row)
{
    struct pl_wr marks PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LOG_MARKS_BYTES);
    struct pl_approval *request = request_of(row);
    bool is_done;
    set_up_key(row, request);
    key_logs.size = LOG_MARK;
    MUST(pl_log_marks_write(&marks, NULL));
    const struct pl_waiting w = {
        .crypto = c, .item = &request, .items = 1, .manifest.marks = pl_wr_span(&marks)};
    CHECK_CODE(row, pl_waiting_examine(&is_done, &w, 0, key_logs.key));
    CHECK_ROW(row, is_done == row->is_done);
}

TEST(a_waiting_request_undoes_no_later_restriction)
{
    for (EACH_ROW(row, by_logs)) {
        world_start(NULL, SPEC(0));
        check_waiting(row);
    }
}

TEST(nor_does_a_request_in_a_file_however_much_was_logged_since)
{
    for (EACH_ROW(row, by_logs)) {
        world_start(NULL, SPEC(0));
        const struct pl_approval *request = request_of(row);
        struct pl_hsm *hsm = world_alloc(sizeof(*hsm));
        hsm->anchor = world.team.anchor;
        set_up_key(row, request);
        for (key_logs.size = LOG_MARK + 1; key_logs.size < 100000; key_logs.size *= 8)
            CHECK_CODE(row, pl_approval_check_overtaken(request, hsm));
    }
}

TEST(a_request_is_done_only_at_every_copy_and_void_if_the_key_has_changed)
{
    for (EACH_ROW(row, by_states)) {
        world_start(NULL, SPEC(0));
        check_waiting(row);
    }
}
