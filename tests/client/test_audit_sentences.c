/* Which entries become one sentence, and which stand out. The key k has four vaults and needs two.
 */
#include "private/audit_events.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

/* A request, and the vaults that have logged it. */
struct logged {
    const char *vaults;
    struct pl_audit_entry entry;
    bool unproved;
};

#define BY(name, kind_, op_, ...) {.member = name, .kind = kind_, .op = op_, __VA_ARGS__}
#define ANN(...)                  BY("ann", __VA_ARGS__)
#define STEP(name, step_, ...)                                                                     \
    BY(name, "CEREMONY", "ceremony", .ceremony = "reshare", .step = step_, __VA_ARGS__)
#define OPEN      STEP("ann", "open", .rule = "mutability")
#define DENIED    .error = "DENIED", .reason = "no"
#define LOG(...)  ((const struct logged[]){__VA_ARGS__, {0}})
#define AT(v, ...) {.vaults = v, .entry = __VA_ARGS__}

static const char *no_path(const void *paths, const char *record, bool *out_part)
{
    (void)paths, (void)record;
    *out_part = false;
    return NULL;
}

static pl_err append(void *arg, const struct pl_audit_sentence *s)
{
    char *end = (char *)arg + strlen(arg);
    (void)snprintf(end, 256, "%s%s%s %s (%s)+%zu\n", s->doubtful ? "!" : "", s->proved ? "" : "?",
                   s->who, s->what, s->vaults, s->steps);
    return PL_OK;
}

static struct pl_audit_events lacking; /* the logs that are unknown */

static bool tells(const char *key, const struct logged *log, bool shows_steps, const char *wanted)
{
    struct pl_audit_events all PL_CLEANUP(pl_audit_events_free) = lacking;
    struct pl_descriptor_info info = {.k = 2, .vaults = 4};
    char told[4096] = "";
    const struct pl_audit_wording order = {
        .shows_steps = shows_steps, .path_of = no_path, .each = append, .arg = told};
    for (uint8_t vault = 0; vault < 4; vault++) {
        info.vault[vault].place.vault_id[0] = vault;
        for (const struct logged *at = log; at->vaults; at++) {
            struct pl_audit_entry entry = at->entry;
            entry.vault = vault;
            entry.index = (uint64_t)(at - log);
            entry.when_s += 1000;
            entry.receipt = at->unproved ? NULL : "receipt";
            if (strchr(at->vaults, '0' + vault) &&
                pl_audit_events_add(&all, &entry, key, &info) != PL_OK)
                return false;
        }
    }
    if (pl_audit_sentences(&all, &order) == PL_OK && strcmp(told, wanted) == 0)
        return true;
    (void)fprintf(stderr, "%s", told);
    return false;
}

#define TELLS(log, wanted) CHECK(tells("k", log, false, wanted))

TEST(steps_are_counted_and_shown_on_request)
{
    const struct logged *log = LOG(AT("0123", OPEN), AT("0123", STEP("ann", "commit", )));
    TELLS(log, "ann reshared the key k (4 vaults agree)+1\n");
    CHECK(tells("k", log, true,
                "ann reshared the key k (4 vaults agree)+0\n"
                "ann took the step commit to reshare the key k (4 vaults agree)+0\n"));
}

TEST(reads_of_metadata_are_counted_or_told)
{
    TELLS(LOG(AT("0123", ANN("DESCRIBE", "describe", )),
              AT("0123", ANN("READ_POLICY", "read_policy", ))),
          "ann read the metadata of the key k (4 vaults agree)+1\n");
    TELLS(LOG(AT("0123", ANN("DESCRIBE", "describe", )),
              AT("0123", ANN("READ_POLICY", "read_policy", )),
              AT("0123", ANN("FREEZE", "freeze", ))),
          "ann froze the key k (4 vaults agree)+2\n");
}

TEST(separate_events_stay_apart)
{
    TELLS(LOG(AT("0123", ANN("EXPORT", "export", )), AT("0123", ANN("EXPORT", "export", ))),
          "ann read the value of the key k (4 vaults agree)+0\n"
          "ann read the value of the key k (4 vaults agree)+0\n");
    TELLS(LOG(AT("01", ANN("EXPORT", "export", )), AT("23", ANN("EXPORT", "export", .when_s = 40))),
          "ann read the value of the key k (4 vaults, 40 seconds apart, so perhaps several "
          "requests)+0\n");
    TELLS(LOG(AT("0123", OPEN), AT("0123", OPEN), AT("0123", STEP("ann", "commit", ))),
          "ann began to reshare or repair the key k (4 vaults agree)+0\n"
          "ann reshared the key k (4 vaults agree)+1\n");
    TELLS(LOG(AT("0123", OPEN), AT("0123", STEP("ben", "commit", ))),
          "ann began to reshare or repair the key k (4 vaults agree)+0\n"
          "ben took the step commit to reshare the key k (4 vaults agree)+0\n");
    TELLS(LOG(AT("0123", ANN("DESCRIBE", "describe", )),
              AT("0123", ANN("FREEZE", "freeze", .when_s = 60))),
          "ann read the metadata of the key k (4 vaults agree)+0\n"
          "ann froze the key k (4 vaults agree)+0\n");
}

TEST(an_unproved_step_marks_its_event)
{
    TELLS(LOG(AT("0123", OPEN), {"0123", STEP("ann", "commit", ), true}),
          "?ann reshared the key k (4 vaults agree)+1\n");
}

TEST(a_silent_vault_does_not_disagree)
{
    lacking.silent_vaults = 1;
    TELLS(LOG(AT("012", ANN("FREEZE", "freeze", ))), "ann froze the key k (3 vaults agree)+0\n");
    TELLS(LOG(AT("01", ANN("FREEZE", "freeze", ))),
          "!ann froze the key k (ONLY vaults 00000000, 01000000 logged it, of 4)+0\n");
    lacking.silent_vaults = 0;
}

TEST(a_vault_that_has_left_may_have_logged_only_what_came_before)
{
    lacking.departure[0] = (struct pl_audit_departure){.vault_id = {3}, .left_s = 1300};
    lacking.departures = 1;
    TELLS(LOG(AT("0", ANN("USE", "sign", )), AT("1", ANN("USE", "sign", .when_s = 600))),
          "ann signed with the key k (vault 00000000)+0\n"
          "!ann signed with the key k (ONLY vault 01000000 logged it, and the key needs 2)+0\n");
    TELLS(LOG(AT("0", ANN("USE", "sign", )), AT("23", ANN("USE", "sign", .when_s = 200))),
          "!ann signed with the key k (ONLY vault 00000000 logged it, and the key needs 2)+0\n"
          "ann signed with the key k (2 vaults agree)+0\n");
    lacking.departures = 0;
}

TEST(a_repair_completes_a_freeze)
{
    TELLS(LOG(AT("012", ANN("FREEZE", "freeze", )),
              AT("3", BY("ben", "FREEZE", "freeze", .when_s = 600))),
          "ann froze the key k (3 vaults agree)+0\n"
          "ben froze the key k (vault 03000000)+0\n");
    TELLS(LOG(AT("01", ANN("FREEZE", "freeze", )),
              AT("3", BY("ben", "FREEZE", "freeze", .when_s = 600))),
          "!ann froze the key k (ONLY vaults 00000000, 01000000 logged it, of 4)+0\n"
          "!ben froze the key k (ONLY vault 03000000 logged it, of 4)+0\n");
}

TEST(an_approver_is_not_taken_for_the_requester)
{
    TELLS(LOG(AT("0123", BY("ben", "DELETE", "delete", .approved_by = "ben",
                            .principals = "owner/team,requester/cy"))),
          "ben deleted the key k, approved by ben; cy requested this (4 vaults agree)+0\n");
    TELLS(LOG(AT("0123", BY("ben", "DELETE", "delete", .approved_by = "cy,ben"))),
          "ben deleted the key k, approved by cy,ben; the log does not say who requested this (4 "
          "vaults agree)+0\n");
}

TEST(disagreement_stands_out)
{
    TELLS(LOG(AT("012", ANN("FREEZE", "freeze", ))),
          "!ann froze the key k (ONLY vaults 00000000, 01000000, 02000000 logged it, of 4)+0\n");
    TELLS(LOG(AT("3", ANN("EXPORT", "export", ))),
          "!ann read the value of the key k (ONLY vault 03000000 logged it, and the key needs "
          "2)+0\n");
    TELLS(LOG(AT("01", ANN("USE", "sign", )), AT("3", ANN("REFUSED", "sign", DENIED))),
          "!ann signed with the key k (THE VAULTS DISAGREE: vaults 00000000, 01000000)+0\n"
          "!ann was refused the operation sign on the key k: no (THE VAULTS DISAGREE: vault "
          "03000000)+0\n");
    TELLS(
        LOG(AT("0123", OPEN), AT("0", STEP("ann", "commit", ))),
        "ann reshared the key k (4 vaults agree)+0\n"
        "!ann took the step commit to reshare the key k (ONLY vault 00000000 logged it, of 4)+0\n");
    TELLS(LOG(AT("0123", ANN("DELETE", "delete", .approved_by = "ben", .counter_back = "ben"))),
          "!ann deleted the key k, approved by ben; THE COUNTER WENT BACK in the passkey of ben (4 "
          "vaults agree)+0\n");
}

TEST(a_vault_that_joined_later_is_not_missed)
{
    TELLS(LOG(AT("012", ANN("FREEZE", "freeze", )),
              AT("3", BY("maintainer", "RECEIVED", "create", .when_s = 600))),
          "ann froze the key k (3 vaults agree)+0\n"
          "maintainer delivered a share of the key k (vault 03000000)+0\n");
}

TEST(a_later_repair_does_not_complete_a_use)
{
    TELLS(LOG(AT("0", ANN("EXPORT", "export", )),
              AT("2", BY("maintainer", "RECEIVED", "create", .when_s = 600))),
          "!ann read the value of the key k (ONLY vault 00000000 logged it, and the key needs "
          "2)+0\n"
          "maintainer delivered a share of the key k (vault 02000000)+0\n");
    TELLS(LOG(AT("0", ANN("USE", "sign", )), AT("2", ANN("RETURNED", "create", .when_s = 600))),
          "!ann signed with the key k (ONLY vault 00000000 logged it, and the key needs 2)+0\n"
          "ann restored from a backup the key k (vault 02000000)+0\n");
}

TEST(the_logs_order_the_events_of_one_second)
{
    TELLS(LOG(AT("12", ANN("USE", "sign", )), AT("0123", ANN("FREEZE", "freeze", ))),
          "ann signed with the key k (2 vaults agree)+0\n"
          "ann froze the key k (4 vaults agree)+0\n");
}

TEST(a_transfer_names_its_vaults)
{
    static const uint8_t ids[96] = {[0] = 0xaa, [32] = 0xbb, [64] = 0xcc};
    TELLS(LOG(AT("0", ANN("TRANSFER", "replicate", .target = ids, .text = "any: words to read"))),
          "ann copied the key k to the vault aa000000 (vault 00000000)+0\n");
    TELLS(LOG(AT("0", ANN("TRANSFER", "replicate", .target = ids, .gone = {ids + 32, 64}))),
          "ann copied the key k to the vault aa000000; an owner declared the replica gone at "
          "bb000000, cc000000 (vault 00000000)+0\n");
}

TEST(callers_have_their_own_names)
{
    CHECK(tells("shop/token",
                LOG(AT("01", {.kind = "EXPORT",
                              .op = "export",
                              .build = "v1@0123456789abcd",
                              .principals = "apps/given-00f02aa1efe4e27817460f7f"})),
                false,
                "shop (build v1) read the value of the key shop/token (2 vaults agree)+0\n"));
    TELLS(
        LOG(AT("01",
               {.kind = "USE", .op = "sign", .principals = "clients/ann", .caller = "0123456789"})),
        "clients/ann (key 01234567) signed with the key k (2 vaults agree)+0\n");
    TELLS(LOG(AT("01", BY("agent1", "USE", "wrap", .principals = "clients/agents,for/a/b/c#d"))),
          "agent1 for a/b/c#d encrypted with the key k (2 vaults agree)+0\n");
    TELLS(
        LOG(AT("0", {.kind = "REFUSALS", .op = "sign", .times = 7, .source = "10.0.0.1", DENIED})),
        "an unknown caller was refused 7 times from 10.0.0.1, lastly the operation sign on the "
        "key k: no (vault 00000000)+0\n");
}

TEST_MAIN()
