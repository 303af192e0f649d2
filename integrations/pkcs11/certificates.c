/* Certificates, which the agent stores beside a key as one chain. */
#include "base/der.h"
#include "integrations/pkcs11/internal.h"

static struct pl_span element(struct pl_rd *r)
{
    struct pl_span whole = {0};
    uint8_t tag = 0;
    pl_der_any(r, &tag, &whole);
    return whole;
}

/* RFC 5280, section 4.1. The agent checks the rest before it stores a certificate. */
bool p11_certificate_parse(struct p11_certificate *out, struct pl_span der)
{
    struct pl_rd file = pl_rd(der);
    struct pl_rd certificate = pl_rd(pl_der(&file, PL_DER_SEQ));
    struct pl_rd r = pl_rd(pl_der(&certificate, PL_DER_SEQ));
    if (pl_der_next_is(&r, PL_DER_CTX))
        element(&r); /* version */
    *out = (struct p11_certificate){der, .serial = element(&r)};
    element(&r); /* signature algorithm */
    out->issuer = element(&r);
    element(&r); /* validity */
    out->subject = element(&r);
    struct pl_rd info = pl_rd(pl_der(&r, PL_DER_SEQ));
    element(&info); /* key algorithm */
    const struct pl_span bits = pl_der(&info, PL_DER_BITS);
    if (bits.n < 2 || pl_rd_end(&file) != PL_OK)
        return false;
    out->public_key = pl_span_sub(bits, 1, bits.n - 1);
    return true;
}

CK_RV p11_chain_read(struct p11_chain *out, const struct pl_agent_key *key)
{
    const CK_RV rv = p11_call(&out->reply, &(struct pl_agent_request){.op = PL_AGENT_CERTIFICATES,
                                                                      .version = key->version,
                                                                      .name = key->name});
    out->n = 0;
    if (rv != CKR_OK) /* one unreadable file, which the agent logs, hides no other object */
        return rv == CKR_DEVICE_ERROR ? rv : CKR_OK;
    struct pl_rd r = pl_rd(out->reply.response.data);
    while (out->n < PL_AGENT_CERTIFICATES_MAX &&
           p11_certificate_parse(&out->at[out->n], pl_rd_vec(&r, PL_AGENT_RESPONSE_MAX)))
        out->n++;
    if (out->n && !pl_span_eq(out->at[0].public_key, key->public_key))
        out->n = 0;
    return CKR_OK;
}

void p11_chain_free(struct p11_chain *chain) { p11_reply_free(&chain->reply); }

static CK_RV chain_store(const struct p11_chain *chain, const struct pl_agent_key *key)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_REQUEST_MAX);
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    for (size_t i = 0; i < chain->n; i++)
        pl_wr_vec(&list, chain->at[i].der);
    P11_REQUIRE(!list.bad, CKR_DEVICE_MEMORY);
    const CK_RV rv = p11_call(&reply, &(struct pl_agent_request){.op = PL_AGENT_STORE_CERTIFICATES,
                                                                 .version = key->version,
                                                                 .name = key->name,
                                                                 .data = pl_wr_span(&list)});
    return rv == CKR_DATA_INVALID ? CKR_ATTRIBUTE_VALUE_INVALID : rv;
}

/* Where a certificate belongs in a key's chain: first if it is the key's own, and otherwise after
 * the one that it issued. Returns PL_AGENT_CERTIFICATES_MAX if it has no place. */
static size_t position_in(const struct p11_chain *chain, const struct pl_agent_key *key,
                          const struct p11_certificate *c)
{
    if (pl_span_eq(c->public_key, key->public_key))
        return 0;
    for (size_t i = 0; i < chain->n; i++)
        if (pl_span_eq(chain->at[i].issuer, c->subject) &&
            !pl_span_eq(chain->at[i].issuer, chain->at[i].subject))
            return i + 1;
    return PL_AGENT_CERTIFICATES_MAX;
}

/* Continues a new chain from another key's that has the same issuer. Java stores no certificate
 * that the token shows already, and each chain must survive the removal of the others. The chain
 * then borrows from *donor. */
static CK_RV borrow_issuers(struct p11_chain *chain, struct p11_chain *donor,
                            struct pl_span listing, CK_SLOT_ID slot)
{
    const struct p11_certificate *own = &chain->at[0];
    struct pl_agent_key key;
    if (pl_span_eq(own->issuer, own->subject))
        return CKR_OK;
    for (struct pl_rd r = pl_rd(listing); chain->n == 1 && p11_key_next(&key, &r, slot);) {
        if (!(key.flags & PL_AGENT_KEY_CERTIFIED))
            continue;
        p11_chain_free(donor);
        P11_TRY(p11_chain_read(donor, &key));
        for (size_t i = 1; i < donor->n; i++)
            if (chain->n > 1 || pl_span_eq(donor->at[i].subject, own->issuer))
                chain->at[chain->n++] = donor->at[i];
    }
    return CKR_OK;
}

struct new_certificate {
    struct p11_certificate certificate;
    struct pl_span alias;   /* its own label, or empty */
    struct pl_span id;      /* chooses among several imports of one key */
    struct pl_span listing; /* of all keys */
};

/* Sets *out if the certificate was stored. The rest of the chain stays if it still fits. */
static CK_RV attach(CK_OBJECT_HANDLE *out, struct pl_agent_key key, const struct new_certificate *n)
{
    struct p11_chain chain PL_CLEANUP(p11_chain_free) = {0}, donor PL_CLEANUP(p11_chain_free) = {0};
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    const struct p11_certificate *c = &n->certificate;
    if (key.flags & PL_AGENT_KEY_CERTIFIED)
        P11_TRY(p11_chain_read(&chain, &key));
    const size_t at = position_in(&chain, &key, c);
    if (at == PL_AGENT_CERTIFICATES_MAX)
        return CKR_OK;
    if (at + 1 >= chain.n || !pl_span_eq(c->issuer, chain.at[at + 1].subject))
        chain.n = at + 1;
    chain.at[at] = *c;
    if (chain.n == 1)
        P11_TRY(borrow_issuers(&chain, &donor, n->listing, p11_slot_of(key.type)));
    P11_TRY(chain_store(&chain, &key));
    if (at == 0 && !pl_span_eq(key.certificate_label, n->alias.n ? n->alias : key.label))
        P11_TRY(p11_key_set(&key, &reply, PL_AGENT_SET_CERTIFICATE_LABEL, n->alias));
    return p11_object_add(out, &(struct p11_object){CKO_CERTIFICATE, key, *c, .position = at});
}

/* A certificate goes beside the key that it certifies. If there is none, it goes into every chain
 * of this user's that it continues. */
static CK_RV store(CK_OBJECT_HANDLE *out, CK_SLOT_ID slot, struct new_certificate *n)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct pl_agent_key key;
    *out = CK_INVALID_HANDLE;
    P11_TRY(p11_keys_list(&reply, PL_AGENT_ANY, PL_LIT("")));
    n->listing = reply.response.data;
    const struct pl_agent_key own =
        p11_key_with_public(n->listing, slot, n->certificate.public_key, n->id);
    if (own.type)
        return attach(out, own, n);
    for (struct pl_rd r = pl_rd(n->listing); p11_key_next(&key, &r, slot);)
        if (key.flags & PL_AGENT_KEY_MANAGED)
            P11_TRY(attach(out, key, n));
    if (*out == CK_INVALID_HANDLE)
        return p11_refuse(CKR_TEMPLATE_INCONSISTENT,
                          "the certificate is neither for a key on this token nor for the issuer "
                          "of a stored certificate; store the key's own certificate first");
    return CKR_OK;
}

CK_RV p11_certificate_create(CK_OBJECT_HANDLE *out, const struct p11_session *s,
                             struct p11_template t)
{
    struct new_certificate c = {.alias = p11_template_get(t, CKA_LABEL),
                                .id = p11_template_get(t, CKA_ID)};
    struct p11_restrictions r = {0};
    P11_TRY(p11_restrictions_read(&r, t));
    if (!p11_certificate_parse(&c.certificate, p11_template_get(t, CKA_VALUE)))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "CKA_VALUE must be a certificate in DER");
    if (c.alias.n > PL_AGENT_LABEL_MAX)
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID, "a label has at most %d bytes",
                          PL_AGENT_LABEL_MAX);
    if (!p11_template_is_true(t, CKA_TOKEN)) {
        const struct pl_agent_key attributes = {.flags = PL_AGENT_KEY_MANAGED,
                                                .id = c.id,
                                                .certificate_label = c.alias,
                                                .restrictions = r.forbidden};
        return p11_object_add(out, &(struct p11_object){CKO_CERTIFICATE, attributes, c.certificate,
                                                        .session = s->handle, .slot = s->slot});
    }
    if (r.forbidden & (PL_AGENT_NO_MODIFY | PL_AGENT_NO_DESTROY))
        return p11_refuse(CKR_ATTRIBUTE_VALUE_INVALID,
                          "whoever manages a key can replace its certificate, so CKA_MODIFIABLE "
                          "and CKA_DESTROYABLE cannot be false");
    return store(out, s->slot, &c);
}

/* A chain has no gaps, so the certificates after this one go with it. */
CK_RV p11_certificate_destroy(const struct p11_object *o)
{
    struct p11_chain chain PL_CLEANUP(p11_chain_free) = {0};
    P11_TRY(p11_chain_read(&chain, &o->key));
    if (o->position >= chain.n || !pl_span_eq(chain.at[o->position].der, o->certificate.der))
        return CKR_OK;
    chain.n = o->position;
    return chain_store(&chain, &o->key);
}
