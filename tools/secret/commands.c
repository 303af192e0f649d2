/* The commands of `pleiad secret`. */
#include "api/api.h"
#include "tools/secret/secret.h"

#define BUNDLE_OPT                                                                                 \
    {                                                                                              \
        .name = "bundle", .arg = TOOL_FILE, .meta = "FILE",                                        \
        .help =                                                                                    \
            "the bundle (default: .caution/quorum-bundle.json, else .caution/secrets/bundle.json)" \
    }
#define SECRETS_OPT                                                                                \
    {                                                                                              \
        .name = "secrets", .arg = TOOL_DIR, .meta = "DIR",                                         \
        .help = "the folder of NAME.asc files (default: .caution/secrets)"                         \
    }
#define SOCKET_OPT                                                                                 \
    {                                                                                              \
        .name = "socket", .arg = TOOL_FILE, .meta = "PATH",                                        \
        .help = "the key socket (default: /run/pleiad-locksmith.sock)"                             \
    }
#define KEYMAKER_PROFILE_OPT                                                                       \
    {                                                                                              \
        .name = "keymaker-profile", .arg = TOOL_FILE, .meta = "FILE",                              \
        .help = "the keymaker's profile or PCRs (default: .caution/keymaker-pcr-policy.json)"      \
    }
#define COLLATERAL_OPT                                                                             \
    {                                                                                              \
        .name = "collateral", .arg = TOOL_DIR, .meta = "DIR",                                      \
        .help = "the vendor's collateral, for TEEs that need it"                                   \
    }
#define SIMULATED_OPT                                                                              \
    {                                                                                              \
        .name = "simulated", .arg = TOOL_FLAG,                                                     \
        .help = "PCR files describe a simulated Nitro enclave"                                     \
    }
#define ROOT_OPT                                                                                   \
    {                                                                                              \
        .name = "root", .arg = TOOL_FILE, .meta = "FILE",                                          \
        .help = "the root certificate or key for a profile of the TEE custom-LABEL or sim-*"       \
    }
#define ROOT_TEE_OPT                                                                               \
    {                                                                                              \
        .name = "root-tee", .arg = TOOL_CHOICE, .meta = "TEE", .choices = "sgx,tdx,snp,nitro,tpm", \
        .help = "the technology under a custom root; default: tpm"                                 \
    }
#define TRUST_OPTS KEYMAKER_PROFILE_OPT, COLLATERAL_OPT, ROOT_OPT, ROOT_TEE_OPT, SIMULATED_OPT
#define THRESHOLD_OPT                                                                              \
    {                                                                                              \
        .name = "threshold", .arg = TOOL_NUMBER, .meta = "K", .letter = 'k', .required = true,     \
        .min = 1, .max = PL_LIMIT_QUORUM_HOLDERS, .help = "how many holders are needed to unlock"  \
    }
#define SINGLE_HOLDER_OPT                                                                          \
    {                                                                                              \
        .name = "insecure-single-holder", .arg = TOOL_FLAG,                                        \
        .help = "allow threshold 1, where every holder has the whole secret"                       \
    }
#define TO_OPT                                                                                     \
    {                                                                                              \
        .name = "to", .arg = TOOL_TEXT, .meta = "ADDRESS", .required = true,                       \
        .help = "the enclave: HOST[:PORT] or vsock:CID:PORT"                                       \
    }
#define PROFILE_OPT                                                                                \
    {                                                                                              \
        .name = "profile", .arg = TOOL_FILE, .meta = "FILE", .required = true,                     \
        .help = "the enclave's profile, or a file of its PCRs"                                     \
    }
#define HOLDER_OPT                                                                                 \
    {                                                                                              \
        .name = "holder", .arg = TOOL_TEXT, .meta = "KEY",                                         \
        .help = "fingerprint or part of the user id, if GnuPG has the keys of several holders"     \
    }
#define YES_OPT                                                                                    \
    {                                                                                              \
        .name = "yes", .arg = TOOL_FLAG, .letter = 'y', .help = "do not ask for confirmation"      \
    }
#define SEND_OPTS TO_OPT, PROFILE_OPT, BUNDLE_OPT, HOLDER_OPT, YES_OPT, TRUST_OPTS

static const struct tool_opt new_opts[] = {
    THRESHOLD_OPT,
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "where to write the bundle (default: below .caution)"},
    {.name = "label",
     .arg = TOOL_TEXT,
     .meta = "NAME=VALUE",
     .repeats = true,
     .help = "a label of the bundle"},
    SINGLE_HOLDER_OPT,
    TRUST_OPTS,
    {0},
};
static const struct tool_opt add_opts[] = {
    {.name = "env-file",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "add every NAME=value line of this file instead"},
    {.name = "force", .arg = TOOL_FLAG, .help = "replace secrets that exist"},
    BUNDLE_OPT,
    SECRETS_OPT,
    TRUST_OPTS,
    {0},
};
static const struct tool_opt inspect_opts[] = {
    {.name = "public-key",
     .arg = TOOL_FLAG,
     .help = "print only the quorum's certificate, for gpg"},
    {.name = "names", .arg = TOOL_FLAG, .help = "print only the names of the secrets"},
    BUNDLE_OPT,
    SECRETS_OPT,
    TRUST_OPTS,
    {0},
};
static const struct tool_opt send_opts[] = {
    SEND_OPTS,
    {0},
};
static const struct tool_opt rotate_opts[] = {
    THRESHOLD_OPT,
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .required = true,
     .help = "where the last approver writes the new bundle"},
    SINGLE_HOLDER_OPT,
    SEND_OPTS,
    {0},
};
static const struct tool_opt status_opts[] = {
    SOCKET_OPT,
    {0},
};
static const struct tool_opt derive_opts[] = {
    {.name = "path",
     .arg = TOOL_TEXT,
     .meta = "PATH",
     .required = true,
     .help = "a SLIP-10 path with hardened steps"},
    {.name = "wait", .arg = TOOL_FLAG, .help = "wait for the unlock"},
    SOCKET_OPT,
    {0},
};
static const struct tool_opt exec_opts[] = {
    {.name = "secrets",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "the folder of NAME.asc files (default: /etc/caution/secrets, else .caution/secrets)"},
    {.name = "environment",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "public NAME=value lines to load first"},
    {.name = "timeout",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .min = 1,
     .max = 2000000,
     .help = "how long to wait for the unlock (default: no limit)"},
    SOCKET_OPT,
    {0},
};

const struct tool_cmd tool_secret_commands[] = {
    {.verb = "new",
     .summary = "generate a quorum key, and a shard of it for each certificate",
     .args = "KEYRING...",
     .min_args = 1,
     .max_args = 254,
     .opts = new_opts,
     .example = "pleiad secret new keyring.asc --threshold 2",
     .run = tool_secret_run},
    {.verb = "add",
     .summary = "encrypt a value from standard input to the quorum key",
     .args = "[NAME]",
     .max_args = 1,
     .opts = add_opts,
     .example = "pleiad secret add database_url < url.txt",
     .run = tool_secret_run},
    {.verb = "inspect",
     .summary = "show the key, threshold and holders of a bundle, or the names of its secrets",
     .args = "",
     .opts = inspect_opts,
     .example = "pleiad secret inspect",
     .run = tool_secret_run},
    {.verb = "send",
     .summary = "verify an enclave and send it your shard",
     .args = "",
     .opts = send_opts,
     .example = "pleiad secret send --to 127.0.0.1:8084 --profile app.profile",
     .run = tool_secret_run},
    {.verb = "rotate-holders",
     .summary = "approve new holders for the same key, in an unlocked enclave",
     .args = "KEYRING...",
     .min_args = 1,
     .max_args = 254,
     .opts = rotate_opts,
     .example = "pleiad secret rotate-holders new.asc -k 3 --out new.json --to 127.0.0.1:8084 "
                "--profile app.profile",
     .run = tool_secret_run},
    {.verb = "status",
     .summary = "inside the enclave: show whose shards have arrived",
     .args = "",
     .opts = status_opts,
     .example = "pleiad secret status --socket keys.sock",
     .run = tool_secret_run},
    {.verb = "derive",
     .summary = "inside the enclave: print a derived key in hex",
     .args = "",
     .opts = derive_opts,
     .example = "pleiad secret derive --path m/44h/0h --socket keys.sock > app.key",
     .run = tool_secret_run},
    {.verb = "exec",
     .summary = "inside the enclave: wait for the unlock, then run a command with the secrets",
     .args = "-- CMD...",
     .min_args = 1,
     .max_args = 4096,
     .opts = exec_opts,
     .example = "pleiad secret exec --socket keys.sock -- ./server",
     .run = tool_secret_run},
    {0},
};
