/* Shared with the client, which must know how a vault will judge it. */
#include "policy/team/agents.h"
#include "vault/team/retired.h"

#include <string.h>

/* The agents of a group stand in for each other, so the group is the maker of their records. No
 * member has the name of a group. */
static struct pl_span maker_name(const struct pl_roster *roster, const struct pl_roster_member *who)
{
    const char *group = pl_roster_has_annex(roster) ? pl_roster_agents_group(roster, who) : NULL;
    return pl_span_str(group ? group : who->name);
}

pl_err pl_register_caller(struct pl_register_caller *out, struct pl_crypto *c,
                          const struct pl_roster *roster, const struct pl_roster_member *who)
{
    uint8_t digest[32];
    *out = (struct pl_register_caller){.serial = roster ? roster->m.serial : 0,
                                       .awaiting = pl_roster_awaits_restore(roster),
                                       .pins = pl_roster_has_annex(roster),
                                       .member = who != NULL,
                                       .creator = pl_member_creates(who),
                                       .admin = who && who->role == PL_API_ROLE_ADMIN};
    if (pl_member_maintains(who))
        out->creator = out->admin = out->maintainer = true;
    if (roster)
        memcpy(out->roster, roster->sha256, sizeof(out->roster));
    if (!who)
        return PL_OK;
    PL_TRY(pl_sha256_one(c, digest, maker_name(roster, who)));
    memcpy(out->maker, digest, sizeof(out->maker));
    PL_TRY(pl_sha256_one(c, digest, pl_span_str(who->name)));
    memcpy(out->person, digest, sizeof(out->person));
    return PL_OK;
}

bool pl_register_is_maker(const struct pl_register_caller *by,
                          const uint8_t maker[static PL_RECORD_MAKER])
{
    return memcmp(maker, by->maker, PL_RECORD_MAKER) == 0 ||
           (!pl_span_zero(PL_ARR(by->person)) && memcmp(maker, by->person, PL_RECORD_MAKER) == 0);
}

/* ---- Applications ---------------------------------------------------------------------------- */

static const uint8_t application_tag[] = {0, 'a', 'p', 'p', 0};

const char *pl_roster_template(const struct pl_roster *roster, const uint8_t digest[static 32])
{
    for (size_t i = roster->approved.n; i-- > 0;)
        if (memcmp(roster->approved.v[i].sha256, digest, PL_SHA256_BYTES) == 0)
            return roster->approved.v[i].name;
    return NULL;
}

pl_err pl_application_maker(uint8_t out[static PL_RECORD_MAKER], struct pl_crypto *c,
                            struct pl_span application)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(c, digest, application));
    memcpy(out, application_tag, sizeof(application_tag));
    memcpy(out + sizeof(application_tag), digest, PL_RECORD_MAKER - sizeof(application_tag));
    return PL_OK;
}

bool pl_maker_is_application(const uint8_t maker[static PL_RECORD_MAKER])
{
    return memcmp(maker, application_tag, sizeof(application_tag)) == 0;
}

pl_err pl_register_act_as(struct pl_register_caller *by, struct pl_crypto *c,
                          const char *application)
{
    by->application = by->creator = true;
    by->admin = by->maintainer = false;
    memset(by->person, 0, sizeof(by->person));
    return pl_application_maker(by->maker, c, pl_span_str(application));
}

/* The quorum chooses the names, and a collision could only refuse a voucher, so FNV-1a suffices. */
void pl_retirement_maker(uint8_t out[static PL_RECORD_MAKER], const char *application,
                         const uint8_t profile_sha256[static 32])
{
    static const uint8_t tag[] = {0, 'o', 'l', 'd'};
    struct pl_wr w = pl_wr_fixed(out, PL_RECORD_MAKER);
    uint32_t hash = 0x811c9dc5;
    for (const char *c = application; *c; c++)
        hash = (uint32_t)((hash ^ (uint8_t)*c) * UINT64_C(0x01000193));
    pl_wr_bytes(&w, PL_ARR(tag));
    pl_wr_bytes(&w, pl_span(profile_sha256, PL_RETIRED_BUILD - sizeof(tag)));
    pl_wr_be32(&w, hash);
}
