/* What a roster does to the holds in force. The signer learns that from the vaults' signed lists in
 * the request, so the requester cannot hide a hold that ends. */
#include "client/approvals/roster_page.h"
#include "client/holds/holds.h"

#include <string.h>

struct telling {
    const struct page *page;
    struct pl_wr *w;
    const struct pl_roster *now, *next;
    struct pl_hold_list list[PL_VAULTS_MAX];
    size_t lists;
    bool resumes_all, resumes[PL_ROSTER_MEMBERS];
    struct pl_wr listed, obeyed, lagging; /* ids: of all holds, and of those on keys that end */
    struct pl_wr retirements;             /* of those on builds that end */
};

static void telling_free(struct telling *t)
{
    for (size_t i = 0; i < t->lists; i++)
        pl_hold_list_free(&t->list[i]);
    pl_wr_free(&t->listed);
    pl_wr_free(&t->obeyed);
    pl_wr_free(&t->lagging);
    pl_wr_free(&t->retirements);
}

static pl_err read_lists(struct telling *t, struct pl_crypto *c, struct pl_spans documents)
{
    for (size_t i = 0; i < documents.n; i++) {
        if (!pl_is_hold_list(documents.v[i]))
            continue;
        PL_REQUIRE(t->lists < t->now->m.vaults.n, APPROVAL_FILE);
        struct pl_hold_list *list = &t->list[t->lists++];
        bool valid = pl_hold_list_read(list, c, t->now, documents.v[i]) == PL_OK;
        for (const struct pl_hold_list *other = t->list; other < list; other++)
            valid &= memcmp(other->m.vault_id, list->m.vault_id, PL_ID_BYTES) != 0;
        if (!valid)
            return pl_hsm_explain(
                PL_FAIL(APPROVAL_FILE),
                "a vault's list of holds in it is forged, repeated or for another "
                "roster; do not sign it");
    }
    return PL_OK;
}

/* Whether this administrator's key is still an administrator's in the next roster. */
static bool stays(const struct telling *t, const struct pl_roster_member *admin)
{
    const struct pl_span key = t->now->m.members.v[admin - t->now->member].key;
    for (size_t i = 0; i < t->next->m.members.n; i++)
        if (t->next->member[i].admin_bit && pl_span_eq(t->next->m.members.v[i].key, key))
            return true;
    return false;
}

static bool keeps_passkeys(const struct telling *t, const struct pl_roster_member *admin)
{
    const struct pl_roster_member *there = pl_roster_named(t->next, pl_span_str(admin->name));
    for (size_t i = 0; i < t->now->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *passkey = &t->now->m.passkeys.v[i];
        if (strcmp(passkey->member, admin->name) == 0 &&
            !(there && there->admin_bit && pl_roster_has_passkey(t->next, passkey)))
            return false;
    }
    return true;
}

/* Whether the item's signer surely stays. A list does not say whether a key or a passkey has signed
 * a hold on a build. */
static bool keeps_signer(const struct telling *t, const struct pl_hold_item *item)
{
    return item->signer && stays(t, item->signer) &&
           (item->subject != PL_API_HOLD_BUILD || keeps_passkeys(t, item->signer));
}

/* An honest vault lists its holds in the order of their ids. */
static bool describes_alike(const struct telling *t, const struct pl_hold_list *list,
                            const struct pl_hold_item *item)
{
    for (size_t low = 0, high = pl_hold_list_items(list); low < high;) {
        const size_t middle = low + (high - low) / 2;
        const struct pl_hold_item other = pl_hold_list_item(list, t->now, middle);
        const int order = memcmp(item->id, other.id, sizeof(other.id));
        if (order == 0)
            return other.subject == item->subject && other.serial == item->serial &&
                   other.member == item->member;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return false;
}

/* A faulty vault's description may be the only one, since the requester chooses the lists. */
static bool is_described(const struct telling *t, const struct pl_hold_item *item)
{
    size_t alike = 0;
    for (size_t i = 0; i < t->lists; i++)
        alike += describes_alike(t, &t->list[i], item);
    return 2 * t->lists > t->now->m.vaults.n && alike >= (t->now->m.vaults.n > 1 ? 2U : 1U);
}

static void note_item(struct telling *t, const struct pl_hold_item *item)
{
    if (is_described(t, item))
        pl_wr_bytes(&t->listed, PL_ARR(item->id));
    if (pl_manifest_allows(t->next, item->id, item->serial, keeps_signer(t, item)))
        return;
    if (item->subject == PL_API_HOLD_EVERYTHING)
        t->resumes_all = true;
    else if (item->subject == PL_API_HOLD_MEMBER && item->member)
        t->resumes[item->member - t->now->member] = true;
    else if (item->subject == PL_API_HOLD_BUILD)
        pl_wr_bytes(&t->retirements, PL_ARR(item->id));
    else if (item->subject != PL_API_HOLD_MEMBER)
        pl_wr_bytes(pl_hold_lists_show_obeyed(t->list, t->lists, t->now, t->next, item->id)
                        ? &t->obeyed
                        : &t->lagging,
                    PL_ARR(item->id));
}

static const char *plural(size_t n) { return n == 1 ? "" : "s"; }

static const char *noun(const struct telling *t)
{
    return pl_is_plain(t->page) ? "restriction" : "hold";
}

/* A credential that moves to another name is resumed with it, so a leaver is shown too. */
static void tell_members(const struct telling *t)
{
    if (t->resumes_all) {
        pl_display_line(t->w, "RESUME the use of all keys and secrets, which is suspended.");
        pl_note_aim(t->page, PL_AIM_RESUME_ALL, NULL);
    }
    for (size_t i = 0; i < t->now->m.members.n; i++) {
        const char *name = t->now->member[i].name;
        if (t->resumes[i] && pl_roster_named(t->next, pl_span_str(name))) {
            pl_display_line(t->w, "RESUME %s, who is suspended.", name);
            pl_note_aim(t->page, PL_AIM_RESUME, name);
        } else if (t->resumes[i]) {
            pl_display_line(t->w, "End the suspension of %s, who leaves the team.", name);
        }
    }
}

static void tell_lagging_vault(const struct telling *t, const uint8_t id[static PL_ID_BYTES])
{
    const struct pl_hold_list *list = pl_hold_lists_find(t->list, t->lists, id);
    const struct pl_short_id vault = pl_short_id_of(id);
    size_t copies = 0;
    for (size_t i = 0; list && i < pl_hold_list_items(list); i++) {
        const struct pl_hold_item item = pl_hold_list_item(list, t->now, i);
        copies += pl_ids_have(pl_wr_span(&t->lagging), item.id) ? item.lagging : 0;
    }
    if (!list)
        pl_display_line(t->w, "  Vault %s has not answered, so any of its copies may be one.",
                        vault.text);
    else if (copies)
        pl_display_line(t->w, "  Vault %s has missed %zu such change%s.", vault.text, copies,
                        plural(copies));
}

static void tell_silent_leaver(const struct telling *t, const uint8_t id[static PL_ID_BYTES])
{
    if (!pl_hold_lists_find(t->list, t->lists, id))
        pl_display_line(t->w,
                        "  Vault %s leaves without answering, and may have copies without "
                        "those changes; ERASE its disk.",
                        pl_short_id_of(id).text);
}

static void tell_keys(const struct telling *t)
{
    const size_t obeyed = t->obeyed.n / PL_HOLD_ID, lagging = t->lagging.n / PL_HOLD_ID;
    if (obeyed)
        pl_display_line(
            t->w, "%s %zu %s%s on keys, whose change every vault that answers has made.",
            pl_is_plain(t->page) ? "Stop tracking" : "Forget", obeyed, noun(t), plural(obeyed));
    for (size_t i = 0; obeyed && i < t->now->m.vaults.n; i++)
        tell_silent_leaver(t, t->now->m.vaults.v[i].vault_id);
    if (!lagging)
        return;
    pl_note_aim(t->page, PL_AIM_END_HOLDS, NULL);
    pl_display_line(t->w,
                    "END %zu %s%s on keys. A copy that has missed a freeze, a deletion or a "
                    "narrowing then SERVES AS IT IS:",
                    lagging, noun(t), plural(lagging));
    for (size_t i = 0; i < t->now->m.vaults.n; i++)
        tell_lagging_vault(t, t->now->m.vaults.v[i].vault_id);
}

/* Whether the request adds nothing to the application but this build, and approves no policy. */
static bool only_relists(const struct telling *t, const struct pl_build_id *build)
{
    const struct pl_listed_build *list;
    bool adds = false;
    for (size_t i = 0, n = pl_roster_builds(&list, t->next, build->application); i < n; i++)
        adds |= !pl_build_is_same(&list[i].id, build) &&
                !pl_roster_lists(t->now, build->application, list[i].id.sha256);
    for (size_t i = 0; i < t->next->approved.n; i++)
        adds |= pl_is_unapproved_in(t->now, &t->next->approved.v[i]);
    return !adds;
}

static void note_retirement(const struct telling *t, const struct pl_build_id *build)
{
    const struct pl_listed_build *list;
    if (!pl_roster_lists(t->next, build->application, build->sha256) ||
        !pl_roster_builds(&list, t->next, build->application)) {
        pl_note_aim(t->page, PL_AIM_END_HOLDS, NULL);
        return;
    }
    pl_note_aim(t->page, PL_AIM_READMIT, list->id.application);
    if (!only_relists(t, build))
        return;
    pl_drop_aim(t->page, PL_AIM_APPLICATION, build->application);
    pl_drop_aim(t->page, PL_AIM_BUILD, build->application);
}

/* Only the requester has read the templates, so the signers are promised nothing about those. */
static void tell_retirement(const struct telling *t, const struct pl_hold *hold,
                            const struct pl_build_id *build)
{
    if (pl_roster_lists(t->next, build->application, build->sha256) ||
        !pl_retirement_may_lapse(hold, t->list, t->lists, t->now))
        pl_display_line(t->w,
                        "UNDO THE RETIREMENT of the build %s of %s, which gets its keys back.",
                        build->name, build->application);
    else
        pl_display_line(
            t->w,
            "END the old retirement of the build %s of %s, to make room. No list or key "
            "names that build, but a template or a backup that does would admit it "
            "again.",
            build->name, build->application);
}

/* Removes the line that was appended at `start` if an earlier one says the same. */
static void drop_repetition(struct pl_wr *w, size_t start)
{
    if (w->n > start && memmem(w->p, start, w->p + start, w->n - start))
        w->n = start;
}

/* A vault's list does not say which build a hold retires, so the request carries the hold. */
static void tell_retirements(const struct telling *t, struct pl_crypto *c,
                             struct pl_spans documents)
{
    const struct pl_span ending = pl_wr_span(&t->retirements);
    bool told[PL_VAULTS_MAX * PL_HOLD_ITEMS] = {false};
    size_t untold = ending.n / PL_HOLD_ID;
    for (size_t i = 0; untold && i < documents.n; i++) {
        struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
        struct pl_build_id build;
        if (pl_hold_load(&hold, c, documents.v[i]) != PL_OK || !pl_hold_retires(&build, hold))
            continue;
        const ptrdiff_t at = pl_ascending_find(ending, PL_ARR(hold->id));
        if (at < 0 || told[at])
            continue;
        told[at] = true;
        untold--;
        const size_t start = t->w->n;
        note_retirement(t, &build);
        tell_retirement(t, hold, &build);
        drop_repetition(t->w, start); /* a build can be retired several times */
    }
    if (!untold)
        return;
    pl_note_aim(t->page, PL_AIM_END_HOLDS, NULL);
    pl_display_line(t->w, "UNDO %zu RETIREMENT%s of builds that the request does not name.", untold,
                    untold == 1 ? "" : "S");
}

/* The ids in `ids` that no list describes, and that neither of the other two sets has. */
static size_t count_unlisted(const struct telling *t, struct pl_span ids, struct pl_span a,
                             struct pl_span b)
{
    size_t n = 0;
    for (const uint8_t *id = ids.p; ids.n && id < ids.p + ids.n; id += PL_HOLD_ID)
        n += !pl_ids_have(pl_wr_span(&t->listed), id) && !pl_ids_have(a, id) && !pl_ids_have(b, id);
    return n;
}

/* A hold that is both kept and lifted is in force, so it ends only when it is no longer kept. */
static void tell_unseen(const struct telling *t)
{
    const struct pl_manifest *was = &t->now->manifest, *is = &t->next->manifest;
    const struct pl_span none = {0};
    const size_t ended = count_unlisted(t, was->kept, is->kept, none) +
                         count_unlisted(t, is->lifted, was->lifted, was->kept);
    const size_t added = count_unlisted(t, is->kept, was->kept, none);
    if (ended) {
        pl_note_aim(t->page, PL_AIM_END_HOLDS, NULL);
        pl_display_line(t->w,
                        "END %zu %s%s that too few vaults have described. That may resume a "
                        "member, thaw keys, or give a retired build its keys back.",
                        ended, noun(t), plural(ended));
    }
    if (added)
        pl_display_line(t->w,
                        "Keep %zu %s%s that too few vaults have described. A vault that lacks one "
                        "refuses every use.",
                        added, noun(t), plural(added));
}

/* A single vault may be faulty, or the first that a flood has reached. */
static void tell_omitted(const struct telling *t, const struct pl_roster_member *who)
{
    if (who->admin_bit & pl_hold_lists_omit(t->list, t->lists, 2))
        pl_display_line(t->w, "END the %ss of %s UNREAD, which are too many to list.", noun(t),
                        who->name);
    else if (who->admin_bit & pl_hold_lists_omit(t->list, t->lists, 1))
        pl_display_line(t->w,
                        "One vault claims that %s has too many %ss to list, which no other "
                        "confirms. Any that only this vault has would end.",
                        who->name, noun(t));
}

static void tell_later_holds(const struct telling *t, const char *leaver, const char *date)
{
    pl_display_line(t->w,
                    pl_is_plain(t->page) ? "If %s has suspended, frozen or retired anything since "
                                           "%s, that ends unless an approver keeps it."
                                         : "End any hold that %s has signed since %s.",
                    leaver, date);
}

static void tell_signers(const struct telling *t)
{
    int64_t oldest_s = INT64_MAX;
    for (size_t i = 0; i < t->lists; i++)
        oldest_s = t->list[i].m.date < oldest_s ? t->list[i].m.date : oldest_s;
    const bool suffice = pl_hold_lists_suffice(t->list, t->lists, t->now);
    const struct pl_date date = pl_date(suffice ? oldest_s : 0);
    for (const struct pl_roster_member *who = t->now->member;
         who < t->now->member + t->now->m.members.n; who++) {
        const bool leaves = who->admin_bit && !stays(t, who);
        if (leaves || t->next->manifest.floor > t->now->manifest.floor)
            tell_omitted(t, who);
        if (leaves && suffice)
            tell_later_holds(t, who->name, date.text);
        else if (leaves)
            pl_display_line(t->w,
                            "END the %ss of %s UNREAD, because too few vaults have listed theirs.",
                            noun(t), who->name);
        else if (who->admin_bit && !keeps_passkeys(t, who))
            pl_display_line(t->w,
                            "UNDO any retirement that %s has signed with a withdrawn passkey %s%s.",
                            who->name, suffice ? "since " : "and too few vaults have listed",
                            suffice ? date.text : "");
    }
}

pl_err pl_display_holds(const struct page *p)
{
    const struct pl_roster_request *r = p->request;
    struct pl_crypto *c = p->c;
    const size_t bytes = (size_t)PL_VAULTS_MAX * PL_HOLD_ITEMS * PL_HOLD_ID;
    struct telling t PL_CLEANUP(telling_free) = {.page = p,
                                                 .w = p->w,
                                                 .now = r->current,
                                                 .next = r->next,
                                                 .listed = pl_wr_heap(bytes),
                                                 .obeyed = pl_wr_heap(bytes),
                                                 .lagging = pl_wr_heap(bytes),
                                                 .retirements = pl_wr_heap(bytes)};
    if (pl_roster_has_annex(t.now) && !t.now->annex.n)
        return pl_hsm_explain(PL_FAIL(ROSTER_ANNEX), "the request lacks the present annex");
    if (!pl_roster_takes_holds(t.now))
        return PL_OK;
    PL_TRY(read_lists(&t, c, r->m.policies));
    if (t.next->manifest.floor > t.now->manifest.floor &&
        !pl_hold_lists_suffice(t.list, t.lists, t.now))
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE),
                              "it would end earlier holds without showing enough vaults' lists of "
                              "them; do not sign it");
    for (const struct pl_hold_list *list = t.list; list < t.list + t.lists; list++)
        for (size_t i = 0; i < pl_hold_list_items(list); i++) {
            const struct pl_hold_item item = pl_hold_list_item(list, t.now, i);
            note_item(&t, &item);
        }
    struct pl_wr *sets[] = {&t.listed, &t.obeyed, &t.lagging, &t.retirements};
    for (size_t i = 0; i < sizeof(sets) / sizeof(*sets); i++) {
        PL_TRY(pl_wr_end(sets[i]));
        pl_ascending_make(sets[i], PL_HOLD_ID);
    }
    tell_members(&t);
    tell_keys(&t);
    tell_retirements(&t, c, r->m.policies);
    tell_unseen(&t);
    tell_signers(&t);
    return PL_OK;
}
