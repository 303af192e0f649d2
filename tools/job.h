/* What commands begin and end with that speak to vaults about one key. */
#ifndef PL_TOOLS_JOB_H
#define PL_TOOLS_JOB_H

#include "tools/client.h"

enum { TOOL_FILE_MAX = 1 << 20 };

/* Reads an anchor's file, and warns if another user could replace it. */
PL_CHECKED pl_err tool_read_anchor(struct pl_wr *out, const char *path);

struct tool_job {
    const char *identity, *token; /* --identity, --token, where there are such */
    bool identity_only;           /* TOOL_OWNER connects with --identity, and not as the owner */
    bool cached;                  /* a team's record is fetched only if the folder lacks the key */
    struct tool_home h;
    struct pl_app *app;
    struct pl_anchor *anchor;
    struct pl_report report;
    bool has_asked_one; /* see pl_admin_has_asked_one() */
    size_t threshold; /* shares that a recovery needs; 0 if unknown */
};

/* Who speaks to the vaults. */
enum tool_who {
    TOOL_APP = 1,    /* this process, attested where there is a TEE, which measures it now: nothing
                      * comes before it. A file that is not measured is as good as whoever wrote it:
                      * such an anchor is taken with a remark */
    TOOL_APP_STRICT, /* as TOOL_APP, and an anchor that is not measured is refused */
    TOOL_OWNER,      /* the owner at his desk */
};
/* --as; `otherwise` without it. */
enum tool_who tool_job_who(const struct tool *t, enum tool_who otherwise);
/* The home, this process, the anchor of --anchor. -1, or an exit code. */
int tool_job_begin(struct tool *t, struct tool_job *j, enum tool_who who);
void tool_job_end(struct tool_job *j);
/* Reports when it failed or with --report, a line a vault on stderr, and the error. Exit code. */
int tool_job_done(struct tool *t, const struct tool_job *j, const char *what, pl_err e);
/* Prints the failure of a call to several vaults; `detail` may be empty. Returns TOOL_REFUSED when
 * so many vaults refused that the others could not have made the call succeed. */
int tool_job_fail(const struct tool *t, const struct tool_job *j, const char *what, pl_err e,
                  const char *detail);
/* Whether any vault refused, and would do so again. */
bool tool_was_refused(const struct pl_report *report);
/* Prints a line for each vault that failed. */
void tool_report_failures(const struct tool *t, const struct pl_report *report);
/* Sets j->threshold from a split key's descriptor. It only chooses between exit codes. */
void tool_job_threshold(struct tool_job *j, struct pl_span descriptor);
/* Behind the state of a key. */
static inline const char *tool_pending(bool pending) { return pending ? " (pending)" : ""; }
/* For programs: "new", "resumed" or "anew". */
const char *tool_resumed_word(enum pl_resumed how);

/* The files of --approval. */
enum { TOOL_APPROVALS = 16 };
struct tool_approvals {
    struct pl_wr text[TOOL_APPROVALS];
    struct pl_bytes file[TOOL_APPROVALS];
    size_t n;
};
int tool_approvals_read(struct tool *t, struct tool_approvals *a); /* -1, or an exit code */
void tool_approvals_end(struct tool_approvals *a);

/* --diversity: TEEs of how many vendors; 0 without it. False: it is none, and that was said. */
bool tool_diversity(struct tool *t, unsigned *out_vendors);

/* cli/defaults.c. Sets --descriptor from --key, and --as owner when nothing identifies another
 * caller. Returns -1, or an exit code. */
int tool_apply_defaults(struct tool *t);
/* The path of the client key with which the owner requests and uses approvals by default. */
const char *tool_owner_requester(const struct tool *t);
/* The key as the user named it: --key, or else --descriptor. */
const char *tool_key_given(const struct tool *t);

/* key_list.c */
int tool_key_list(struct tool *t);
int tool_key_describe(struct tool *t);

/* Whoever holds the disk may exchange two descriptors of one instance: the anchor covers both. */
#define TOOL_PINNED_NAME_OPT                                                                       \
    {                                                                                              \
        .name = "name", .arg = TOOL_TEXT, .meta = "NAME",                                          \
        .help = "require the key to have this name, as given to split"                             \
    }
#define TOOL_ANCHOR_OPT                                                                            \
    {                                                                                              \
        .name = "anchor", .arg = TOOL_FILE, .meta = "FILE",                                        \
        .help = "the trusted owner and vault profiles; taken from measured input if there is any", \
        .required = true                                                                           \
    }
#define TOOL_OWN_ANCHOR_OPT                                                                        \
    {                                                                                              \
        .name = "anchor", .arg = TOOL_FILE, .meta = "FILE",                                        \
        .help = "the trusted owner and vault profiles (default: those of the folder)"              \
    }
#define TOOL_KEY_OPT(needed)                                                                       \
    {                                                                                              \
        .name = "key", .arg = TOOL_TEXT, .meta = "KEY", .required = (needed),                      \
        .unless = "descriptor",                                                                    \
        .help = "the name of a key, secret or disk, its descriptor file, or a LUKS2 container"     \
    }
#define TOOL_DESCRIPTOR_OPT                                                                        \
    {                                                                                              \
        .name = "descriptor", .arg = TOOL_FILE, .meta = "FILE",                                    \
        .help = "instead of --key: the key's descriptor file"                                      \
    }
#define TOOL_AS_DEFAULT "owner; app with --identity or --token, or with --anchor and a TEE or grant"
#define TOOL_AS_OPT(otherwise)                                                                     \
    {                                                                                              \
        .name = "as", .arg = TOOL_CHOICE, .meta = "WHO", .choices = "owner,app",                   \
        .help = "act with the owner's key, or as this program (default: " otherwise ")"            \
    }
#define TOOL_IDENTITY_OPT                                                                          \
    {                                                                                              \
        .name = "identity", .arg = TOOL_FILE, .meta = "KEY",                                       \
        .help =                                                                                    \
            "authenticate to every vault with this key: a file, ssh-agent:KEY or a PKCS#11 URI"    \
    }
#define TOOL_CLAIM_OPTS                                                                            \
    {.name = "reason", .arg = TOOL_TEXT, .meta = "TEXT", .help = "tell the approvers why"},        \
    {                                                                                              \
        .name = "file-name", .arg = TOOL_TEXT, .meta = "NAME",                                     \
        .help = "tell the approvers which file the request is about"                               \
    }
#define TOOL_TOKEN_OPT                                                                             \
    {                                                                                              \
        .name = "token", .arg = TOOL_FILE, .meta = "FILE",                                         \
        .help = "authenticate with these OpenID Connect tokens, one on each line"                  \
    }
#define TOOL_APPROVAL_OPT                                                                          \
    {                                                                                              \
        .name = "approval", .arg = TOOL_FILE, .meta = "FILE", .repeats = true,                     \
        .help = "a signed approval (see pleiad approval); --identity must be the key that "        \
                "requested it"                                                                     \
    }
#define TOOL_GRANT_OPT(needed)                                                                     \
    {                                                                                              \
        .name = "grant", .arg = TOOL_FILE, .meta = "FILE",                                         \
        .help = "the owner's grant for this program", .required = needed                           \
    }
#define TOOL_REPORT_OPT                                                                            \
    {                                                                                              \
        .name = "report", .arg = TOOL_FLAG, .help = "print each vault's result on standard error"  \
    }
#define TOOL_DEADLINE_OPT                                                                          \
    {                                                                                              \
        .name = "deadline", .arg = TOOL_NUMBER, .meta = "MS", .min = 100, .max = 600000,           \
        .help = "give up after this time (default 5000)"                                           \
    }
#define TOOL_LINGER_OPT                                                                            \
    {                                                                                              \
        .name = "linger", .arg = TOOL_NUMBER, .meta = "MS", .min = 1, .max = 60000,                \
        .help = "extra time to wait for the other vaults, to detect bad shares"                    \
    }
#define TOOL_DIVERSITY_OPT                                                                         \
    {                                                                                              \
        .name = "diversity", .arg = TOOL_TEXT, .meta = "vendor:N",                                 \
        .help =                                                                                    \
            "require TEEs from at least N vendors; two vaults on one machine are never accepted"   \
    }
#define TOOL_K_OPT                                                                                 \
    {                                                                                              \
        .name = "k", .letter = 'k', .arg = TOOL_NUMBER, .meta = "K", .min = 2, .max = 64,          \
        .help = "vaults needed to recover (default 2)"                                             \
    }
#define TOOL_N_OPT                                                                                 \
    {                                                                                              \
        .name = "n", .letter = 'n', .arg = TOOL_NUMBER, .meta = "N", .min = 2, .max = 64,          \
        .help = "vaults that get a share (default 4)"                                              \
    }
#define TOOL_MIN_VAULTS_OPT                                                                        \
    {                                                                                              \
        .name = "min-vaults", .arg = TOOL_NUMBER, .meta = "N", .min = 2, .max = 64,                \
        .help = "minimum number of vaults that must respond"                                       \
    }
#define TOOL_ANEW_OPT                                                                              \
    {                                                                                              \
        .name = "anew", .arg = TOOL_FLAG,                                                          \
        .help = "discard an interrupted attempt instead of completing it"                          \
    }

#endif
