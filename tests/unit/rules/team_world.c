#include "attest/carrier.h"
#include "policy/backup/unlock.h"

#include <stdio.h>
#include <stdlib.h>

#include "team_world.h"

struct world w;
struct pl_vault *v;
struct pl_roster *roster;
struct pl_config config;
struct record *copy;
struct pl_turn t;
struct pl_env env;
struct pl_claims evidence;
struct pl_vault_line peer_line;
struct pl_wr output;
struct pl_api_team_vault listed_vaults[VAULTS];
struct pl_api_team_policy approved_policies[2];
struct pl_priv key_of[PEOPLE];
struct passkey passkey_of[PEOPLE];
uint8_t spki_of[PEOPLE][32];
struct pl_vault_keys keys_of[VAULTS];
struct pl_vault_self self_of[VAULTS];
struct pl_api_hold draft;

/* So many references keep the vault from freeing what a row owns. */
enum { MANY_REFERENCES = 1000, BUFFER_BYTES = 32 * 1024 };

static struct pl_roster *loaded_roster;
static struct pl_api_succession successions[VAULTS];
static struct {
    void *block[4096];
    struct policy_ref *policy[32];
    struct pl_vault *vault[VAULTS + 1];
    size_t blocks, policies, vaults;
} owned;

void *row_memory(size_t bytes)
{
    void *block = calloc(1, bytes);
    PL_ASSERT(block && owned.blocks < sizeof(owned.block) / sizeof(*owned.block));
    return owned.block[owned.blocks++] = block;
}

struct pl_wr row_buffer(void) { return pl_wr_fixed(row_memory(BUFFER_BYTES), BUFFER_BYTES); }

/* ---- Policies and copies --------------------------------------------------------------------- */

/* clang-format off */
const char team_policy[] =
    "{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','owner_quorum':1,"
    "'principals':{'owner':{'us':" QUORUM "},"
    "'managers':{'admins':{'kind':'team'," OF_TEAM ",'group':'admins'}},"
    "'clients':{'cy':{'kind':'team'," OF_TEAM ",'member':'creator'},"
    "'dev':{'kind':'team'," OF_TEAM ",'member':'user'}},"
    "'apps':{'billing':{'kind':'tee','profiles':['v1']}}},'profiles':{'v1':{" PROGRAM("aa") "}},"
    "'operations':[{'id':'use','allow':['export','mac'],'to':['clients/*','apps/*']},"
    "{'id':'inspect','allow':['describe','audit'],'to':['managers/*']}],"
    "'mutability':{'lifecycle':{'by':['owner/*']},"
    "'narrow':{'by':['owner/*','managers/*']},'transfer':{'by':['managers/*']}},"
    "'vault_profiles':{'ours':{" OF_TEAM "}},'lifecycle':{'recoverable':true,'replicas':3}}";
/* clang-format on */

const char *edited(const char *text, const char *was, const char *is)
{
    const char *at = strstr(text, was);
    const size_t size = strlen(text) + strlen(is) + 1;
    char *out = row_memory(size);
    PL_ASSERT(at);
    (void)snprintf(out, size, "%.*s%s%s", (int)(at - text), text, is, at + strlen(was));
    return out;
}

struct pl_span with_quotes(const char *text)
{
    char *out = memcpy(row_memory(strlen(text) + 1), text, strlen(text) + 1);
    for (char *at = out; (at = strchr(at, '\''));)
        *at = '"';
    return pl_span_str(out);
}

static void need_loaded(pl_err e, const struct pl_refusal *why)
{
    if (e == PL_OK)
        return;
    (void)fprintf(stderr, "%s at %s: %s\n", pl_code_name(pl_err_code(e)), why->pointer, why->text);
    abort();
}

struct policy_ref *policy_from(const char *text)
{
    struct policy_ref *policy = NULL;
    struct pl_refusal why;
    need_loaded(pl_policy_ref_load(&policy, w.c, with_quotes(text), &why), &why);
    PL_ASSERT(owned.policies < sizeof(owned.policy) / sizeof(struct policy_ref *));
    policy->refs = MANY_REFERENCES;
    return owned.policy[owned.policies++] = policy;
}

struct policy_ref *policy_with(const char *was, const char *is)
{
    return policy_from(edited(team_policy, was, is));
}

struct policy_ref *narrower_policy(void) { return policy_with(",'mac'", ""); }

static void match_caller(void)
{
    const struct pl_caller who = {.client_spki_sha256 = t.peer.spki_sha256,
                                  .claims = t.peer.claims,
                                  .roster = roster,
                                  .now = env.now};
    pl_policy_facts(&t.facts, t.policy->policy, &who);
    t.facts.op = t.asked;
    t.principal = t.facts.is != 0;
}

void set_policy(struct policy_ref *policy)
{
    t.policy = copy->policy = policy;
    copy->birth.consents = pl_policy_group(policy->policy, PL_GROUP_OWNER);
    match_caller();
}

void privately_owned(void) { set_policy(policy_with(QUORUM, SOME_KEY)); }

void jointly_owned(void) { set_policy(policy_with(QUORUM, QUORUM ",'you':" SOME_KEY)); }

struct record *add_copy(void)
{
    struct record *r = row_memory(sizeof(*r) + 4096);
    *r = *copy;
    CHECK_OK(pl_vault_end_generation(v, &w.log, env.now)); /* any entry can date the copy */
    r->born = r->last = r->accepted = v->applied - 1;
    test_fill(r->handle, sizeof(r->handle), r->born);
    CHECK_OK(pl_vault_reserve(v, &(struct change){0}, r));
    pl_vault_put_record(v, r);
    return r;
}

void make_share(struct pl_span share)
{
    copy->birth.type = PL_KEY_RAW_SHARE;
    copy->birth.typed = (struct typed){0};
    copy->sealed_n = (uint32_t)pl_record_sealed_bytes(share.n);
    CHECK_OK(pl_record_seal(w.c, copy->sealed, env.keys, copy->handle, share));
}

/* ---- The request ----------------------------------------------------------------------------- */

void as(enum person who)
{
    t.peer = (struct pl_peer){.has_key = true, .claims = who == APP ? &w.app_claims : NULL};
    SET(t.peer.spki_sha256, spki_of[who]);
    match_caller();
}

void as_quorum(void)
{
    as(ADMIN);
    t.facts.is |= pl_policy_group(t.policy->policy, PL_GROUP_OWNER);
}

void asks(enum pl_op op) { t.call.op = t.asked = t.facts.op = op; }

void signed_by(enum person who, enum pl_typ typ, int64_t at_s)
{
    struct pl_signer *s = typ == PL_TYP_REQUEST ? &t.proofs->request[t.requests++]
                                                : &t.proofs->approval[t.approvals++];
    *s = (struct pl_signer){.form = PL_PROOF_JWS, .iat_s = at_s};
    SET(s->authenticator, spki_of[who]);
    t.proofs->statement[t.statements++].signer = *s;
}

bool is_among(enum pl_op op, const char *words)
{
    char all[512], one[64];
    (void)snprintf(all, sizeof(all), " %s ", words);
    (void)snprintf(one, sizeof(one), " %s ", pl_op_row(op)->word);
    return strstr(all, one) != NULL;
}

/* ---- The roster and the other vaults --------------------------------------------------------- */

void unlist(enum vault_name vault) { ALTER(listed_vaults[vault].vault_id); }

void succeeds(enum vault_name from, enum vault_name to)
{
    struct pl_api_succession *s = &successions[roster->m.successors.n++];
    SET(s->from, ID_OF(from));
    SET(s->to, ID_OF(to));
}

void without_holds(void) { roster->manifest.exists = false; }

void without_annex(void)
{
    without_holds();
    roster->annex_sha256 = NULL;
}

struct pl_vault *start_vault(enum vault_name vault, const struct pl_log *log)
{
    struct pl_vault *started = NULL;
    PL_ASSERT(owned.vaults <= VAULTS);
    PL_ASSERT(CHECK_OK(pl_vault_new(&started, &self_of[vault], (const uint8_t[16]){1})) && started);
    started->config = &config;
    CHECK_OK(pl_vault_boot(started, log, &(struct pl_boot){.now = env.now}));
    CHECK_OK(pl_chain_reserve(&started->rosters));
    pl_chain_append(&started->rosters, roster);
    return owned.vault[owned.vaults++] = started;
}

const struct pl_own_generation *begin_generations(enum vault_name vault, uint64_t n)
{
    struct pl_lineage *lineage = row_memory(sizeof(*lineage));
    struct pl_vault_root root = {
        .generation = {.number = n, .flags = PL_GENERATION_OWN | PL_GENERATION_ACCEPTED}};
    for (uint64_t age = 0; age < n && age < PL_GENERATIONS_KEPT; age++)
        test_fill(root.generation.secret[age], PL_ROOT_KEY_BYTES, (n - age) * VAULTS + vault);
    CHECK_OK(pl_lineage_follow(lineage, w.c, &root, &v->rosters));
    keys_of[vault].lineage = lineage;
    return pl_generation_newest(&keys_of[vault]);
}

struct pl_env env_of(enum vault_name vault)
{
    struct pl_env other = env;
    other.keys = &keys_of[vault];
    other.self = &self_of[vault];
    return other;
}

struct pl_span key_list_of(enum vault_name vault)
{
    struct pl_wr text = row_buffer();
    CHECK_OK(pl_key_list_make(w.c, &text, &self_of[vault], &keys_of[vault].identity));
    return pl_wr_span(&text);
}

struct pl_span signed_text(const struct pl_priv *key, const char *typ, struct pl_span statement)
{
    struct pl_wr text = row_buffer();
    CHECK_OK(pl_signed_make(w.c, &text, key, typ, statement));
    return pl_wr_span(&text);
}

struct pl_span offer_of(enum vault_name vault) { return offer_with(vault, PL_OFFER_HYBRID); }

struct pl_span offer_with(enum vault_name vault, enum pl_offer kind)
{
    const struct pl_env other = env_of(vault);
    struct pl_wr key = row_buffer(), offer = row_buffer();
    struct pl_offered offered;
    SET(peer_line.key, begin_generations(vault, 1)->claim.key);
    SET(evidence.pleiad.vault_id, ID_OF(vault));
    CHECK_OK(pl_generation_claim(&evidence.pleiad.generation, &offered, &other, EARLIEST));
    CHECK_OK(pl_import_key_of(&key, &other, kind, offered));
    const struct pl_api_import_offer m = {PL_ARR(ID_OF(vault)), pl_wr_span(&key),
                                          key_list_of(vault)};
    CHECK_OK(pl_api_write_import_offer(&offer, &m));
    return pl_wr_span(&offer);
}

static pl_err give_evidence(void *arg, struct pl_claims *out, struct pl_span certificate)
{
    (void)arg, (void)certificate;
    *out = evidence;
    return PL_OK;
}

static void give_line(void *arg, struct pl_vault_line *out, const uint8_t vault_id[static 32])
{
    (void)arg, (void)vault_id;
    *out = peer_line;
}

/* ---- Holds ----------------------------------------------------------------------------------- */

/* The member's credential comes last, after one that nobody in the roster has. */
static void name_member(enum person who)
{
    static struct pl_span credentials[2];
    credentials[0] = PL_ARR(spki_of[OUTSIDER]);
    credentials[1] = PL_ARR(spki_of[who]);
    draft.has_credentials = true;
    draft.credentials = (struct pl_spans){credentials, 2};
}

void draft_hold(enum pl_api_hold_subject subject)
{
    const bool retires = subject == PL_API_HOLD_BUILD;
    draft = (struct pl_api_hold){.subject = subject,
                                 .serial = SERIAL,
                                 .date = EARLIEST - HOUR,
                                 .has_keys = pl_subject_is_keys(subject),
                                 .keys = pl_span(copy->handle, PL_HOLD_TAG),
                                 .has_min_version = subject == PL_API_HOLD_MIN_VERSION,
                                 .min_version = 3,
                                 .has_policy = subject == PL_API_HOLD_POLICY,
                                 .has_application = retires,
                                 .application = "billing",
                                 .has_build = retires,
                                 .build = "v1",
                                 .has_profile = retires};
    test_fill(draft.nonce, sizeof(draft.nonce), ++w.seed);
    SET(draft.team, roster->team);
    SET(draft.signer, spki_of[ADMIN]);
    if (retires)
        SET(draft.profile, pl_policy_profile_sha256(copy->policy->policy, 0));
    if (draft.has_policy)
        SET(draft.policy, narrower_policy()->common);
    if (subject == PL_API_HOLD_MEMBER)
        name_member(USER);
}

pl_err sign_draft(struct pl_hold **out, enum person by)
{
    struct pl_wr text = row_buffer();
    PL_TRY(pl_api_write_hold(&text, &draft));
    return pl_hold_load(out, w.c, signed_text(&key_of[by], PL_HOLD_TYP, pl_wr_span(&text)));
}

struct obeyed *adopt_draft(void)
{
    struct pl_hold *hold = NULL;
    PL_ASSERT(CHECK_OK(sign_draft(&hold, ADMIN)) && hold);
    const uint8_t *id = hold->id;
    CHECK_OK(pl_vault_adopt_hold(v, &w.log, &hold, PL_HOLD_FROM_EXCHANGE, env.now));
    return pl_holds_find(&v->holds, id);
}

struct obeyed *add_hold(enum pl_api_hold_subject subject)
{
    draft_hold(subject);
    return adopt_draft();
}

struct obeyed *suspend(enum person who)
{
    draft_hold(PL_API_HOLD_MEMBER);
    name_member(who);
    return adopt_draft();
}

/* ---- Setting up ------------------------------------------------------------------------------ */

/* clang-format off */
static const char roster_text[] =
    "{'proofs':[],'roster':{'typ':'pleiad-roster-1','name':'t','serial':1,'new_basis':true,"
    "'date':'2026-01-01T00:00:00Z','previous':[],'quorum':2,'replicas':3,'successors':[],"
    "'policies':[{'name':'pleiad.annex','sha256':'" DIGEST("22") "'}],'vaults':[],"
    "'passkeys':[{'member':'admin',@,{'member':'user',@],"
    "'vault_profiles':[{" PROGRAM("ab") ",'config_root':['" DIGEST("cc") "']}],"
    "'groups':[{'name':'pleiad.maintainers','members':['maintainer']}],'members':["
    "{'name':'admin','role':'admin','key':'$'},{'name':'other','role':'admin','key':'$'},"
    "{'name':'creator','role':'creator','key':'$'},{'name':'user','role':'user','key':'$'},"
    "{'name':'maintainer','role':'user','key':'$'}]}}";
/* clang-format on */

static void load_team(void)
{
    const char *text = roster_text;
    struct pl_refusal why;
    for (enum person who = ADMIN; who < PEOPLE; who++) {
        char encoded[PL_B64U_LEN(PL_SPKI_MAX) + 1];
        uint8_t der[PL_SPKI_MAX];
        struct pl_pub pub;
        key_of[who] = (struct pl_priv){PL_PUB_ED25519, {(uint8_t)(who + 1)}};
        CHECK_OK(pl_priv_public(w.c, &pub, &key_of[who]));
        const struct pl_span spki = pl_span(der, pl_pub_to_spki(der, &pub));
        CHECK_OK(pl_sha256_one(w.c, spki_of[who], spki));
        pl_b64u(encoded, spki);
        if (who < OUTSIDER)
            text = edited(text, "$", encoded);
        struct passkey *passkey = &passkey_of[who];
        CHECK_OK(passkey_make(w.c, passkey, PL_SIG_ED25519, "console.invalid", UINT64_C(10) * who));
        if (who == ADMIN || who == USER) /* the fields after a principal's kind */
            text =
                edited(text, "@", strchr(passkey_principal(passkey, "'" CONSOLE "'", ""), ',') + 1);
    }
    need_loaded(pl_roster_load(&loaded_roster, w.c, with_quotes(text), &why), &why);
    for (unsigned i = 0; i < VAULTS; i++)
        CHECK_OK(pl_vault_keys(w.c, &keys_of[i], &self_of[i], (const uint8_t[32]){(uint8_t)i}));
}

static void reset_roster(void)
{
    roster = row_memory(sizeof(*roster));
    *roster = *loaded_roster;
    roster->refs = MANY_REFERENCES;
    roster->m.serial = SERIAL;
    roster->m.vaults.v = listed_vaults;
    roster->m.vaults.n = UNLISTED;
    roster->m.successors.v = successions;
    roster->manifest = (struct pl_manifest){.exists = true, .floor = SERIAL - 1};
    roster->approved = (struct pl_approved_policies){approved_policies, 2};
    memset(roster->team, 0x7e, sizeof(roster->team));
    approved_policies[0] = loaded_roster->m.policies.v[0];
    approved_policies[1] = (struct pl_api_team_policy){.name = "billing"};
}

static void reset_vaults(void)
{
    static char origin[VAULTS][PL_ORIGIN_LEN + 1];
    config = (struct pl_config){.refs = MANY_REFERENCES,
                                .serial = 2,
                                .authority.is_team = true,
                                .time = PL_TIME_HOST,
                                .keys_max = 1000,
                                .keys_per_owner = 1000,
                                .vault_witnesses_rotate = true,
                                .quorum = {.n = 3, .w = 2},
                                .witnesses = UNLISTED,
                                .vaults = UNLISTED};
    memset(config.root, 0xcc, sizeof(config.root));
    SET(config.authority.team, roster->team);
    CHECK_OK(pl_team_operator(w.c, config.operator_id, roster->team));
    CHECK_OK(pl_unlock_operator(w.c, config.unlock_id, config.operator_id));
    for (unsigned i = 0; i < VAULTS; i++) {
        struct pl_config_witness *witness = &config.witness[i];
        listed_vaults[i] = (struct pl_api_team_vault){.endpoint = "vault.invalid:1"};
        SET(listed_vaults[i].vault_id, ID_OF(i));
        SET(self_of[i].operator_id, config.unlock_id);
        keys_of[i].lineage = NULL;
        pl_vault_origin(origin[i], ID_OF(i));
        witness->log = (struct pl_note_key){.name = pl_span_str(origin[i]), .kind = PL_NOTE_SIGN};
        SET(witness->log.pub, self_of[i].use[PL_USE_LOG].raw);
        SET(witness->key.pub, self_of[i].use[PL_USE_WITNESS].raw);
    }
    evidence = w.changed_claims;
    evidence.has_pleiad = true;
    evidence.pleiad.epoch = 1;
    SET(evidence.pleiad.vault_id, ID_OF(PEER));
    SET(evidence.pleiad.config_root, config.root);
    peer_line =
        (struct pl_vault_line){.followed = true, .known = true, .verified = true, .number = 1};
}

static void reset_request(void)
{
    static struct proofs proofs;
    t = (struct pl_turn){.roster = roster,
                         .config = &config,
                         .proofs = &proofs,
                         .change.now = env.now,
                         .unfit = PL_OK,
                         .misfit = PL_OK,
                         .sealed = row_buffer(),
                         .entry = row_buffer()};
    copy = row_memory(sizeof(*copy));
    *copy = (struct record){.refs = MANY_REFERENCES,
                            .state = PL_STATE_ACTIVE,
                            .version = 1,
                            .policy_version = 1,
                            .created = env.now,
                            .ends_s = INT64_MAX,
                            .birth = {.type = PL_KEY_AES256_GCM,
                                      .typed = {.origin = PL_API_ORIGIN_GENERATED,
                                                .replicated = true,
                                                .versions = 4,
                                                .min_version = 2}}};
    set_policy(policy_from(team_policy));
    SET(approved_policies[1].sha256, copy->policy->common);
    t.record = copy = add_copy();
    SET(t.call.handle, copy->handle);
    SET(t.act.params.to_vault, ID_OF(PEER));
    as(USER);
    asks(PL_OP_UNWRAP);
}

static void end_row(void)
{
    if (!owned.vaults) /* world_make() has made it */
        pl_vault_free(w.vault);
    while (owned.vaults)
        pl_vault_free(owned.vault[--owned.vaults]);
    w.vault = NULL;
    pl_wr_free(&t.document);
    pl_wr_free(&t.sealed);
    pl_wr_free(&t.transfer.uses);
    pl_wr_free(&t.transfer.siblings);
    while (w.entries)
        free((void *)(uintptr_t)w.entry[--w.entries].body.p);
    while (owned.policies) {
        struct policy_ref *policy = owned.policy[--owned.policies];
        pl_policy_free(policy->policy);
        free(policy);
    }
    while (owned.blocks)
        free(owned.block[--owned.blocks]);
    pl_arena_release(&w.secrets, 0);
}

static void (*row_base)(void);
static pl_err (*row_decision)(void);
static bool (*row_question)(void);

void rows_of(void (*base)(void), pl_err (*decision)(void))
{
    row_base = base;
    row_decision = decision;
    row_question = NULL;
}

void answers_of(void (*base)(void), bool (*question)(void))
{
    rows_of(base, NULL);
    row_question = question;
}

pl_err row_result(void) { return row_decision(); }

bool row_answer(void) { return row_question(); }

void begin_row(void)
{
    static const uint8_t stamp_key[32] = {1};
    if (!w.c) {
        world_make(&w);
        load_team();
    }
    end_row();
    w.room = PL_OK;
    w.seed = 0;
    output = row_buffer();
    env = (struct pl_env){.crypto = w.c,
                          .keys = &keys_of[SELF],
                          .self = &self_of[SELF],
                          .secrets = &w.secrets,
                          .now = {EARLIEST, LATEST},
                          .vault_claims = give_evidence,
                          .vault_line = give_line,
                          .stamp_key = stamp_key};
    reset_roster();
    reset_vaults();
    v = w.vault = start_vault(SELF, &w.log);
    reset_request();
    if (row_base)
        row_base();
}

TEST_MAIN()
