/* A manifest and lists of builds, and then a hold, a vault's list of holds, a folder's file of them
 * or the staged builds or a supplement. The input is a letter, a signed roster, its annex and that
 * document, with a line `--` between them. Packed supplements come alone after their letter. */
#include "named_files.h"

#include "client/approvals/roster_request.h"
#include "client/holds/holds.h"
#include "client/records/kinds/proposals.h"
#include "policy/team/annex.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

static struct pl_crypto *crypto;

static void check_lists(const struct pl_roster *r)
{
    FUZZ_CHECK(!r->listed.malformed || r->listed.n == 0);
    for (size_t i = 0; i < r->listed.n; i++) {
        const struct pl_build_id *id = &r->listed.at[i].id;
        const struct pl_listed_build *first;
        const size_t n = pl_roster_builds(&first, r, id->application);
        FUZZ_CHECK(n <= PL_LIMIT_APPLICATION_BUILDS && first <= &r->listed.at[i] &&
                   &r->listed.at[i] < first + n);
        FUZZ_CHECK(pl_is_policy_name(pl_span_str(id->name)) &&
                   pl_build_is_same(&pl_roster_lists(r, id->application, id->sha256)->id, id));
    }
}

/* Any annex is accepted as the one that the roster names. Leaves the document in *rest. */
static struct pl_roster *read_roster(struct pl_span *rest)
{
    const struct pl_span text = fuzz_until(rest, PL_LIT("\n--\n"));
    const struct pl_span annex = fuzz_until(rest, PL_LIT("\n--\n"));
    static uint8_t digest[32];
    struct pl_roster *r = NULL;
    if (pl_roster_load(&r, crypto, text, NULL) != PL_OK)
        return NULL;
    FUZZ_CHECK(pl_annex_digest(crypto, digest, annex) == PL_OK);
    r->annex_sha256 = digest;
    if (pl_annex_offer(r, crypto, annex) == PL_OK)
        FUZZ_CHECK(pl_is_ascending(r->manifest.kept, PL_HOLD_ID) &&
                   pl_is_ascending(r->manifest.lifted, PL_HOLD_ID));
    check_lists(r);
    return r;
}

/* A hold that is in force suspends no administrator, and its item in a list describes it. */
static void check_in_force(const struct pl_hold *h, const struct pl_roster *r)
{
    const struct pl_roster_member *member = pl_hold_member(h, r);
    uint8_t bytes[PL_HOLD_ITEM_BYTES];
    struct pl_wr out = pl_wr_fixed(bytes, sizeof(bytes));
    FUZZ_CHECK(pl_hold_is_kept(h, r) || (pl_hold_signer(h, r) && h->m.serial <= r->m.serial &&
                                         !pl_ids_have(r->manifest.lifted, h->id)));
    FUZZ_CHECK(!member || (!member->admin_bit && !member->maintains));
    pl_hold_item_write(&out, h, r, 1);
    FUZZ_CHECK(pl_wr_end(&out) == PL_OK && out.n == sizeof(bytes));
    const struct pl_hold_item item =
        pl_hold_list_item(&(struct pl_hold_list){.m.holds = pl_wr_span(&out)}, r, 0);
    FUZZ_CHECK(memcmp(item.id, h->id, sizeof(item.id)) == 0 && item.subject == h->m.subject &&
               item.member == member && item.signer == pl_hold_signer(h, r) &&
               item.keys == pl_hold_keys(h));
}

static void read_hold(struct pl_span rest)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = read_roster(&rest);
    struct pl_hold *h PL_CLEANUP(pl_hold_cleanup) = NULL;
    if (pl_hold_load(&h, crypto, rest) != PL_OK)
        return;
    FUZZ_CHECK(pl_hold_keys(h) <= PL_HOLD_KEYS &&
               (pl_hold_keys(h) > 0) == pl_subject_is_keys(h->m.subject));
    for (size_t i = 0; i < pl_hold_keys(h); i++)
        FUZZ_CHECK(pl_hold_find(h, h->m.keys.p + i * PL_HOLD_TAG) == (ptrdiff_t)i);
    struct pl_build_id build;
    if (pl_hold_retires(&build, h))
        FUZZ_CHECK(pl_is_policy_name(pl_span_str(build.application)) &&
                   pl_is_policy_name(pl_span_str(build.name)));
    if (pl_hold_check(h, r) == PL_OK)
        check_in_force(h, r);
}

static void read_list(struct pl_span rest)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = read_roster(&rest);
    struct pl_hold_list list PL_CLEANUP(pl_hold_list_free) = {0};
    if (!r || !pl_is_hold_list(rest) || pl_hold_list_read(&list, crypto, r, rest) != PL_OK)
        return;
    FUZZ_CHECK(pl_hold_lists_find(&list, 1, list.m.vault_id) == &list);
    for (size_t i = 0; i < pl_hold_list_items(&list); i++) {
        const struct pl_hold_item item = pl_hold_list_item(&list, r, i);
        FUZZ_CHECK(item.subject != PL_API_hold_subject_none && item.serial <= r->m.serial);
        FUZZ_CHECK(!pl_hold_lists_show_obeyed(&list, 1, r, r, item.id) || r->m.vaults.n == 1);
    }
}

static void read_proposals(struct pl_span rest)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = read_roster(&rest);
    struct pl_proposals all;
    if (!r)
        return;
    pl_proposals_parse(&all, crypto, r, rest, r->m.date);
    for (const struct pl_proposal *p = all.at; p < all.at + all.n; p++)
        FUZZ_CHECK(pl_member_creates(p->by) && pl_is_policy_name(pl_span_str(p->id.name)) &&
                   p->profile.n > 0 && r->m.date - p->date_s <= PL_PROPOSAL_LIFE_S);
}

/* Any text is accepted as the supplement with the policies. What a vault is sent reads again. */
static void read_supplement(struct pl_span rest)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = read_roster(&rest);
    struct pl_roster *again PL_CLEANUP(pl_roster_cleanup) = NULL;
    struct pl_wr sent PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENTED_BYTES);
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    if (!r)
        return;
    FUZZ_CHECK(pl_annex_digest(crypto, r->supplement[PL_PART_POLICIES].sha256, rest) == PL_OK);
    (void)!pl_annex_offer(r, crypto, rest);
    FUZZ_CHECK(r->approved.n >= r->m.policies.n && r->approved.n <= PL_ROSTER_POLICIES);
    if (r->approved.n > r->m.policies.n) /* or else no file could give it back */
        FUZZ_CHECK(pl_jcs_check(&canonical, rest) == PL_OK);
    for (size_t i = r->m.policies.n; i < r->approved.n; i++)
        FUZZ_CHECK(strcmp(r->approved.v[i].name, PL_ANNEX_POLICY) != 0);
    FUZZ_CHECK(pl_annex_follows(NULL, r, NULL) != PL_OK || !pl_roster_lacks_policies(r));
    if (pl_roster_send(&sent, r) == PL_OK &&
        pl_roster_receive(&again, crypto, pl_wr_span(&sent)) == PL_OK)
        FUZZ_CHECK(pl_span_eq(again->text, r->text));
}

/* The input is also packed as a supplement, which must give it back. */
static void unpack(struct pl_span rest)
{
    static const struct pl_roster none;
    const struct pl_span next[PL_ANNEX_PARTS] = {[PL_PART_LOGINS] = rest};
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr packed PL_CLEANUP(pl_wr_free) = {0};
    (void)!pl_supplements_unpack(&plain, rest);
    pl_wr_free(&plain);
    if (!rest.n || pl_supplements_pack(&packed, next, &none) != PL_OK)
        return;
    FUZZ_CHECK(pl_supplements_unpack(&plain, pl_wr_span(&packed)) == PL_OK);
    struct pl_rd in = pl_rd(pl_wr_span(&plain));
    FUZZ_CHECK(pl_span_eq(pl_rd_vec(&in, rest.n), rest) && pl_rd_end(&in) == PL_OK);
}

/* A folder with one empty file of holds, for which the input stands in. */
static char folder[] = "/tmp/pleiad-fuzz-hold.XXXXXX", directory[64], file[80];

static void remove_folder(void)
{
    (void)unlink(file);
    (void)rmdir(directory);
    (void)rmdir(folder);
}

static void make_folder(void)
{
    FUZZ_CHECK(mkdtemp(folder) && atexit(remove_folder) == 0);
    snprintf(directory, sizeof(directory), "%s" PL_HOLDS_DIRECTORY, folder);
    snprintf(file, sizeof(file), "%s/all.jsonl", directory);
    FUZZ_CHECK(mkdir(directory, 0700) == 0 && close(creat(file, 0600)) == 0);
}

/* The document begins with a line that has the file's name. */
static void read_folder(struct pl_span rest)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {.roster = read_roster(&rest)};
    named_files = rest;
    FUZZ_CHECK(pl_hold_set_read(&set, crypto, folder) == PL_OK);
    for (size_t i = 0; i < set.n; i++) {
        FUZZ_CHECK(pl_hold_set_find(&set, set.at[i]->id) == set.at[i]);
        check_in_force(set.at[i], set.roster);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {{'h', read_hold},
                                                 {'l', read_list},
                                                 {'f', read_folder},
                                                 {'p', read_proposals},
                                                 {'s', read_supplement},
                                                 {'u', unpack},
                                                 {0}};
    if (!crypto) {
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
        make_folder();
    }
    return fuzz_one_of(parsers, data, size);
}
