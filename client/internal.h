/* What the files of libpleiad share. */
#ifndef PL_CLIENT_INTERNAL_H
#define PL_CLIENT_INTERNAL_H

#include "api/api.h"
#include "attest/attest.h"
#include "attest/entry.h"
#include "attest/identity.h"
#include "attest/ratls.h"
#include "attest/session_state.h"
#include "attest/tpm/authority.h"
#include "platform/net/net.h"
#include "platform/platform.h"
#include "platform/tee/tee.h"
#include "platform/trust/trust.h"
#include "private/app.h"
#include "client/owner_grant.h"
#include "policy/jwt.h"
#include "policy/policy.h"
#include "shamir/commitment.h"

enum {
    PL_APP_SECRETS = 256 * 1024, /* locked: one answer, one share on its way */
    PL_LEAF_BACK_S = 600,
    PL_KEPT_MS = 60000,                 /* less than a vault's patience with a silent connection */
    PL_KEPT_LIFE_MS = 12 * 3600 * 1000, /* less than the life of its certificates */
    PL_SILENT_MS = 1000, /* without a response, after which a connection may be broken */
    PL_QUOTE_MS = 10000,
    PL_RECOVER_MS = 5000,
    PL_SPLIT_MS = 15000,
    PL_HEDGE_MS = 1500, /* so long a silent candidate is waited for, where enough others answered */
    PL_RESTART_MS = 4000, /* for which a call waits in an outage, unless it has its own deadline */
    PL_REDIAL_MS = 200,   /* between attempts to connect to a server that refuses */
    PL_ANCHOR_PROFILES = 8,
    PL_LIST_SOURCES = 16,
    PL_DESCRIPTOR_MAX = 1400 * 1024, /* the file */
    PL_NAME_MAX = 128,
    PL_TOKENS_BYTES = 256 * 1024, /* the file */
};

struct pl_roster;
struct pl_signing_key;

struct pl_app {
    struct pl_crypto *crypto;
    struct pl_tee_device *tee; /* NULL: a caller without evidence */
    struct pl_tee_files measured;
    struct pl_roots roots;
    struct pl_wr root_mem[PL_ROOTS_MAX];
    struct pl_authorities authorities; /* of the rosters that it has followed */
    uint8_t last_learned[32];          /* the digest of the last of those */
    struct pl_trust_set *_Atomic trust;
    char *collateral; /* the folder it comes from; NULL: none */
    uint64_t collateral_mark;
    uint8_t served_sha256[32];  /* of the vaults' collateral that `trust` was last given */
    uint64_t served_generation; /* of `trust` after that */
    uint8_t trust_sha256[32];   /* see client/hsm/terms.c */
    uint64_t trust_digested;    /* one more than the generation of that `trust`; 0: none */
    struct pl_chain_cache chains;
    struct pl_locked locked; /* key of the channel, then `secrets` */
    struct pl_arena secrets;
    struct pl_priv *key;     /* own_key, and that of the connection being made */
    struct pl_wr tokens;     /* a line each, as `Authorization` has it */
    struct pl_wr leaf;       /* certificate of own_key, from its file; empty: one a connection */
    int64_t leaf_to_s;       /* it is good until then */
    bool own_key;            /* from a file, for all connections */
    uint8_t spki_sha256[32]; /* of that one */
    bool presents_key;       /* it connects with one, although own_key is false */
    struct pl_priv *owner;   /* root that the key at each vault is derived from; NULL: none */
    uint8_t owner_sha256[32]; /* of its SPKI */
    char *owner_file;
    bool is_customers; /* it serves a customer's anchor, so `owner` is the key at every vault */
    struct pl_signing_key *opened_client, *opened_owner; /* the sources of key[0] and `owner` */
    bool approvable;     /* a vault has denied a request of this call only for lack of approvals */
    bool owner_connects; /* for now, the owner's key at each vault takes the place of own_key */
    struct pl_tls_ctx *tls_settings; /* what all connections share; made on first use */
    struct pl_client *loop;
    struct pl_pool *pool;  /* has the connections that no call uses */
    pl_progress *progress; /* NULL: nobody watches */
    void *progress_arg;
    /* A pl_give_up_callback of pleiad/sdk.h; NULL: none */
    bool (*give_up)(void *arg, const struct pl_place *vault, unsigned waited_ms);
    void *give_up_arg;
    char *list_source[PL_LIST_SOURCES]; /* where to look for a vault list */
    size_t list_sources;
    struct pl_hsm *locked_in; /* whose pl_hsm_lock() has returned this app; NULL: none */
    char *list_folder;        /* where the newest one is saved; NULL: nowhere */
    /* The anchor that a pl_hsm is reading again; NULL: none. Meanwhile `closing` replaces give_up.
     */
    const struct pl_anchor *refreshing;
    _Atomic bool closing;
    _Atomic int64_t setback_ms; /* when a vault last failed for a reason that may pass */
    bool busy;
    bool no_redial; /* the caller visits vaults in turn, and must not wait for one that is down */
    char detail[512];
};

static inline bool pl_gives_up(const struct pl_app *app, const struct pl_place *vault,
                               unsigned waited_ms)
{
    if (app->refreshing)
        return app->closing;
    return app->give_up && app->give_up(app->give_up_arg, vault, waited_ms);
}

/* What the folder of collateral holds now, if that changed; then no older connection is used. */
void pl_app_renew(struct pl_app *app);
/* Trusts the TPM enrolment authorities of a verified roster, if any, for vaults' evidence. */
void pl_app_learn_authorities(struct pl_app *app, const struct pl_roster *roster);
struct pl_verifier pl_app_vault_verifier(struct pl_app *app, struct pl_interval now);

/* Notes that a vault has failed with `why`, which is NULL or PL_OK if it has not. */
void pl_app_note_setback(struct pl_app *app, pl_err why);
/* The same error, for a cause that may pass. */
pl_err pl_for_now(pl_err e);

struct pl_interval pl_app_now(void);
struct pl_interval pl_app_tls_now(void *unused); /* the same, as channels ask for it */
void pl_app_say(struct pl_app *app, const char *what, const char *more);
PL_CHECKED pl_err pl_app_make_key(struct pl_app *app, struct pl_priv *out); /* a random P-256 key */
/* The key that a connection is made with. A random one tells a vault nothing. */
struct pl_link_key {
    enum { PL_KEY_OF_NOBODY, PL_KEY_OF_CLIENT, PL_KEY_OF_OWNER, PL_KEY_OF_ATTESTED } key;
    uint8_t salt[32]; /* from which the last two are derived for one vault */
};
/* Key and certificate of one connection. */
PL_CHECKED pl_err pl_leaf_new(struct pl_app *app, const struct pl_link_key *caller,
                              struct pl_tls_ctx **out);
/* The private bytes of a key file, as an owner's key needs them. out is secret. */
PL_CHECKED pl_err pl_key_file(struct pl_app *app, struct pl_priv *out, const char *path);
/* ---- tokens ---- */

PL_CHECKED pl_err pl_tokens_read(struct pl_app *app, const char *path);
/* What `Authorization` says to this vault; empty: nothing. */
struct pl_span pl_token_for(const struct pl_app *app, const uint8_t vault_id[static 32]);

struct pl_report_vault pl_report_row(const struct pl_place *place); /* before any contact */
size_t pl_answered(const struct pl_report *r); /* the vaults that answered without an error */
/* A copy, in the place of what is there. */
PL_CHECKED pl_err pl_answer_keep(struct pl_answer *out, int status, struct pl_span body);
/* Reads a problem document: returns its error, and copies its request id and detail to `seen`. */
struct pl_diagnosis;
PL_CHECKED pl_err pl_problem_read(struct pl_report_vault *seen, struct pl_diagnosis *out,
                                  struct pl_api_in *in);
/* The SPKI hash of the owner's key at this vault; app->owner is set. */
PL_CHECKED pl_err pl_owner_sha256_at(uint8_t out[static 32], struct pl_app *app,
                                     const uint8_t vault_id[static 32]);
/* Appends the owner's signed request for the act of this approval file at this vault, for a
 * connection with the app's client key; nothing if the file does not name the vault. */
struct pl_approval_file;
PL_CHECKED pl_err pl_owner_request(struct pl_wr *out, struct pl_crypto *c, const struct pl_app *app,
                                   const struct pl_approval_file *f,
                                   const uint8_t vault_id[static 32]);
/* The same without a file, for one seat. */
struct pl_approval_seat;
PL_CHECKED pl_err pl_owner_request_now(struct pl_wr *out, const struct pl_app *app,
                                       const struct pl_approval_seat *at);
/* The error of a code that came over the wire. */
pl_err pl_told_err(enum pl_code code);
/* The object of pl_vault_show(). */
void pl_show_claims(struct pl_jw *j, struct pl_crypto *crypto, const struct pl_claims *c,
                    const struct pl_vault_self *self);

/* ---- anchor ---- */

struct pl_anchor {
    struct pl_crypto *crypto; /* of the app that read it */
    struct pl_pub owner;
    uint8_t owner_sha256[32];
    bool has_instance;
    /* A team's anchor has the team's id in owner_sha256, and in `owner` any adopted owner. */
    bool team;
    /* A customer's takes only addresses and successors from the rosters of the operator's team. */
    bool customer;
    uint8_t team_id[32]; /* of either */
    bool is_folders;     /* a member's or customer's own folder: its roster is used unconfirmed */
    bool unconfirmed; /* that has happened */
    char certificate[80]; /* what stands for the owner's certificate in the descriptors of either */
    uint8_t id[32];       /* instance id or key id */
    unsigned k;           /* of a key, at least */
    struct pl_wr text;    /* from which it can be read again; empty: it never changes */
    struct pl_vault_list *list; /* NULL: none */
    bool follows;               /* the profiles are the list's, and only its vaults are used */
    unsigned profiles;
    struct pl_profile profile[PL_ANCHOR_PROFILES];
    uint8_t profile_sha256[PL_ANCHOR_PROFILES][32];
    char *profile_text[PL_ANCHOR_PROFILES]; /* JSON, for the policy of a key with replicas */
    char *acceptance, *vault_profiles;      /* of a customer, as its policies have them */
    unsigned accepted; /* how many profiles it has had, with those of later acceptances */
    bool has_recovery;
    uint8_t recovery[32]; /* the public half of a customer's recovery key */
    bool lacks_source;    /* a customer's: no vault has answered at any of its own addresses */
    struct pl_wr served;  /* a customer's: the evidence and collateral of each vault, as two vecs */
    uint8_t served_sha256[32];
};
/* Whether a team's rosters say where its vaults are. */
static inline bool pl_anchor_follows_rosters(const struct pl_anchor *a)
{
    return a->team || a->customer;
}
/* Adds a profile that the anchor's customer has accepted. */
PL_CHECKED pl_err pl_anchor_add_profile(struct pl_anchor *a, struct pl_app *app,
                                        struct pl_span text);
/* Gives the app what it needs to act under this anchor, which another app may have read. */
void pl_app_serve(struct pl_app *app, const struct pl_anchor *a);
/* The owner's key at one vault. The app must have an owner. */
PL_CHECKED pl_err pl_app_owner_at(struct pl_priv *out, const struct pl_app *app,
                                  const uint8_t vault_id[static 32]);
/* The anchor of a member's own folder. */
PL_CHECKED pl_err pl_anchor_of_member(struct pl_anchor **out, struct pl_app *app,
                                      struct pl_span json);
/* Reads `a` again, with the newest list that the vaults confirm. */
PL_CHECKED pl_err pl_anchor_renew(struct pl_anchor **out, struct pl_app *app,
                                  const struct pl_anchor *a);
/* Is this the key that the anchor means? ANCHOR_KEY. */
PL_CHECKED pl_err pl_anchor_key(struct pl_crypto *c, const struct pl_anchor *a, const char *name,
                                const uint8_t key_id[static 32]);
/* The owner's certificate for this vault and key; the owner's key there to out. ANCHOR_OWNER. */
struct pl_commit;
PL_CHECKED pl_err pl_anchor_cert(struct pl_crypto *c, const struct pl_anchor *a,
                                 struct pl_owner_cert *out, struct pl_span carrier,
                                 const struct pl_commit *what, const char *name);

/* ---- one vault ---- */

enum pl_vc_state {
    PL_VC_IDLE = 0,
    PL_VC_CONNECTING,
    PL_VC_BIND,    /* verified; own evidence over the connection is due */
    PL_VC_BINDING, /* asked for the vault's */
    PL_VC_READY,   /* secrets may be sent */
    PL_VC_ASKED,
    PL_VC_WAIT, /* begins anew, or asks again, when it is due */
    PL_VC_DONE,
    PL_VC_FAILED,
};

/* How a connection was made, which stays with it from call to call; see client/hsm/pool.h. */
struct pl_link_terms {
    uint8_t caller[32], trust[32]; /* digests of who has made it, and of what has verified it */
    bool needs_maker; /* binding it needs its maker's TEE, or a key that is held elsewhere */
    int64_t took_ms;               /* until it was first ready */
};

struct pl_fan;
struct pl_vc {
    struct pl_fan *fan;
    struct pl_report_vault *seen;
    struct pl_place place;
    struct pl_link *link; /* NULL: closed */
    struct pl_link_key caller;
    struct pl_link_terms terms;
    int64_t born_ms;      /* when that began */
    int64_t moved_ms;     /* when it last came further */
    int64_t due_ms;       /* WAIT: until then */
    pl_err wait_why;      /* WAIT: what for */
    bool kept;            /* the link is of an earlier call */
    bool anew;            /* a second connection was made: there is no third for the same reason */
    bool refused;         /* its last connection was refused, and it is being tried again */
    bool lent;            /* its link is in the pool, and it takes one again for its next request */
    bool repeat;          /* what was asked is asked again as soon as it is bound */
    enum pl_vc_state state;
    struct pl_session_state session;
    size_t profile;                  /* of the anchor, that it satisfies */
    struct pl_session_profiles want; /* that one; none without an anchor */
    struct pl_vault_self self;
    unsigned tries, pause_ms; /* before the last connection, for want of room at the vault */
    struct pl_wr body;        /* of a request that may be repeated; wiped */
    char method[8], path[128], idem[33];
    char item[PL_B64U_LEN(16) + 1]; /* the header Pleiad-Item of a creation; empty: none */
};
/* Asks on a bound connection (READY or DONE, asserted): nothing secret can be sent before. The body
 * is copied. */
void pl_vc_ask(struct pl_vc *vc, const char *method, const char *path, struct pl_span body);
/* The same without a copy: the body is taken over, with whatever memory it has. */
void pl_vc_ask_with(struct pl_vc *vc, const char *method, const char *path, struct pl_wr body);
void pl_vc_ready(struct pl_vc *vc); /* bound both ways */
typedef pl_err pl_vc_reader(struct pl_vc *vc, struct pl_api_in *in);
/* The reader says whether the answer is good; its scratch is locked. Then done, or failed. */
void pl_vc_take(struct pl_vc *vc, struct pl_span body, pl_vc_reader *reader);
void pl_vc_go_on(struct pl_vc *vc);            /* WAIT is over */
void pl_vc_done(struct pl_vc *vc);             /* the answer is good */
void pl_vc_fail(struct pl_vc *vc, pl_err why); /* closes; the first reason stays */

/* For fetching what is needed to verify a vault. Gives `vc` a link with these events, whose user is
 * `vc`. Unless the state is then CONNECTING, that link is open already. In the state BINDING, a
 * response to an earlier request is still to come. The fan has `verifies_later`, and no anchor. */
PL_CHECKED pl_err pl_vc_open_unverified(struct pl_vc *vc, const struct pl_link_events *events);
/* Verifies such a link once it is open, with the body of that response, so that it can serve other
 * calls. After an error the caller closes it. */
PL_CHECKED pl_err pl_vc_verify_late(struct pl_vc *vc, struct pl_span session);

/* Claims that the anchor accepts, and by which profile. */
PL_CHECKED pl_err pl_vc_accept(struct pl_vc *vc, const struct pl_claims *claims);
/* GENERATION_STALE if the vault may be an old disk that a former quorum can read. It is still asked
 * for public documents, and given rosters. A vault needs a moment to follow a new roster, so the
 * caller tries a new connection every PL_GENERATION_MS, PL_GENERATION_TRIES times. */
enum { PL_GENERATION_MS = 150, PL_GENERATION_TRIES = 12 };
PL_CHECKED pl_err pl_anchor_accepts_request(const struct pl_anchor *a,
                                            const struct pl_session_state *session,
                                            struct pl_span path);

/* ---- many vaults ---- */

struct pl_fan_events {
    void (*ready)(struct pl_vc *vc);                       /* the session is bound both ways */
    void (*answer)(struct pl_vc *vc, struct pl_span body); /* 2xx; call pl_vc_done or _fail */
};
struct pl_fan {
    struct pl_app *app;
    const struct pl_anchor *anchor; /* NULL: show only, nothing is asked */
    bool by_client_key;             /* connections are made with app->own_key */
    bool inspects;                  /* see PL_AS_INSPECTOR */
    bool accepts_unlisted;          /* see PL_AS_SURVEYOR */
    bool probes; /* it tests whether a vault can be reached, so no earlier connection will do */
    bool verifies_later; /* see pl_vc_open_unverified() */
    bool tolerates_refusals;        /* a refusal is only counted, and its vault is done */
    unsigned refusals;
    const struct pl_fan_events *events;
    void *user;
    struct pl_report *report;
    size_t n;
    struct pl_vc *vc;
    int64_t start_ms, deadline_ms; /* monotonic */
    int64_t wake_ms;               /* a step has something to do then; 0: nothing */
    /* How many good answers the caller needs. A vault that refuses the connection is tried again
     * until the deadline, but only while that number has not been reached and still can be. */
    size_t need;
    bool defers_spares;      /* see "spare vaults" below */
    int64_t spare_quotes_ms; /* when they get a quote after all */
};
PL_CHECKED pl_err pl_fan_open(struct pl_fan *f, struct pl_app *app, const struct pl_anchor *anchor,
                              size_t n);
void pl_fan_place(struct pl_fan *f, size_t i, const struct pl_place *p);
void pl_fan_connect(struct pl_fan *f, size_t i); /* errors are the vault's own */
size_t pl_fan_poll(struct pl_fan *f, struct pollfd *fds, size_t cap, int *out_timeout_ms);
void pl_fan_step(struct pl_fan *f); /* past the deadline the undecided fail */
bool pl_fan_settled(const struct pl_fan *f);
/* Lets other calls use the connections of the vaults that are DONE, until those are asked again. */
void pl_fan_lend(struct pl_fan *f);
void pl_fan_close(struct pl_fan *f);
int64_t pl_now_ms(void);

/* ---- spare vaults ----
 *
 * With defers_spares, the first `need` vaults to answer are served first. The others wait for a
 * bounded time, and not at all once one of the first has failed. */

/* Whether unfinished handshakes wait, because enough verified vaults are about to be asked. */
bool pl_spare_handshakes_wait(const struct pl_fan *f);
/* Whether a vault in PL_VC_BIND waits for its quote, because enough others have theirs. */
bool pl_spare_quote_waits(const struct pl_vc *vc);
/* Records a quote that was just made for a vault that is still in PL_VC_BIND. */
void pl_spare_quote_made(const struct pl_vc *vc, int64_t began_ms);
/* When the next wait ends; INT64_MAX if nothing waits. */
int64_t pl_spare_next_ms(const struct pl_fan *f);

/* ---- work ---- */

struct pl_work {
    struct pl_app *app;
    bool (*step)(struct pl_work *w); /* true: finished, result set */
    void (*end)(struct pl_work *w);  /* frees what the kind holds, and itself */
    struct pl_fan fan;
    struct pl_report report;
    pl_err result;
    bool done;
};
/* Takes the app. WORK_BUSY. */
PL_CHECKED pl_err pl_work_begin(struct pl_work *w, struct pl_app *app);
void pl_work_close(struct pl_work *w); /* gives the app back */
void pl_work_run(struct pl_work *w);   /* the blocking loop */
void pl_work_result(struct pl_work *w, pl_err e);

/* ---- descriptor ---- */

/* A typed key's descriptor is read into the same form, with k = 1 and no split, link secret or MAC.
 */
struct pl_descriptor {
    enum pl_key_type type;
    struct pl_api_descriptor m;
    /* The vaults for which the shares were made; m.vaults says where they are now. */
    const struct pl_api_descriptor_vault *origin;
    uint64_t prior_versions; /* as in struct pl_hsm_key_spec */
    unsigned vacancies;      /* of a threshold key: members that have no share and no entry yet */
    struct pl_span text;     /* canonical, what the MAC covers */
    uint8_t mac[32];
    bool of_customer;     /* it claims to be a customer's; only a vault can confirm that */
    uint8_t customer[32]; /* the SPKI hash of that customer's key; otherwise zeros */
    void *scratch; /* behind it all */
    size_t scratch_n;
    struct pl_wr copy; /* of the file */
};
/* `app` receives the detail of an error, and may be NULL. */
PL_CHECKED pl_err pl_descriptor_read(struct pl_descriptor *out, struct pl_app *app,
                                     struct pl_span file);
void pl_descriptor_free(struct pl_descriptor *d);
/* Appends the file of a descriptor with other vaults. Those of a split keep their order. */
PL_CHECKED pl_err pl_descriptor_write(struct pl_wr *out, const struct pl_descriptor *d,
                                      const struct pl_api_descriptor_vault *vault, size_t n);
PL_CHECKED pl_err pl_descriptor_mac(struct pl_crypto *c, uint8_t out[static 32],
                                    struct pl_span mac_key, struct pl_span text);

/* What ties a typed key to its name. It is the same at every vault, and reveals nothing to one that
 * does not know the instance id. */
PL_CHECKED pl_err pl_name_commitment(struct pl_crypto *c, uint8_t out[static 32],
                                     const uint8_t key_id[static 32]);
/* What a vault said about its key, against what is expected of it. The signer is compared with the
 * vault's listed key by the caller once it is known: *out_signer. */
static inline bool pl_descriptor_is_joint(const struct pl_descriptor *d)
{
    return d->type != PL_KEY_RAW_SHARE && d->m.k > 1;
}

/* Whether these are the ids of its vaults, in their order. */
bool pl_descriptor_lists(const struct pl_api_descriptor *d, struct pl_spans vault_ids);

struct pl_expected {
    const uint8_t *vault_id, *handle, *policy_sha256, *owner_sha256, *commitment;
    uint64_t generation;
    enum pl_key_type type; /* NONE: a share */
    bool owner_made;       /* the owner vouches for this handle, so the key may have other owners */
    const struct pl_api_descriptor *joint; /* of a threshold key, and otherwise NULL */
    uint8_t *membership; /* with `joint`: zeros, or what its other members have stated */
};
PL_CHECKED pl_err pl_key_statement_check(struct pl_crypto *c, struct pl_pub *out_signer,
                                         struct pl_span carrier, const struct pl_expected *want);
/* Appends the certificate for a key that this caller has just created or received, given the
 * vault's statement. If the key has several owners, that is `certificate` signed again with the
 * handle, which needs the owner's key (SPLIT_GRANT). */
PL_CHECKED pl_err pl_owner_cert_bind(struct pl_wr *out, struct pl_crypto *c,
                                     const struct pl_priv *root, struct pl_span certificate,
                                     struct pl_span statement);
/* The statement's handle and policy digest alone, of a carrier whose signature holds. */
PL_CHECKED pl_err pl_key_statement_peek(struct pl_crypto *c, uint8_t out_handle[static 16],
                                        uint8_t out_policy[static 32], struct pl_span carrier);
/* "/v1/keys/<handle>" and what follows. */
void pl_key_path(char out[static 96], const uint8_t handle[static 16], const char *rest);

#endif
