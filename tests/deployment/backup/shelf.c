#include "shelf.h"
#include "client/records/register/register.h"
#include "client/store/stored.h"
#include "client/team/state.h"

#include <sys/stat.h>

struct shelf shelf;

static struct pl_app app;
static struct pl_vault_list list;
static struct pl_roster saved_roster[SHELF_BACKUPS];
static struct pl_api_team_vault vault[SHELF_BACKUPS + 1][SHELF_VAULTS]; /* the team's are last */
static struct pl_api_listed_vault listed[SHELF_VAULTS];
static struct pl_span lost[SHELF_VAULTS];

static uint64_t log_size_of(size_t at, size_t i)
{
    return (uint64_t)(1000 - 10 * (int64_t)at + shelf.backup[at].longer_log[i]);
}

/* ---- Rosters --------------------------------------------------------------------------------- */

static struct pl_roster roster_of(size_t at, int first_vault, int serial)
{
    static const struct pl_api_team_custodian custodian;
    for (int i = 0; i < SHELF_VAULTS; i++)
        vault[at][i] = (struct pl_api_team_vault){.vault_id = {(uint8_t)(first_vault + i + 1)},
                                                  .endpoint = "vault"};
    return (struct pl_roster){.refs = 1,
                              .team = {SHELF_TEAM},
                              .m = {.serial = (uint64_t)serial,
                                    .custodian_quorum = 2,
                                    .custodians = {&custodian, 1},
                                    .vaults = {vault[at], SHELF_VAULTS}}};
}

void shelf_lose(size_t n)
{
    static struct pl_api_succession succession[2 * SHELF_VAULTS];
    for (size_t i = 0; i < n; i++) {
        const uint8_t next = (uint8_t)(11 + i);
        succession[i] = (struct pl_api_succession){.from = {(uint8_t)(1 + i)}, .to = {next}};
        succession[n + i] = (struct pl_api_succession){.from = {(uint8_t)(21 + i)}, .to = {next}};
        lost[i] = PL_ARR(succession[i].from);
        listed[i].vault_id[0] = vault[SHELF_BACKUPS][i].vault_id[0] = next;
    }
    shelf.roster.m.successors.v = succession;
    shelf.roster.m.successors.n = 2 * n;
    shelf.roster.m.lost = (struct pl_spans){lost, n};
}

void shelf_await_restore(struct pl_roster *roster)
{
    static const struct pl_api_team_group awaiting = {.name = PL_GROUP_AWAITING};
    roster->m.groups.v = &awaiting;
    roster->m.groups.n = 1;
}

void shelf_confirm(char backup, size_t n)
{
    static struct pl_api_team_restore restore[SHELF_VAULTS];
    const size_t at = (size_t)(backup - 'a');
    for (size_t i = 0; i < n; i++)
        restore[i] = (struct pl_api_team_restore){.date = NOW - shelf.backup[at].age_s,
                                                  .log_size = log_size_of(at, i),
                                                  .vault_id = {(uint8_t)(11 + i)}};
    shelf.roster.m.restored.v = restore;
    shelf.roster.m.restored.n = n;
}

/* ---- Files ----------------------------------------------------------------------------------- */

const char *shelf_path(char backup)
{
    static char path[SHELF_BACKUPS][48];
    (void)snprintf(path[backup - 'a'], sizeof(*path), "backups/20270101T%02d0000Z", 'x' - backup);
    return path[backup - 'a'];
}

bool shelf_has(const char *backups)
{
    char left[SHELF_BACKUPS + 1] = "";
    for (int at = 0; at < SHELF_BACKUPS; at++)
        if (pl_file_there(shelf_path((char)('a' + at))))
            left[strlen(left)] = (char)('a' + at);
    if (strcmp(left, backups) != 0)
        printf("# the folder has \"%s\"\n", left);
    return strcmp(left, backups) == 0;
}

static void add_line(const char *folder, const char *file, struct pl_span line)
{
    char path[PL_HSM_PATH_SIZE];
    CHECK_OK(pl_hsm_join(path, folder, file));
    CHECK_OK(pl_backup_append(path, line, true));
}

static struct pl_span reference(size_t at, size_t i, char page)
{
    static char text[96];
    (void)snprintf(text, sizeof(text), "{\"backup\":%zu,\"page\":%c,\"vault\":%zu}", at, page, i);
    return pl_span_str(text);
}

void shelf_write_vault(const char *path, size_t at, size_t i)
{
    const struct backup *b = &shelf.backup[at];
    const char *pages = b->pages && i == SHELF_VAULTS - 1 ? b->pages : "12";
    char file[PL_HSM_PATH_SIZE];
    CHECK_OK(pl_backup_vault_path(file, path, vault[at][i].vault_id));
    add_line(file, "", reference(at, i, '0'));
    for (pages = b->damaged >> i & 1 ? "10" : pages; *pages; pages++)
        add_line(file, "", reference(at, i, *pages));
}

static void write_manifest(struct pl_backup_set *set, size_t at)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_MANIFEST_BYTES);
    struct pl_api_backup_file file[] = {{.path = "/first"}, {.path = "/last"}};
    char rosters[PL_HSM_PATH_SIZE];
    struct pl_api_backup_manifest m = {.date = NOW - shelf.backup[at].age_s,
                                       .files = {file, 2},
                                       .nonce = {(uint8_t)at},
                                       .team = {set->m.team[0]}};
    for (size_t i = 0; i < 2; i++) {
        add_line(set->path, file[i].path, PL_LIT("text"));
        CHECK_OK(pl_sha256_one(app.crypto, file[i].sha256, PL_LIT("text\n")));
    }
    CHECK_OK(pl_team_chain_path(rosters, "", m.team));
    add_line(set->path, rosters, reference(at, 0, '0'));
    CHECK_OK(pl_api_write_backup_manifest(&text, &m));
    add_line(set->path, PL_MANIFEST_FILE, pl_wr_span(&text));
    CHECK_OK(pl_sha256_one(app.crypto, set->sha256, pl_wr_span(&text)));
    memcpy(shelf.manifest[at], set->sha256, sizeof(set->sha256));
}

static void write_index(const struct pl_backup_set *set, const struct backup *b)
{
    struct pl_index_draft index = {.vaults = pl_first_vaults(SHELF_VAULTS) & ~b->down};
    pl_index_clear(&index);
    pl_index_add(&index, &(struct pl_backup_item){.name = "first", .record = ""});
    pl_index_add(&index, &(struct pl_backup_item){.name = "last", .record = "", .lack = b->lack});
    for (const struct material *m = b->has; m < b->has + 3 && m->subject; m++)
        pl_ledger_add(&index.ledger, &(struct pl_saved_material){.name = "item",
                                                                 .subject = {[15] = m->subject},
                                                                 .values = {[15] = m->values},
                                                                 .oldest = m->oldest,
                                                                 .newest = m->newest});
    if (b->cut_ledger)
        pl_wr_u8(&index.ledger, 1);
    pl_wr_str(&index.secrets, "secrets");
    CHECK_OK(pl_index_write(&index, set, &shelf.hsm));
    CHECK_OK(pl_index_write_secrets(&index, set, &shelf.hsm));
    if (!b->no_ledger)
        CHECK_OK(pl_index_write_ledger(&index, set, &shelf.hsm));
    pl_wr_free(&index.plain);
    pl_wr_free(&index.ledger);
    pl_wr_free(&index.secrets);
}

static void spoil(const char *folder, const char *file)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_MANIFEST_BYTES);
    char path[PL_HSM_PATH_SIZE];
    CHECK_OK(pl_hsm_join(path, folder, file));
    NEED(CHECK_OK(pl_file_read(&bytes, path, PL_MANIFEST_BYTES)));
    bytes.p[bytes.n - 1] ^= 0x40;
    CHECK_OK(pl_backup_remove(path));
    CHECK_OK(pl_backup_append(path, pl_wr_span(&bytes), false));
}

static void write_backup(size_t at)
{
    const struct backup *b = &shelf.backup[at];
    struct pl_backup_set set = {.crypto = app.crypto, .m.team = {SHELF_TEAM + b->foreign}};
    char since[PL_TIME_LEN + 1];
    CHECK_OK(pl_hsm_join(set.path, shelf_path((char)('a' + at)), ""));
    CHECK(mkdir(set.path, 0700) == 0);
    write_manifest(&set, at);
    for (size_t i = 0; i < SHELF_VAULTS; i++)
        if (!((b->down | b->missing) >> i & 1))
            shelf_write_vault(set.path, at, i);
    if (!b->no_index)
        write_index(&set, b);
    pl_time_format(since, NOW - b->needed_for_s);
    if (b->needed_for_s)
        add_line(set.path, "/needed-since", pl_span_str(since));
    if (b->unconfirmed)
        add_line("backups", "/.unconfirmed", pl_span_str(set.path + strlen("backups/")));
    if (b->spoilt)
        spoil(set.path, b->spoilt);
}

void shelf_fill(const struct backup *backup, size_t n)
{
    static struct pl_roster *chain[] = {&shelf.roster};
    static uint8_t rosters[] = "{\"backup\":11}";
    if (!app.crypto)
        CHECK_OK(pl_crypto_new(&app.crypto));
    memset(&shelf, 0, sizeof(shelf));
    memcpy(shelf.backup, backup, n * sizeof(*backup));
    shelf.roster = roster_of(SHELF_BACKUPS, 0, 2 * SHELF_SERIAL);
    for (size_t i = 0; i < SHELF_VAULTS; i++)
        listed[i] =
            (struct pl_api_listed_vault){.vault_id = {(uint8_t)(i + 1)}, .endpoint = "vault"};
    list = (struct pl_vault_list){.m.vaults = {listed, SHELF_VAULTS},
                                  .text = {.p = rosters, .n = sizeof(rosters) - 1},
                                  .chain = {chain, 1, 1}};
    shelf.anchor.team = true;
    shelf.anchor.list = &list;
    shelf.hsm.app = shelf.team.app = &app;
    shelf.hsm.anchor = shelf.team.anchor = &shelf.anchor;
    shelf.hsm.folder = "member";
    scratch_remove("backups");
    CHECK(mkdir("backups", 0700) == 0);
    for (size_t at = 0; at < SHELF_BACKUPS; at++) {
        const struct backup *b = &shelf.backup[at];
        saved_roster[at] = roster_of(at, b->first_vault, SHELF_SERIAL + b->later_roster);
        saved_roster[at].sha256[0] = b->forked;
        saved_roster[at].m.lost = (struct pl_spans){lost, b->unrestored};
        if (b->after_loss)
            shelf_await_restore(&saved_roster[at]);
        if (at < n)
            write_backup(at);
    }
}

/* ---- What the linker replaces ---------------------------------------------------------------- */

typeof(pl_team_list_read) __wrap_pl_team_list_read;
typeof(pl_chains_agree) __wrap_pl_chains_agree;
typeof(pl_parts_load) __wrap_pl_parts_load;
typeof(pl_page_load) __wrap_pl_page_load;
typeof(pl_round_run) __wrap_pl_round_run;
typeof(pl_clock_wall) __wrap_pl_clock_wall;
typeof(pl_hsm_borrow) __wrap_pl_hsm_borrow;
typeof(pl_hsm_close) __wrap_pl_hsm_close;
typeof(pl_register_exists) __wrap_pl_register_exists;
typeof(pl_engine_is_current) __wrap_pl_engine_is_current;

static size_t number_in(struct pl_span text, const char *name)
{
    uint64_t number;
    return pl_undecimal(&number, pl_json_member(text, name)) == PL_OK ? number : 0;
}

pl_err __wrap_pl_team_list_read(struct pl_vault_list **out, struct pl_crypto *c,
                                const uint8_t team[static 32], const struct pl_vault_list *known,
                                struct pl_span text)
{
    (void)c, (void)team, (void)known;
    struct pl_roster *roster = &saved_roster[number_in(text, "backup")];
    *out = calloc(1, sizeof(**out));
    PL_ASSERT(*out);
    return pl_chain_copy(&(*out)->chain, &(struct pl_chain){&roster, 1, 1});
}

pl_err __wrap_pl_chains_agree(const struct pl_chain *a, const struct pl_chain *b)
{
    return FAILS_IF(pl_chain_head(a)->sha256[0] != pl_chain_head(b)->sha256[0], ROSTER_FORK);
}

pl_err __wrap_pl_parts_load(struct pl_parts *out, struct pl_crypto *c, struct pl_span text)
{
    (void)c;
    static const struct pl_api_root_part part;
    const size_t at = number_in(text, "backup"), i = number_in(text, "vault");
    const struct backup *b = &shelf.backup[at];
    *out =
        (struct pl_parts){.m = {.custodian_quorum = 2,
                                .custodians = {&part, 1},
                                .date = NOW - b->age_s - b->vaults_behind_s,
                                .log_size = log_size_of(at, i),
                                .serial = saved_roster[at].m.serial + (uint64_t)b->later_serial[i],
                                .team = {SHELF_TEAM + b->foreign},
                                .vault_id = {vault[at][i].vault_id[0]}},
                          .sha256 = {(uint8_t)('a' + at)},
                          .memory = strndup((const char *)text.p, text.n)};
    out->text = pl_span(out->memory, text.n);
    if (i == SHELF_VAULTS - 1) {
        out->m.vault_id[31] = b->other_vault;
        out->m.team[31] = b->other_team;
        out->m.basis[31] = b->other_basis;
        out->m.custodian_quorum += b->other_quorum;
    }
    return PL_OK;
}

pl_err __wrap_pl_page_load(struct pl_page *out, struct pl_crypto *c, const struct pl_parts *parts,
                           struct pl_span text)
{
    (void)c, (void)parts;
    const size_t at = number_in(text, "backup"), page = number_in(text, "page");
    const struct backup *b = &shelf.backup[at];
    *out = (struct pl_page){.m = {.number = page,
                                  .last = page == 2,
                                  .keys = 1 + (uint64_t)b->more_keys,
                                  .records = !b->no_records}};
    memcpy(out->m.manifest, shelf.manifest[at], sizeof(out->m.manifest));
    out->m.manifest[31] ^= b->other_manifest && number_in(text, "vault") == SHELF_VAULTS - 1;
    return FAILS_IF(!page, BACKUP_DAMAGED);
}

pl_err __wrap_pl_round_run(struct pl_round *r, struct pl_hsm *hsm)
{
    (void)hsm;
    for (size_t i = 0; i < SHELF_VAULTS; i++)
        for (bool again = r->vaults >> i & 1; again; again = r->answered && r->answered(r, i)) {
            struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
            const pl_err e = shelf.answer(&body, r, i);
            if (e != PL_OK)
                pl_wr_u8(&body, 0); /* an empty detail */
            pl_hsm_result_free(r->answer[i]);
            PL_TRY(pl_result_of(&r->answer[i], &body, 0));
            r->answer[i]->error = e;
        }
    return PL_OK;
}

pl_err __wrap_pl_clock_wall(int64_t *out_s)
{
    *out_s = NOW + shelf.clock_ahead_s;
    return PL_OK;
}

pl_err __wrap_pl_hsm_borrow(struct pl_hsm **out, struct pl_app *own, const struct pl_anchor *anchor,
                            const struct pl_place *place, size_t places)
{
    (void)own, (void)anchor, (void)place, (void)places;
    *out = &shelf.hsm;
    return PL_OK;
}

void __wrap_pl_hsm_close(struct pl_hsm *hsm) { (void)hsm; }

bool __wrap_pl_register_exists(const struct pl_hsm *hsm)
{
    (void)hsm;
    return true;
}

bool __wrap_pl_engine_is_current(const struct pl_engine *engine)
{
    (void)engine;
    return false;
}

int main(int argc, char **argv) { return scratch_main(argc, argv); }
