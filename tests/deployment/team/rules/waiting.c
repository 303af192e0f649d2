/* Which waiting requests are genuine and current, which are offered, and whose slot may be taken.
 */
#include "client/records/register/parallel.h"
#include "client/requests/request.h"

static pl_err read_slot(struct pl_cell *cell);
static pl_err write_slot(struct pl_span contents);

#define pl_register_open(reg, hsm, deadline) ((void)(hsm), PL_OK)
#define pl_register_read_newest(reg, cell, what) ((void)(reg), read_slot(cell))
#define pl_request_record_write(reg, cell, ...) ((void)(reg), write_slot(__VA_ARGS__))
#include "client/requests/slots.c" // NOLINT(bugprone-suspicious-include)

#include "team_world.h"

#define DIGEST "'" HEX("99") "'"
#define JOINT  "'parts':" DIGEST
#define FORGED PL_E_APPROVAL_FILE

static struct pl_span manifest_by(char key, const char *changes)
{
    const char *fields =
        "'body_bytes':1,'body_sha256':" DIGEST ",'id':" DIGEST ",'date':" TODAY ","
        "'lapses':'2026-02-04T08:00:00Z','keys':0,'marks':{},'op':'roster','serial':5,"
        "'team':'" TEAM_ID "','typ':'" PL_MANIFEST_TYP "'";
    return pl_span_str(envelope_by(key, PL_MANIFEST_TYP, object_with(fields, changes)));
}

/* The tests put a head into a record without the bundle around it. */
DOUBLE(struct pl_span, pl_request_contents, const struct pl_value *v) { return v->payload; }

static const struct head_row {
    const char *name;
    char requester;
    enum rank rank; /* for an administrator who needs a slot */
    enum pl_code code;
    const char *fields;
    int age_s;
    bool is_incomplete, is_copy;
} head_rows[] = {
    {"an administrator's request", '2', .rank = RANK_TAKEN},
    {"a creator's request", '5', .rank = RANK_CREATORS},
    {"a creator's copy of a request", '2', RANK_CREATORS, .is_copy = true},
    {"a joint request", '2', RANK_JOINT, .fields = JOINT},
    {"an outsider's request", '7', RANK_DEAD, .code = FORGED},
    {"another team", '2', RANK_DEAD, FORGED, .fields = "'team':" DIGEST},
    {"an operation with a sentence in it", '2', RANK_DEAD, FORGED, .fields = "'op':'a b'"},
    {"an earlier roster", '2', RANK_OVERTAKEN, PL_E_ROSTER_STALE, .fields = "'serial':4"},
    {"an overtaken joint request", '2', RANK_DEAD, PL_E_ROSTER_STALE,
     .fields = "'serial':4," JOINT},
    {"a later roster", '2', RANK_TAKEN, PL_E_ROSTER_FORK, .fields = "'serial':6"},
    {"its last second", '2', RANK_TAKEN, .age_s = 30 * DAY},
    {"an expired request", '2', RANK_DEAD, PL_E_STATEMENT_EXPIRED, .age_s = 30 * DAY + 1},
    {"an expired request about keys", '2', RANK_DEAD, PL_E_STATEMENT_EXPIRED, "'serial':0,'keys':1",
     .age_s = 30 * DAY + 1},
    {"a minute ahead", '2', RANK_TAKEN, .age_s = -60},
    {"further ahead", '2', RANK_TAKEN, PL_E_STATEMENT_EARLY, .age_s = -61},
    {"incomplete for ten minutes", '2', RANK_TAKEN, .age_s = 600, .is_incomplete = true},
    {"incomplete for longer", '2', RANK_DEAD, .age_s = 601, .is_incomplete = true},
    {"incomplete and postdated", '2', RANK_DEAD, PL_E_STATEMENT_EARLY, .age_s = -601,
     .is_incomplete = true},
};

TEST(a_head_counts_only_while_it_is_genuine_and_current)
{
    for (EACH_ROW(row, head_rows)) {
        struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
        struct pl_request_manifest m;
        struct pl_waiting_info info;
        world_start(NULL, SPEC(0));
        world.now_s += row->age_s;
        const struct pl_request_head head = {!row->is_incomplete, NOW,
                                             .manifest = manifest_by(row->requester, row->fields)};
        pl_request_manifest_read(&info, &m, c, world.now, head.manifest);
        CHECK_CODE(row, info.error);

        struct pl_register reg = {.crypto = c, .anchor = world.team.anchor, .by.admin = true};
        struct heads *all = world_alloc(sizeof(*all));
        pl_request_head_write(&contents, &head);
        all->cell[0].value =
            (struct pl_value){.payload = pl_wr_span(&contents), .vouched = !row->is_copy};
        CHECK_ROW(row, rank_of(all, 0, &reg) == row->rank);
        reg.by.admin = false;
        CHECK_ROW(row,
                  rank_of(all, 0, &reg) == (row->rank == RANK_CREATORS ? RANK_TAKEN : row->rank));
    }
}

static const struct {
    const char *name, *fields;
    enum pl_code code;
} bodies[] = {
    {"the signed body", "", PL_E_OK},
    {"another body", "'body_sha256':" DIGEST, FORGED},
    {"another id", "'id':" DIGEST, FORGED},
    {"another number of keys", "'keys':1", FORGED},
    {"a hidden roster", "'serial':0", FORGED},
    {"a longer life", "'lapses':'2026-02-04T08:00:01Z'", FORGED},
    {"another operation", "'op':'freeze'", FORGED},
};

TEST(the_items_are_what_the_manifest_says)
{
    world_start(NULL, SPEC(0));
    const struct pl_approval *item = request_for(SPEC(.people = "eve="));
    for (EACH_ROW(row, bodies)) {
        struct pl_waiting *w;
        uint8_t digest[32];
        MUST(pl_waiting_new(&w));
        pl_wr_u8(&w->body, 0);
        pl_wr_vec(&w->body, pl_span_of(pl_approval_bytes(item)));
        MUST(pl_sha256_one(c, digest, pl_wr_span(&w->body)));
        const char *object = object_with(TEXT("'body_sha256':'%s','id':'%s'", hex_of(digest),
                                              hex_of(pl_approval_about(item)->challenge)),
                                         row->fields);
        const struct pl_request_head head = {
            .manifest = manifest_by('2', world_copy(pl_span(object + 1, strlen(object) - 2)))};
        MUST(pl_waiting_take_head(w, world.now, &head));
        CHECK_CODE(row, pl_waiting_take_body(w, &world.team));
        pl_waiting_close(w);
    }
}

TEST(a_joint_request_is_offered_only_while_each_of_its_changes_waits)
{
    struct pl_waiting w[3];
    const struct pl_waiting_list all = {.at = {&w[0], &w[1], &w[2]}, .n = 3};
    for (uint8_t i = 0; i < 3; i++)
        w[i].info = (struct pl_waiting_info){
            .error = PL_OK, .id = {i}, .requester = "ann", .vouched = true};
    pl_waiting_join(&w[0], &w[1]);
    pl_waiting_join(&w[0], &w[2]);
    CHECK(is_offered(&all, 0));
    CHECK(goes_with(&w[0].info, &w[2].info) && goes_with(&w[2].info, &w[0].info) &&
          !goes_with(&w[1].info, &w[2].info));
    for (EACH_ROW(one, w)) {
        const struct pl_waiting_info right = one->info;
        struct pl_waiting_info wrong[] = {right, right, right, right};
        wrong[0].vouched = false;
        wrong[1].error = PL_FAIL(STATEMENT_EXPIRED);
        wrong[2].requester[0] = 'x';
        wrong[3].id[31] = wrong[3].part[1][31] = 1;
        for (EACH_ROW(info, wrong)) {
            one->info = *info;
            CHECK(!is_offered(&all, 0));
        }
        one->info = right;
    }
}

/* Ann's request about two keys, of which the second expires first. */
static struct pl_waiting *about_keys(enum pl_op op)
{
    struct pl_waiting *w = world_alloc(sizeof(*w));
    *w = (struct pl_waiting){
        .crypto = c, .items = 2, .item = (struct pl_approval **)world_alloc(2 * sizeof(void *))};
    for (size_t i = 0; i < w->items; i++) {
        struct pl_approval_content *content = world_alloc(sizeof(*content));
        content->file.statement.op = op;
        content->info = (struct pl_approval_info){
            .op = "", .issued_s = NOW, .expires_s = NOW + (i ? 600 : 3600), .targets = 2};
        memcpy(content->info.requester, credential_sha256('1'), sizeof(content->info.requester));
        w->item[i] = world_alloc(sizeof(**w->item));
        *w->item[i] = (struct pl_approval){.content = content, .team = world.now};
    }
    return w;
}

TEST(a_request_lapses_after_seven_days_and_its_id_covers_each_item)
{
    struct pl_waiting_info first, second;
    world_start(NULL, SPEC(0));
    const struct pl_waiting *w = about_keys(PL_OP_UNFREEZE);
    MUST(pl_waiting_describe(&first, w));
    CHECK(first.lapses_s == NOW + 7 * DAY);
    w->item[1]->content->info.challenge[31] = 1;
    w->item[1]->content->file.statement.op = PL_OP_ROTATE;
    MUST(pl_waiting_describe(&second, w));
    CHECK(second.lapses_s == NOW + 600 && memcmp(first.id, second.id, sizeof(first.id)) != 0);
}

TEST(a_member_has_signed_only_with_a_valid_signature_on_each_item)
{
    world_start(NULL, SPEC(0));
    const struct pl_waiting *w = about_keys(PL_OP_UNFREEZE);
    for (size_t i = 0; i < w->items; i++) {
        struct pl_approval_signature *by = w->item[i]->content->signature;
        w->item[i]->content->info.signatures = 1;
        memcpy(by->authenticator, credential_sha256('2'), sizeof(by->authenticator));
        by->error = PL_FAIL(SIGNATURE);
        CHECK(!pl_waiting_has_signed(w, "ben"));
        by->error = PL_OK;
    }
    CHECK(pl_waiting_has_signed(w, "ann") && pl_waiting_has_signed(w, "ben") &&
          !pl_waiting_has_signed(w, "cy"));
}

TEST(a_repeated_command_finds_only_a_request_for_the_same_change)
{
    world_start(NULL, SPEC(0));
    const struct pl_waiting *a = about_keys(PL_OP_DELETE), *b = about_keys(PL_OP_DELETE);
    struct pl_approval_content *last = b->item[1]->content;
    uint8_t *const bytes[] = {
        &last->info.change_sha256[31], &last->target[1].vault_id[31], &last->target[1].handle[15],
        (uint8_t *)&last->target[1].policy_version, (uint8_t *)&last->info.targets};
    CHECK(pl_waiting_is_same(a, b));
    for (EACH_ROW(byte, bytes)) {
        **byte ^= 1;
        CHECK(!pl_waiting_is_same(a, b));
        **byte ^= 1;
    }
    a->item[1] = request_for(SPEC(.people = "eve=c7"));
    b->item[1] = request_for(SPEC(.people = "eve=c8"));
    CHECK(pl_waiting_is_same(a, a) && !pl_waiting_is_same(a, b));
}

TEST(a_file_with_the_request_of_another_team_is_refused)
{
    struct pl_waiting *w;
    world_start(NULL, SPEC(0));
    const struct pl_span file = pl_span_of(pl_approval_bytes(request_for(SPEC(.signers = "2"))));
    CHECK_OK(pl_waiting_open(&w, &world.team, file));
    pl_waiting_close(w);
    world.now->team[31] ^= 1;
    CHECK_ERR(pl_waiting_open(&w, &world.team, file), ROSTER_TEAM);
}

/* One slot's head. A rival replaces it between the first read and its write. */
static struct pl_span stored_head;
static const struct pl_request_head *rival_head;

static void store_head(const struct pl_request_head *head)
{
    struct pl_wr contents = pl_wr_fixed(world_alloc(256), 256);
    pl_request_head_write(&contents, head);
    stored_head = pl_wr_span(&contents);
}

static pl_err read_slot(struct pl_cell *cell)
{
    cell->value.payload = stored_head;
    return PL_OK;
}

static pl_err write_slot(struct pl_span contents)
{
    if (rival_head) {
        store_head(rival_head);
        rival_head = NULL;
        return PL_FAIL(DESCRIPTOR_BUSY);
    }
    stored_head = pl_span(world_copy(contents), contents.n);
    return PL_OK;
}

TEST(a_writer_neither_revives_a_withdrawn_request_nor_touches_its_successor)
{
    static const struct {
        const char *name, *manifest;
        bool complete, is_gone, is_removed;
    } rivals[] = {{"another signer", "own", true, false, true},
                  {"a withdrawal", "own", false, true, true},
                  {"another request", "other", true, true, false}};
    for (EACH_ROW(row, rivals)) {
        const struct pl_request_head own = {.complete = true, .manifest = PL_LIT("own")};
        const struct pl_request_head rival = {.complete = row->complete,
                                              .manifest = pl_span_str(row->manifest)};
        struct pl_waiting *w;
        bool gone;
        world_start(NULL, SPEC(0));
        MUST(pl_waiting_new(&w));
        pl_wr_bytes(&w->signed_manifest, own.manifest);
        w->slot = 0;
        store_head(&own);
        rival_head = &rival;
        CHECK_ROW(row, pl_waiting_store(&gone, w, NULL) == PL_OK && gone == row->is_gone);
        const struct pl_request_head left = pl_request_head_parse(stored_head);
        CHECK_ROW(row,
                  left.complete == rival.complete && pl_span_eq(left.manifest, rival.manifest));

        store_head(&own);
        rival_head = &rival;
        CHECK_ROW(row, pl_waiting_remove_alone(w, NULL) == PL_OK &&
                           (stored_head.n == 0) == row->is_removed);
        pl_waiting_close(w);
    }
}
