/* When `pleiad constellation confirm` asks the quorum to confirm a restore, and when they sign. */
#include "platform/failure.h"
#include "private/aftermath.h"
#include "private/restore.h"
#include "private/restoring.h"
#include "private/team_state.h"
#include "rows.h"
#include "tools/cli/keys.h"
#include "tools/constellation/backup.h"
#include "tools/constellation/constellation.h"
#include "tools/team/restore.h"

#include <sys/stat.h>

static struct confirming {
    const char *option, *backup;
    pl_err instance, review, signers_review;
    bool silent_vault, nothing_restored, restored_earlier, signer_lacks_checks;
    const char *signer_has; /* a file in the folder of the second signer */
    /* What has happened. */
    bool committed;
    char holds_from[PATH_MAX];
} scene;

static bool has_option(const char *name) { return scene.option && strcmp(scene.option, name) == 0; }

static pl_err or_success(pl_err e) { return e ? e : PL_OK; }

static const char *nth_value(const char *name, unsigned i)
{
    static const char *const keys[] = {"no-folder", "ben/identity.pem", NULL};
    if (strcmp(name, "sign-with") == 0)
        return keys[i];
    return has_option(name) ? "" : NULL;
}

static pl_err list_restored(struct pl_hsm *hsm, bool force, struct pl_restored *out, size_t *out_n)
{
    (void)hsm;
    *out = (struct pl_restored){.confirmed = scene.committed || scene.restored_earlier};
    *out_n = !scene.nothing_restored;
    return FAILS_IF(scene.silent_vault && !force, NET_DEADLINE);
}

static pl_err review_as_leader(struct pl_hsm *hsm, const struct pl_review_order *order)
{
    (void)hsm;
    *order->losses = strdup(order->vaults ? "{\"backup\":1}" : "{}");
    return or_success(scene.review);
}

static pl_err review_as_signer(void)
{
    pl_failure_qualify(scene.signer_lacks_checks ? PL_CAVEAT_UNSEARCHED : PL_CAVEAT_NONE);
    return or_success(scene.signers_review);
}

static pl_err keep_holds(struct pl_hsm *hsm, const char *folder)
{
    (void)hsm;
    (void)snprintf(scene.holds_from, sizeof(scene.holds_from), "%s", folder);
    return PL_OK;
}

#define pl_restore_awaiting(hsm, out, n) (*(n) = 0, PL_OK)
#define tool_home_name(t) "ben"
#define tool_flag(t, name)             has_option(name)
#define tool_takes(t, name)            (strcmp(name, "force") == 0)
#define tool_text(t, name)             scene.backup
#define tool_nth_if_taken(t, name, i)  nth_value(name, i)
#define tool_use_fail(...)             TOOL_REFUSED
#define tool_team_begin(...)           (-1)
#define tool_team_commit(...)          (scene.committed = true, -1)
#define pl_team_is_folder(folder)      ((folder) != NULL)
#define pl_team_require_instance(...)  PL_OK
#define pl_team_change(...)            PL_OK
#define pl_hsm_open(...)               PL_OK
#define pl_hsm_awaits_restore(hsm)     true
#define pl_hsm_keep_holds_of           keep_holds
#define pl_hsm_result_bytes(...)       NULL
#define pl_backup_index_read(out, hsm, in) (*(out) = NULL, FAILS_IF(strstr(in, ".."), FILE_MISSING))
#define pl_backup_restored             list_restored
#define pl_backup_review               review_as_leader
#define pl_losses_beyond(...)          review_as_signer()
#define pl_restore_check_instance(hsm) or_success(scene.instance)
#include "tools/constellation/restore.c" // NOLINT(bugprone-suspicious-include)
#include "tools/team/restore.c"          // NOLINT(bugprone-suspicious-include)

static void create_file(const char *path)
{
    FILE *file = fopen(path, "we");
    CHECK(file && fclose(file) == 0);
}

static bool confirms(struct confirming facts)
{
    static const char *const folders[] = {"ben", "ben/keys", "ben/disks", "ben/holds"};
    scene = facts;
    scratch_remove("ben");
    for (size_t i = 0; i < sizeof(folders) / sizeof(*folders); i++)
        CHECK(mkdir(folders[i], 0700) == 0);
    create_file("ben/identity.pem");
    if (facts.signer_has)
        create_file(facts.signer_has);
    const int code = tool_confirm_by(&(struct tool){0}, (struct tool_courier){0});
    CHECK(scene.committed ? code < 0 : code > TOOL_DONE);
    return scene.committed;
}
#define CONFIRMS(...) confirms((struct confirming){__VA_ARGS__})
#define NEEDS_FORCE(...) CHECK(!CONFIRMS(__VA_ARGS__) && CONFIRMS(__VA_ARGS__, .option = "force"))

TEST(only_force_confirms_what_could_not_be_checked)
{
    CHECK(CONFIRMS(.signer_has = "ben/keys/a.key"));
    CHECK(CONFIRMS(.signer_lacks_checks = true));
    NEEDS_FORCE(.silent_vault = true);
    NEEDS_FORCE(.instance = PL_FAIL(RECORD_FEW));
    NEEDS_FORCE(.review = PL_FAIL(KEYS_SOME));
    NEEDS_FORCE(.signer_has = "ben/keys/a.key", .signers_review = PL_FAIL(RECORD_FEW));
    NEEDS_FORCE(.signer_has = "ben/keys/a.key", .signer_lacks_checks = true);
    NEEDS_FORCE(.signer_has = "ben/disks/a.key", .signer_lacks_checks = true);
    NEEDS_FORCE(.signer_has = "ben/holds/a", .signer_lacks_checks = true);
    CHECK(!CONFIRMS(.option = "force", .instance = PL_FAIL(TEAM_FOLDER)));
    CHECK(!CONFIRMS(.option = "force", .review = PL_FAIL(TEAM_ROLE)));
}

TEST(a_team_gives_up_its_backup_only_on_purpose)
{
    CHECK(!CONFIRMS(.nothing_restored = true, .option = "force"));
    CHECK(!CONFIRMS(.restored_earlier = true));
    CHECK(CONFIRMS(.nothing_restored = true, .option = "no-restore"));
    CHECK(!CONFIRMS(.option = "no-restore"));
}

TEST(the_holds_of_neighbouring_backups_count)
{
    CHECK(mkdir("one", 0700) == 0);
    create_file("one/backup.json");
    CHECK(CONFIRMS(.backup = ".") && strcmp(scene.holds_from, ".") == 0);
    CHECK(CONFIRMS(.backup = "one") && strcmp(scene.holds_from, "one/..") == 0);
}

int __wrap_main(int argc, char **argv);
int __wrap_main(int argc, char **argv) { return scratch_main(argc, argv); }
