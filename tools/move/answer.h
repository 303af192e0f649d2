/* Reads the responses of Vault and of the agent, without I/O. Errors set agent_detail(), which
 * never quotes a value or a key. */
#ifndef PL_TOOLS_MOVE_ANSWER_H
#define PL_TOOLS_MOVE_ANSWER_H

#include "daemons/agent/kv/kv.h"
#include "daemons/agent/transit/transit.h"

enum {
    MOVE_ANSWER_MAX = 8 << 20, /* bytes */
    MOVE_VALUES_MAX = 250000,  /* JSON values in an answer, such as the names of one folder */
    MOVE_KEY_VERSIONS_MAX = 1024,
};

struct move_answer {
    long status;
    struct pl_wr text;
    json_t *document; /* its numbers are reals */
    json_t *data;     /* borrowed from it; NULL if the response has none, or the path is unused */
};
void move_answer_free(struct move_answer *a);
/* Parses a->text. Fails unless a->status is a success, or says that the path is unused. */
PL_CHECKED pl_err move_answer_parse(struct move_answer *a);
/* The array of a listing, which has only strings; borrowed, and NULL for an unused path. */
PL_CHECKED pl_err move_answer_names(const json_t **out, const struct move_answer *a);
/* Sets *out to a new writer with a secret's compact JSON, whose numbers keep their digits. */
PL_CHECKED pl_err move_answer_value(struct pl_wr *out, const struct move_answer *a, bool versioned);
/* Fails, with the reason, if a KV mount's settings or a secret's have one that the agent lacks. */
PL_CHECKED pl_err move_settings_check(const struct move_answer *a);

enum move_engine { MOVE_OTHER, MOVE_KV_1, MOVE_KV_2, MOVE_TRANSIT, MOVE_BUILT_IN };
/* Takes a member of sys/mounts, or NULL. */
enum move_engine move_engine_of(const json_t *mount);

/* It borrows from the answer. */
struct move_key {
    const char *type, *kdf;
    uint32_t latest, min_available, min_decryption, min_encryption, rotation_s, bytes;
    bool derived, convergent, deletable, encrypts, signs, exportable, backs_up, imported;
    bool soft_deleted; /* only OpenBao has this state */
    const json_t *versions;
};
PL_CHECKED pl_err move_key_read(struct move_key *out, const struct move_answer *a);
/* A version's member of this name, or NULL. */
const json_t *move_key_member(const struct move_key *key, uint32_t version, const char *name);
/* Fails, with the reason, for a key of a kind that no restore would take. */
PL_CHECKED pl_err move_key_check(const struct move_key *key);
/* Fails, with the reason, if the agent may be unable to restore all of a key that has passed
 * move_key_check(), under a name of `name_n` bytes. It errs on the side of refusing. */
PL_CHECKED pl_err move_key_check_size(const struct move_key *key, size_t name_n);

#endif
