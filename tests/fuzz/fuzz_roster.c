/* Requests for a roster, chains of rosters with drills, and the manifest of a backup with its
 * chain. A roster that loads has an administrator's quorum that it can reach, and loads again as
 * the same one. A chain only ever grows in its serial. */
#include "named_files.h"

#include "client/approvals/roster_request.h"
#include "client/backup/backup.h"
#include "policy/backup/unlock.h"

#include <string.h>

static void check_roster(struct pl_crypto *crypto, const struct pl_roster *r)
{
    struct pl_roster *again PL_CLEANUP(pl_roster_cleanup) = NULL;
    uint32_t admins = 0;
    for (size_t i = 0; i < r->m.members.n; i++) {
        FUZZ_CHECK(pl_roster_named(r, pl_span_str(r->member[i].name)) == &r->member[i]);
        admins |= r->member[i].admin_bit;
    }
    FUZZ_CHECK(pl_roster_is_quorum(r, admins) && !pl_roster_is_quorum(r, 0));
    FUZZ_CHECK(pl_roster_same_admins(r, r) && pl_roster_follows(r, r) != PL_OK);
    FUZZ_CHECK(pl_roster_load(&again, crypto, r->text, NULL) == PL_OK);
    FUZZ_CHECK(memcmp(again->sha256, r->sha256, sizeof(r->sha256)) == 0);
}

static void read_request(struct pl_crypto *crypto, struct pl_span text)
{
    struct pl_roster_request r PL_CLEANUP(pl_roster_request_free) = {0};
    if (pl_roster_request_read(&r, crypto, text) != PL_OK)
        return;
    check_roster(crypto, r.next);
    FUZZ_CHECK(pl_roster_descends(r.current, r.next) == PL_OK);
    for (size_t i = 0; i + 1 < r.display.n; i++)
        FUZZ_CHECK(r.display.p[i] >= ' ' || r.display.p[i] == '\n');
}

/* Each drill that counts is a present custodian's, and counts again after it was stored. */
static void read_drills(struct pl_crypto *crypto, const struct pl_roster *r, struct pl_span list)
{
    struct pl_wr stored PL_CLEANUP(pl_wr_free) = pl_wr_heap(list.n + 64);
    struct pl_drills drills = {0}, again = {0};
    pl_drills_merge(&drills, crypto, r, list, INT64_MAX);
    FUZZ_CHECK(pl_drills_write(&stored, &drills) == PL_OK);
    pl_drills_merge(&again, crypto, r, pl_wr_span(&stored), INT64_MAX);
    for (size_t i = 0; i < PL_PARTS_HOLDERS; i++) {
        FUZZ_CHECK(!drills.of[i].envelope.n ||
                   (i < r->m.custodians.n && drills.of[i].vaults <= r->m.vaults.n));
        FUZZ_CHECK(drills.of[i].date_s == again.of[i].date_s);
    }
}

static void read_chain(struct pl_crypto *crypto, struct pl_span text)
{
    struct pl_chain chain PL_CLEANUP(pl_chain_free) = {0};
    struct pl_span one;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(text, "rosters"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &one);) {
        struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
        if (pl_roster_load(&r, crypto, one, NULL) == PL_OK && pl_chain_extend(&chain, r) == PL_OK)
            check_roster(crypto, r);
    }
    for (size_t i = 0; i < chain.n; i++)
        FUZZ_CHECK(pl_roster_follows(i ? chain.roster[i - 1] : NULL, chain.roster[i]) == PL_OK);
    if (chain.n)
        read_drills(crypto, pl_chain_head(&chain), pl_json_member(text, "stored"));
}

/* A backup that opens lists only files inside its folder, and each has its digest. */
static void read_backup(struct pl_span files)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    uint8_t digest[32];
    char path[PL_HSM_PATH_SIZE];
    named_files = files;
    if (!named_file("/" PL_MANIFEST_FILE).p)
        return;
    pl_hsm_enter();
    const pl_err e = pl_backup_open(&set, "/");
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG);
    if (e != PL_OK)
        return;
    FUZZ_CHECK(set.roster->m.vaults.n && pl_span_eq(PL_ARR(set.roster->team), PL_ARR(set.m.team)));
    for (size_t i = 0; i < set.m.files.n; i++) {
        const struct pl_api_backup_file *file = &set.m.files.v[i];
        FUZZ_CHECK(file->path[0] == '/' && !strstr(file->path, "/../"));
        FUZZ_CHECK(pl_hsm_join(path, set.path, file->path) == PL_OK);
        FUZZ_CHECK(pl_sha256_one(set.crypto, digest, named_file(path)) == PL_OK);
        FUZZ_CHECK(memcmp(digest, file->sha256, sizeof(digest)) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *crypto;
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(size + 1);
    if (!crypto)
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    if (pl_jcs(&canonical, pl_span(data, size)) != PL_OK)
        read_backup(pl_span(data, size));
    else if (pl_is_roster_request(pl_wr_span(&canonical)))
        read_request(crypto, pl_wr_span(&canonical));
    else
        read_chain(crypto, pl_wr_span(&canonical));
    return 0;
}
