/* Which members a set of holds suspends, and how a hold is named to people. */
#include "client/holds/holds.h"

#include <stdio.h>
#include <string.h>

const struct pl_hold *pl_hold_set_suspension(const struct pl_hold_set *set, const char *member)
{
    const struct pl_hold *first = NULL;
    for (size_t i = 0; i < set->n; i++) {
        const struct pl_roster_member *who = pl_hold_member(set->at[i], set->roster);
        if (who && strcmp(who->name, member) == 0 && (!first || set->at[i]->m.date < first->m.date))
            first = set->at[i];
    }
    return first;
}

void pl_hold_name_subject(char out[static PL_HOLD_TEXT_SIZE], const struct pl_hold *hold,
                          const struct pl_roster *roster)
{
    static const char *const on_keys[] = {[PL_API_HOLD_FROZEN] = "froze",
                                          [PL_API_HOLD_DELETED] = "deleted",
                                          [PL_API_HOLD_POLICY] = "narrowed the policy of",
                                          [PL_API_HOLD_MIN_VERSION] = "retired versions of"};
    const struct pl_roster_member *member = pl_hold_member(hold, roster);
    struct pl_build_id build;
    if (pl_hold_retires(&build, hold))
        (void)snprintf(out, PL_HOLD_TEXT_SIZE, "retired the build %s of %s", build.name,
                       build.application);
    else if (pl_subject_is_keys(hold->m.subject))
        (void)snprintf(out, PL_HOLD_TEXT_SIZE, "%s keys while a vault was away",
                       on_keys[hold->m.subject]);
    else if (hold->m.subject == PL_API_HOLD_EVERYTHING)
        (void)snprintf(out, PL_HOLD_TEXT_SIZE, "suspended all keys and secrets");
    else
        (void)snprintf(out, PL_HOLD_TEXT_SIZE, "suspended %s",
                       member ? member->name : "a former member");
}

const char *pl_hold_describe(char out[static PL_HOLD_TEXT_SIZE], const struct pl_hold *hold,
                             const struct pl_roster *roster)
{
    const struct pl_roster_member *signer = pl_hold_signer(hold, roster);
    char subject[PL_HOLD_TEXT_SIZE];
    pl_hold_name_subject(subject, hold, roster);
    (void)snprintf(out, PL_HOLD_TEXT_SIZE, "%s %.128s at %s",
                   signer ? signer->name : "a former administrator", subject,
                   pl_date(hold->m.date).text);
    return out;
}

const char *pl_hsm_suspension(char out[static PL_HOLD_TEXT_SIZE], struct pl_hsm *hsm,
                              const char *member)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {0};
    (void)!pl_hsm_holds(&set, hsm); /* the set then has what is known */
    const struct pl_hold *hold = pl_hold_set_suspension(&set, member);
    return hold ? pl_hold_describe(out, hold, set.roster) : NULL;
}

void pl_hsm_each_suspension(struct pl_hsm *hsm, void (*tell)(void *arg, const char *text),
                            void *arg)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {0};
    char text[PL_HOLD_TEXT_SIZE];
    (void)!pl_hsm_holds(&set, hsm); /* the set then has what is known */
    for (size_t i = 0; i < set.n; i++)
        if (set.at[i]->m.subject == PL_API_HOLD_EVERYTHING || pl_hold_member(set.at[i], set.roster))
            tell(arg, pl_hold_describe(text, set.at[i], set.roster));
}
