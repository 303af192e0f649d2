#include "attest/carrier.h"
#include "attest/identity.h"
#include "client/change.h"
#include "client/hsm/round.h"
#include "fixture/authenticator.h"
#include "policy/team/annex.h"
#include "policy/team/withdrawn.h"

#include "team_world.h"

#define PEOPLE "ann=a1 ben=a2 cy=a3P dev=u4Q eve=c5 bot=m6"
#define SITE   "console.example"

enum { OWNED_MAX = 16384, PEOPLE_MAX = 20, TEXT_BYTES = 1 << 20, CY_BIT = 4 };

struct world world;

/* ---- Memory and text ------------------------------------------------------------------------- */

static struct owned {
    void *memory;
    struct pl_roster *roster;
    struct pl_approval *request;
} owned[OWNED_MAX];
static size_t owned_n;

static void own(struct owned one)
{
    PL_ASSERT(owned_n < OWNED_MAX);
    owned[owned_n++] = one;
}

void *world_alloc(size_t bytes)
{
    void *memory = calloc(1, bytes);
    PL_ASSERT(memory);
    own((struct owned){.memory = memory});
    return memory;
}

const char *world_copy(struct pl_span text)
{
    return text.n ? memcpy(world_alloc(text.n + 1), text.p, text.n) : "";
}

const char *object_with(const char *fields, const char *changes)
{
    struct pl_wr object PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_span key, value;
    struct pl_json j;
    MUST(pl_jcs(&object, json("{%s}", fields)));
    pl_json_init(&j, json("{%s}", text_or(changes, "")));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        struct pl_wr changed PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
        const char *name = world_copy(key);
        const bool is_set = pl_json_raw(&j, &value) && !pl_span_is(value, "null");
        MUST(pl_json_with(&changed, pl_wr_span(&object), name, is_set ? value : PL_LIT("")));
        object.n = 0;
        MUST(pl_jcs(&object, pl_wr_span(&changed)));
    }
    MUST(pl_json_end(&j));
    return world_copy(pl_wr_span(&object));
}

const char *hex_of(const uint8_t digest[static 32])
{
    char *out = world_alloc(65);
    pl_hex(out, pl_span(digest, 32));
    return out;
}

static const char *base64_of(struct pl_span bytes)
{
    char *out = world_alloc(PL_B64U_LEN(bytes.n) + 1);
    pl_b64u(out, bytes);
    return out;
}

static void append(const char **list, const char *item)
{
    const size_t size = strlen(*list) + strlen(item) + 2;
    char *longer = world_alloc(size);
    (void)snprintf(longer, size, "%s%s%s", *list, **list && *item ? "," : "", item);
    *list = longer;
}

/* ---- Credentials ----------------------------------------------------------------------------- */

struct credential {
    struct pl_priv key;
    struct pl_pub pub;
    struct passkey passkey;
    uint8_t sha256[32];
};

static bool is_passkey(char credential) { return credential >= 'A' && credential <= 'Z'; }

/* Small letters are the P-256 keys of vaults. */
static char identity_key(unsigned vault) { return (char)('a' + vault); }
static char attestation_key(unsigned vault) { return (char)('n' + vault); }

static const struct credential *credential_of(char name)
{
    static struct credential all[UINT8_MAX + 1];
    struct credential *one = &all[(uint8_t)name];
    if (!pl_span_zero(PL_ARR(one->sha256)))
        return one;
    if (is_passkey(name)) {
        MUST(passkey_make(c, &one->passkey, PL_SIG_ED25519, SITE, (uint8_t)name));
        MUST(pl_cose_spki(c, one->sha256, pl_span(one->passkey.cose, one->passkey.cose_n)));
        return one;
    }
    one->key = (struct pl_priv){.type = name >= 'a' ? PL_PUB_P256 : PL_PUB_ED25519,
                                .raw = {(uint8_t)name}};
    MUST(pl_priv_public(c, &one->pub, &one->key));
    MUST(pl_pub_sha256(c, one->sha256, &one->pub));
    return one;
}

const uint8_t *credential_sha256(char credential) { return credential_of(credential)->sha256; }
const uint8_t *id_of_vault(unsigned vault) { return credential_sha256(identity_key(vault)); }

const char *key_base64(char key)
{
    uint8_t spki[PL_SPKI_MAX];
    return base64_of(pl_span(spki, pl_pub_to_spki(spki, &credential_of(key)->pub)));
}

const char *envelope_by(char credential, const char *typ, const char *statement)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const struct credential *by = credential_of(credential);
    if (is_passkey(credential))
        return TEXT("%s", assertion_of(c, &by->passkey, "https://" SITE, statement, 1));
    MUST(pl_signed_make_as(c, &out, &by->key, &by->pub, typ, pl_span_str(statement)));
    return world_copy(pl_wr_span(&out));
}

/* ---- Rosters --------------------------------------------------------------------------------- */

struct people {
    const char *members, *passkeys, *maintainers;
};

static void add_person(struct people *all, const char *word)
{
    const char *name = world_copy(pl_span(word, strcspn(word, "=")));
    const char *role = word + strlen(name) + 1, *key = "";
    if (!*role)
        return;
    for (const char *one = role + 1; *one; one++) {
        const struct passkey *p = &credential_of(*one)->passkey;
        if (is_passkey(*one))
            append(&all->passkeys, TEXT("{'member':'%s','credential_id':'%s','public_key':'%s',"
                                        "'rp_id':'" SITE "','origins':['https://" SITE "']}",
                                        name, base64_of(PL_ARR(p->credential_id)),
                                        base64_of(pl_span(p->cose, p->cose_n))));
        else
            key = TEXT(",'key':'%s'", key_base64(*one));
    }
    const char *lower_role = *role == 'c' ? "creator" : "user";
    append(&all->members,
           TEXT("{'name':'%s','role':'%s'%s}", name, *role == 'a' ? "admin" : lower_role, key));
    if (*role == 'm')
        append(&all->maintainers, TEXT("'%s'", name));
}

static const char *people_fields(const char *changes)
{
    struct people all = {"", "", ""};
    char words[512], *rest;
    const char *person[PEOPLE_MAX + 1] = {NULL};
    (void)snprintf(words, sizeof(words), PEOPLE " %s", changes);
    for (const char *word = strtok_r(words, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        size_t i = 0;
        while (person[i] && strncmp(person[i], word, strcspn(word, "=") + 1) != 0)
            i++;
        PL_ASSERT(i < PEOPLE_MAX);
        person[i] = word;
    }
    for (size_t i = 0; person[i]; i++)
        add_person(&all, person[i]);
    return TEXT(
        "'members':[%s],'passkeys':[%s],'groups':[{'name':'pleiad.maintainers','members':[%s]}]",
        all.members, all.passkeys, all.maintainers);
}

static const char *vault_fields(struct roster_spec spec)
{
    const char *vaults = "", *lost = "";
    for (const char *v = text_or(spec.vaults, "0123"); *v; v++)
        append(&vaults, TEXT("{'endpoint':'%c.invalid:1','vault_id':'%s'}", *v,
                             hex_of(id_of_vault((unsigned)(*v - '0')))));
    for (const char *v = text_or(spec.lost, ""); *v; v++)
        append(&lost, TEXT("'%s'", hex_of(id_of_vault((unsigned)(*v - '0')))));
    return TEXT("'vaults':[%s],'successors':[],'vault_profiles':[{%s}]%s", vaults,
                TERMS("ff") "," CONFIGURED, *lost ? TEXT(",'lost':[%s]", lost) : "");
}

static const char *annex_with(const char *changes)
{
    if (strcmp(changes, NO_ANNEX) == 0)
        return "";
    for (const char *at; (at = strchr(changes, '@'));)
        changes = TEXT("%.*s'%s'%s", (int)(at - changes), changes,
                       base64_of(PL_ARR(world.hold[0]->id)), at + 1);
    return object_with("'holds':{},'numbered_holds':true,'safe_defaults':true,'strict':true,"
                       "'typ':'pleiad-annex-1'",
                       changes);
}

static const char *statement_of(const struct pl_roster *previous, struct roster_spec spec,
                                const char *annex)
{
    uint8_t digest[32];
    MUST(pl_annex_digest(c, digest, pl_span_str(annex)));
    const char *fields = "'typ':'pleiad-roster-1','name':'t','quorum':2,'replicas':3,"
                         "'new_basis':true,'date':" TODAY ",'team':'" TEAM_ID "'";
    append(&fields, TEXT("'serial':%d,'previous':['%s'],'basis':'%s'",
                         previous ? (int)previous->m.serial + 1 : SERIAL,
                         previous ? hex_of(previous->sha256) : TEAM_ID,
                         previous ? hex_of(previous->basis) : TEAM_ID));
    const char *policies =
        *annex ? TEXT("{'name':'pleiad.annex','sha256':'%s'}", hex_of(digest)) : "";
    if (spec.policies && *spec.policies)
        append(&policies, spec.policies);
    append(&fields, TEXT("'policies':[%s]", policies));
    append(&fields, people_fields(text_or(spec.people, "")));
    append(&fields, vault_fields(spec));
    return object_with(fields, spec.fields);
}

static pl_err load_roster(struct pl_roster **out, const struct pl_roster *previous,
                          struct roster_spec spec, const char *annex)
{
    const char *proofs = "";
    const char *statement = statement_of(previous, spec, annex);
    for (const char *by = text_or(spec.signers, ""); *by; by++) {
        const char *envelope = envelope_by(*by, PL_ROSTER_TYP, statement);
        append(&proofs, world_copy(pl_json_member(pl_span_str(envelope), "proof")));
    }
    PL_TRY(pl_roster_load(out, c, json("{'proofs':[%s],'roster':%s}", proofs, statement), NULL));
    own((struct owned){.roster = *out});
    return pl_annex_offer(*out, c, pl_span_str(annex));
}

/* Unless the spec has a list of what is withdrawn, the annex gets the right one. */
pl_err try_roster(struct pl_roster **out, const struct pl_roster *previous, struct roster_spec spec)
{
    struct pl_wr ids PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WITHDRAWN_ROOM);
    const char *changes = text_or(spec.annex, "");
    PL_TRY(load_roster(out, previous, spec, annex_with(changes)));
    if (!previous || !pl_roster_is_upgraded(*out) || strstr(changes, PL_ANNEX_WITHDRAWN))
        return PL_OK;
    PL_TRY(pl_withdrawn_read(&ids, previous->annex));
    pl_withdrawn_add_between(&ids, previous, *out);
    if (!ids.n)
        return PL_OK;
    const struct pl_span kept = pl_withdrawn_kept(pl_wr_span(&ids));
    char *list = world_alloc(PL_B64U_LEN(kept.n) + 1);
    pl_b64u(list, kept);
    return load_roster(
        out, previous, spec,
        annex_with(TEXT("'withdrawn':'%s'%s%s", list, *changes ? "," : "", changes)));
}

struct pl_roster *roster_after(const struct pl_roster *previous, struct roster_spec spec)
{
    struct pl_roster *roster;
    MUST(try_roster(&roster, previous, spec));
    return roster;
}

/* ---- Holds ----------------------------------------------------------------------------------- */

static const char *retirement_of(const char *name, const char *terms)
{
    uint8_t digest[32];
    MUST(pl_sha256_one(c, digest, pl_span_str(object_with(terms, NULL))));
    return TEXT("'subject':'build','application':'shop','build':'%s','profile':'%s'", name,
                hex_of(digest));
}

static const char *subject_fields(const char *subject)
{
    static const struct {
        const char *name, *fields;
    } constant[] = {
        {"all", "'subject':'everything'"},
        {"freeze1", "'subject':'frozen','keys':'AAAAAAAAAAA'"},
        {"freeze2", "'subject':'frozen','keys':'BAAAAAAAAAA'"},
        {"policy1", "'subject':'policy','keys':'AAAAAAAAAAA','policy':'" HEX("01") "'"},
        {"policy2", "'subject':'policy','keys':'AAAAAAAAAAA','policy':'" HEX("02") "'"},
        {"min2", "'subject':'min_version','keys':'AAAAAAAAAAA','min_version':2"},
        {"min3", "'subject':'min_version','keys':'AAAAAAAAAAA','min_version':3"},
    };
    const char *credentials = "";
    for (EACH_ROW(row, constant)) {
        if (strcmp(row->name, subject) == 0)
            return row->fields;
    }
    if (*subject == 'v')
        return retirement_of(subject, subject[1] == '1' ? TERMS("01") : TERMS("02"));
    PL_ASSERT(strcmp(subject, "dev") == 0 || strcmp(subject, "eve") == 0);
    for (const char *one = *subject == 'd' ? "4Q" : "5"; *one; one++)
        append(&credentials, TEXT("'%s'", hex_of(credential_sha256(*one))));
    return TEXT("'subject':'member','credentials':[%s]", credentials);
}

void sign_holds(const char *words, const char *changes)
{
    char copy[128], *rest;
    (void)snprintf(copy, sizeof(copy), "%s", text_or(words, ""));
    for (const char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        const uint8_t nonce[16] = {(uint8_t)world.holds};
        const char *fields = TEXT(
            "'typ':'pleiad-hold-1','team':'%s','date':%s,'serial':%d,'nonce':'%s','signer':'%s',%s",
            TEAM_ID, TODAY, SERIAL, base64_of(PL_ARR(nonce)), hex_of(credential_sha256(*word)),
            subject_fields(word + 2));
        const char *envelope = envelope_by(*word, PL_HOLD_TYP, object_with(fields, changes));
        PL_ASSERT(world.holds < WORLD_HOLDS);
        MUST(pl_hold_load(&world.hold[world.holds++], c, pl_span_str(envelope)));
    }
}

static bool has_hold(unsigned vault, size_t i)
{
    return !(world.vaults.unaware >> vault & 1) && pl_hold_check(world.hold[i], world.now) == PL_OK;
}

static unsigned enough_for(unsigned vault)
{
    return vault == 0 && world.vaults.enough ? world.vaults.enough : 1;
}

static const char *key_list_of(unsigned vault)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const struct credential *identity = credential_of(identity_key(vault));
    struct pl_vault_self self = {.identity = identity->pub};
    memcpy(self.vault_id, identity->sha256, sizeof(self.vault_id));
    for (enum pl_vault_use use = 0; use < PL_USES; use++)
        self.use[use] = credential_of(pl_use_type(use) == PL_PUB_P256 ? 'z' : '0')->pub;
    self.use[PL_USE_ATTESTATION] = credential_of(attestation_key(vault))->pub;
    MUST(pl_key_list_make(c, &out, &self, &identity->key));
    return world_copy(pl_wr_span(&out));
}

static int by_id(const void *a, const void *b) { return memcmp(a, b, PL_HOLD_ID); }

const char *list_of_holds(unsigned vault, unsigned signer, const char *changes)
{
    uint8_t room[WORLD_HOLDS * PL_HOLD_ITEM_BYTES];
    struct pl_wr items = pl_wr_fixed(room, sizeof(room));
    char date[PL_TIME_LEN + 1];
    for (size_t i = 0; i < world.holds; i++)
        if (has_hold(vault, i))
            pl_hold_item_write(&items, world.hold[i], world.now, world.vaults.lagging >> vault & 1);
    qsort(room, items.n / PL_HOLD_ITEM_BYTES, PL_HOLD_ITEM_BYTES, by_id);
    pl_time_format(date, world.now_s);
    const char *fields =
        TEXT("'typ':'pleiad-hold-list-1','date':'%s','enough':%u,'holds':'%s','omitted':%d,"
             "'roster':'%s','vault_id':'%s'",
             date, enough_for(vault), base64_of(pl_wr_span(&items)),
             world.vaults.flooded >> vault & 1 ? CY_BIT : 0, hex_of(world.now->sha256),
             hex_of(id_of_vault(vault)));
    return TEXT(
        "{'key_list':%s,'list':%s,'typ':'pleiad-signed-hold-list-1'}", key_list_of(vault),
        envelope_by(attestation_key(signer), PL_HOLD_LIST_TYP, object_with(fields, changes)));
}

/* ---- The doubles ----------------------------------------------------------------------------- */

static const char *exchange_with(unsigned vault, struct pl_span body)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_wr have PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_span given[64];
    struct pl_api_hold_exchange asked, answer = {.holds.v = given};
    MUST(pl_parse(&memory, PL_API_hold_exchange, &asked, body));
    for (size_t i = 0; i < world.holds; i++) {
        if (!has_hold(vault, i) || world.vaults.withholding >> vault & 1)
            continue;
        pl_wr_bytes(&have, PL_ARR(world.hold[i]->id));
        if (!pl_ids_have(asked.have, world.hold[i]->id) && answer.holds.n < 64)
            given[answer.holds.n++] = world.hold[i]->text;
    }
    pl_ascending_make(&have, PL_HOLD_ID);
    answer.have = pl_wr_span(&have);
    MUST(pl_api_write_hold_exchange(&out, &answer));
    return world_copy(pl_wr_span(&out));
}

/* Each of the vault's pages has one freeze, whose tag begins with the numbers of both. */
static const char *page_of_holds(unsigned vault, struct pl_span body)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    struct pl_wr holds PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NUMBERED_BYTES);
    struct pl_api_numbered_query asked;
    MUST(pl_parse(&memory, PL_API_numbered_query, &asked, body));
    if (asked.from && world.vaults.withholding >> vault & 1)
        return "{}";
    pl_numbered_write(&holds, &(struct pl_numbered){.tag = {(uint8_t)vault, (uint8_t)asked.from},
                                                    .subject = PL_NUMBERED_FROZEN,
                                                    .number = (uint64_t)world.now_s,
                                                    .result = {[3] = 1}});
    MUST(pl_api_write_numbered_page(
        &out, &(struct pl_api_numbered_page){.holds = pl_wr_span(&holds),
                                             .has_next = asked.from + 1 < WORLD_PAGES,
                                             .next = asked.from + 1,
                                             .starts = 1}));
    return world_copy(pl_wr_span(&out));
}

static bool is_paged(const struct pl_round *r)
{
    return strcmp(r->path, PL_HOLDS_ROUTE "/numbered") == 0;
}

static const char *answer_of(unsigned vault, const struct pl_round *r, size_t i)
{
    if (is_paged(r))
        return page_of_holds(vault, r->each[i].body);
    if (strcmp(r->path, PL_HOLDS_ROUTE "/exchange") == 0)
        return exchange_with(vault, r->each[i].body);
    if (strcmp(r->path, PL_HOLDS_ROUTE) != 0)
        return "{}";
    return list_of_holds(vault, vault, NULL);
}

DOUBLE(pl_err, pl_round_run_as, struct pl_round *r, UNUSED struct pl_app *app,
       UNUSED const struct pl_anchor *anchor)
{
    const pl_err refusal = world.vaults.refusal ? world.vaults.refusal : PL_FAIL(NET_CONNECT);
    for (size_t i = 0; i < WORLD_VAULTS; i++) {
        if (!(r->vaults >> i & 1))
            continue;
        const unsigned vault = (unsigned)(r->replica[i].place.endpoint[0] - '0');
        const bool is_silent = world.vaults.silent >> vault & 1;
        r->answer[i] = is_silent ? pl_result_failed(refusal, "")
                                 : pl_result_new(pl_span_str(answer_of(vault, r, i)), 0);
        while (is_paged(r) && r->answered(r, i)) {
            pl_hsm_result_free(r->answer[i]);
            r->answer[i] = pl_result_new(pl_span_str(answer_of(vault, r, i)), 0);
        }
        if (r->report)
            r->report->vault[i].why = is_silent ? refusal : NULL;
    }
    return PL_OK;
}

DOUBLE(pl_err, pl_clock_wall, int64_t *out_s)
{
    *out_s = world.now_s;
    return PL_OK;
}

/* ---- The team -------------------------------------------------------------------------------- */

static struct pl_app app_of_ann;
static struct pl_vault_list known_rosters;
static struct pl_anchor team_anchor = {.team = true, .list = &known_rosters};
static struct pl_hold_set known_holds;

void world_reset(void)
{
    pl_roster_draft_free(&world.team.draft);
    pl_hold_set_free(&known_holds);
    pl_chain_free(&known_rosters.chain);
    while (world.holds)
        pl_hold_free(world.hold[--world.holds]);
    while (owned_n) {
        free(owned[--owned_n].memory);
        pl_roster_put(owned[owned_n].roster);
        pl_approval_close(owned[owned_n].request);
    }
    app_of_ann.crypto = c;
    app_of_ann.own_key = true;
    memcpy(app_of_ann.spki_sha256, credential_sha256('1'), sizeof(app_of_ann.spki_sha256));
    world = (struct world){.team = {.app = &app_of_ann,
                                    .folder = "/dev/null",
                                    .anchor = &team_anchor,
                                    .holds = &known_holds},
                           .now_s = NOW};
}

void world_adopt(struct roster_spec spec) { world_enact(roster_after(world.now, spec)); }

void world_enact(struct pl_roster *next)
{
    world.now = next;
    MUST(pl_chain_reserve(&known_rosters.chain));
    pl_chain_append(&known_rosters.chain, world.now);
    memcpy(team_anchor.owner_sha256, world.now->team, sizeof(world.now->team));
    MUST(pl_team_inform(&world.team));
}

void world_start(const char *holds, struct roster_spec spec)
{
    world_reset();
    sign_holds(holds, NULL);
    world_adopt(spec);
}

struct pl_hsm *hsm_of(char key)
{
    struct pl_hsm *hsm = world_alloc(sizeof(*hsm));
    pthread_mutex_init(&hsm->lock, NULL);
    hsm->app = world.team.app;
    hsm->anchor = world.team.anchor;
    memcpy(hsm->app->spki_sha256, credential_sha256(key), sizeof(hsm->app->spki_sha256));
    return hsm;
}

pl_err try_request(struct pl_approval **out, struct roster_spec spec, const char *documents)
{
    const struct pl_roster *next = roster_after(world.now, spec);
    const char *text = TEXT("{'configs':[],'current':%s,'next':%s,'policies':[%s",
                            world_copy(world.now->text), world_copy(next->text), annex_with(""));
    append(&text, world_copy(world.now->annex));
    append(&text, world_copy(next->annex));
    for (unsigned vault = 0; vault < WORLD_VAULTS; vault++)
        if (pl_roster_vault(world.now, id_of_vault(vault)) && !(world.vaults.silent >> vault & 1))
            append(&text, list_of_holds(vault, vault, NULL));
    append(&text, TEXT("%s],'typ':'pleiad-roster-request-1'}", text_or(documents, "{}")));
    PL_TRY(pl_approval_open(out, text, strlen(text)));
    own((struct owned){.request = *out});
    return PL_OK;
}

struct pl_approval *request_for(struct roster_spec spec)
{
    struct pl_approval *request;
    MUST(try_request(&request, spec, NULL));
    return request;
}

pl_err sign_roster(struct pl_approval *request, char credential)
{
    const char *statement = world_copy(request->content->roster.next->statement);
    const char *envelope = envelope_by(credential, PL_ROSTER_TYP, statement);
    return pl_approval_add_envelope(request, pl_bytes_of(pl_span_str(envelope)));
}

int main(int argc, char **argv)
{
    const int status = test_main(argc, argv);
    world_reset();
    return status;
}
