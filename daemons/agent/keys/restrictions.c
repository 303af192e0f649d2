/* Enforces what the PKCS#11 attributes of a key rule out, for all of the agent's protocols. The
 * vaults do not know these attributes. */
#include "daemons/agent/keys/keys.h"

enum { REREAD_MS = 1000 };
/* Beside the bits of enum pl_agent_restriction: only the module knows the mechanism of a request.
 */
enum { ONLY_PKCS11 = 1 << 8 };

pl_err agent_key_check_restriction(const struct agent *agent, struct agent_key *key,
                                   unsigned restriction)
{
    const int64_t now_ms = pl_clock_mono_ms();
    if (now_ms >= key->restrictions_due_ms) {
        struct agent_labels labels;
        PL_TRY(agent_labels_read(&labels, agent, key->name));
        key->restrictions = labels.restrictions | (labels.mechanisms.n ? ONLY_PKCS11 : 0);
        key->restrictions_due_ms = now_ms + REREAD_MS;
    }
    if (!(key->restrictions & restriction))
        return PL_OK;
    return agent_explain(PL_FAIL(DENIED),
                         "the PKCS#11 attributes with which the key was created forbid this; they "
                         "are in keys/%s.labels",
                         key->name);
}

pl_err agent_key_check_use(const struct agent_client *c, struct agent_key *key, enum pl_hsm_op op)
{
    static const unsigned by_op[] = {
        [PL_HSM_SIGN] = PL_AGENT_NO_SIGN,     [PL_HSM_MAC] = PL_AGENT_NO_SIGN,
        [PL_HSM_VERIFY] = PL_AGENT_NO_VERIFY, [PL_HSM_MAC_VERIFY] = PL_AGENT_NO_VERIFY,
        [PL_HSM_WRAP] = PL_AGENT_NO_ENCRYPT,  [PL_HSM_UNWRAP] = PL_AGENT_NO_DECRYPT,
        [PL_HSM_AGREE] = PL_AGENT_NO_DERIVE};
    if ((size_t)op >= sizeof(by_op) / sizeof(*by_op) || !by_op[op])
        return PL_OK;
    return agent_key_check_restriction(c->agent, key,
                                       by_op[op] | (c->socket == AGENT_NATIVE ? 0 : ONLY_PKCS11));
}
