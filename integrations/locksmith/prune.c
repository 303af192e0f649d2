/* Reduces a certificate to what its owner has stated and what the caller can read. librnp refuses a
 * whole certificate for one unknown packet, and anybody can add packets. Its permissive mode would
 * skip an unreadable revocation too. Nothing is verified here: librnp judges all that is kept. */
#include "integrations/locksmith/packets.h"

#include <string.h>

/* RFC 9580, sections 5.2.1 and 5.2.3.7. */
enum {
    FIRST_CERTIFICATION = 0x10,
    LAST_CERTIFICATION = 0x13,
    SUBKEY_BINDING = 0x18,
    DIRECT_KEY = 0x1f,
    KEY_REVOCATION = 0x20,
    SUBKEY_REVOCATION = 0x28,
    CERTIFICATION_REVOCATION = 0x30,
};
enum {
    CREATED = 2,
    REVOCABLE = 7,
    KEY_EXPIRY = 9,
    REVOCATION_KEY = 12,
    ISSUER = 16,
    ISSUER_FINGERPRINT = 33,
    SUBPACKET_TYPES = 128,
};
enum { VERSION = 4, ALGORITHM_AT = 5, OWNER_MAX = 128 };

/* A key, user id or photo, and the packets between it and the next one. */
struct component {
    struct pl_pgp_packet head;
    struct pl_span rest;
};

/* What the newest of some self-signatures says. */
struct newest {
    uint32_t created_s;
    struct pl_span expiry;
};

struct pruning {
    pl_pgp_readable_fn *readable;
    struct pl_pgp_packet primary;
    uint8_t key_id[PL_PGP_KEY_ID_BYTES];
    struct pl_span owner;  /* the first user id */
    struct newest user_id; /* of all user ids */
    bool names_revoker;    /* another key may revoke this one */
};

/* pl_pgp_prune has checked all packet boundaries before. */
static bool next_packet(struct pl_pgp_packet *out, struct pl_span *rest)
{
    return rest->n && pl_pgp_packet(out, rest) == PL_OK;
}

static bool begins_component(unsigned tag)
{
    return tag == PL_PGP_PUBLIC_KEY || tag == PL_PGP_PUBLIC_SUBKEY || tag == PL_PGP_USER_ID ||
           tag == PL_PGP_USER_ATTRIBUTE;
}

static bool next_component(struct component *out, struct pl_span *rest)
{
    struct pl_pgp_packet p;
    if (!next_packet(&out->head, rest))
        return false;
    out->rest = pl_span(rest->p, 0);
    for (struct pl_span after = *rest; next_packet(&p, &after) && !begins_component(p.tag);) {
        out->rest.n += p.whole.n;
        *rest = after;
    }
    return true;
}

static unsigned byte_at(const struct pl_pgp_packet *p, size_t at)
{
    return at < p->body.n ? p->body.p[at] : 0;
}

/* A signature's type, which follows a length in versions 2 and 3. 0 for any other packet. */
static unsigned type_of(const struct pl_pgp_packet *p)
{
    return p->tag == PL_PGP_SIGNATURE ? byte_at(p, byte_at(p, 0) < VERSION ? 2 : 1) : 0;
}

static bool is_certification(unsigned type)
{
    return type >= FIRST_CERTIFICATION && type <= LAST_CERTIFICATION;
}

static bool is_revocation(unsigned type)
{
    return type == KEY_REVOCATION || type == SUBKEY_REVOCATION;
}

/* Whether a signature claims to be a statement of the primary key. Each way to name an issuer
 * contains the key id, and a version 4 key makes no signature of a later version. */
static bool is_own(const struct pruning *c, const struct pl_pgp_packet *p)
{
    const unsigned type = type_of(p);
    const bool is_statement = is_certification(type) || is_revocation(type) || type == DIRECT_KEY ||
                              type == SUBKEY_BINDING || type == CERTIFICATION_REVOCATION;
    return is_statement && byte_at(p, 0) <= VERSION &&
           memmem(p->body.p, p->body.n, c->key_id, sizeof(c->key_id));
}

static struct pl_span signed_area(const struct pl_pgp_packet *p)
{
    struct pl_rd r = pl_rd(p->body);
    const bool has_subpackets = pl_rd_be32(&r) >> 24 == VERSION;
    const struct pl_span hashed = pl_rd_bytes(&r, pl_rd_be16(&r));
    return has_subpackets ? hashed : pl_span(NULL, 0);
}

static struct pl_span signed_subpacket(const struct pl_pgp_packet *p, unsigned type)
{
    return pl_pgp_subpacket(signed_area(p), type);
}

static void find_newest(struct newest *out, const struct pruning *c, struct pl_span packets)
{
    for (struct pl_pgp_packet p; next_packet(&p, &packets);) {
        struct pl_rd r = pl_rd(signed_subpacket(&p, CREATED));
        const uint32_t created_s = pl_rd_be32(&r);
        if (is_own(c, &p) && is_certification(type_of(&p)) && created_s >= out->created_s)
            *out = (struct newest){created_s, signed_subpacket(&p, KEY_EXPIRY)};
    }
}

/* Sets the fields that describe the whole certificate. */
static void survey(struct pruning *c, struct pl_span cert)
{
    struct pl_span packets = cert;
    for (struct pl_pgp_packet p; next_packet(&p, &packets);)
        c->names_revoker |= is_own(c, &p) && signed_subpacket(&p, REVOCATION_KEY).n;
    for (struct component part; next_component(&part, &cert);) {
        if (part.head.tag != PL_PGP_USER_ID)
            continue;
        if (!c->owner.p)
            c->owner = part.head.body;
        find_newest(&c->user_id, c, part.rest);
    }
}

/* A packet without a length extends to the end of the data, so it would swallow what follows it. */
static bool can_copy(const struct pruning *c, const struct pl_pgp_packet *p)
{
    return (p->whole.p[0] & 0x43) != 0x03 && c->readable(c->primary.whole, p->whole);
}

/* A statement that cannot be read is never left out, since it may be a revocation or an expiry. */
static pl_err put_statement(struct pl_wr *out, const struct pruning *c,
                            const struct pl_pgp_packet *p)
{
    PL_LS_REQUIRE(can_copy(c, p), PGP_FORMAT,
                  "the certificate has a statement that is damaged or unsupported, and may be a "
                  "revocation or an expiry; look at it with `gpg --check-signatures`");
    pl_wr_bytes(out, p->whole);
    return PL_OK;
}

enum { NAMES_OWNER = 1, NAMES_ANOTHER = 2 };

/* Reads each subpacket of this type, beginning with the last. */
static unsigned issuers_in(const struct pruning *c, struct pl_span area, unsigned type)
{
    unsigned named = 0;
    for (struct pl_span id; (id = pl_pgp_subpacket(area, type)).p;) {
        named |= memmem(id.p, id.n, c->key_id, sizeof(c->key_id)) ? NAMES_OWNER : NAMES_ANOTHER;
        area.n = (size_t)(id.p - area.p) - 1; /* the area now ends inside this subpacket */
    }
    return named;
}

/* GnuPG imports a stranger's signature unchecked, and it may contain the owner's key id too. A
 * packet that is too damaged to show its issuer is not known to be a stranger's. */
static bool is_from_stranger(const struct pruning *c, const struct pl_pgp_packet *p)
{
    enum { BEFORE_OLD_ISSUER = 7 };
    struct pl_rd r = pl_rd(p->body);
    unsigned named = 0;
    if (byte_at(p, 0) < VERSION) {
        (void)pl_rd_bytes(&r, BEFORE_OLD_ISSUER);
        return !pl_span_eq(pl_rd_bytes(&r, sizeof(c->key_id)), PL_ARR(c->key_id)) && !r.bad;
    }
    (void)pl_rd_be32(&r);
    for (int i = 0; i < 2; i++) {
        const struct pl_span area = pl_rd_bytes(&r, pl_rd_be16(&r));
        named |= issuers_in(c, area, ISSUER) | issuers_in(c, area, ISSUER_FINGERPRINT);
    }
    return !r.bad && named != NAMES_OWNER;
}

/* Whether a signature states nothing except that a key of version 5 or 6 may revoke this one.
 * librnp cannot read so long a fingerprint. The signature can be left out, because `names_revoker`
 * still has that key's revocation refused as unreadable. */
static bool only_names_newer_revoker(const struct pl_pgp_packet *p)
{
    enum { NEWER_REVOKER_BYTES = 2 + 32 };
    if (type_of(p) != DIRECT_KEY || signed_subpacket(p, REVOCATION_KEY).n != NEWER_REVOKER_BYTES)
        return false;
    for (unsigned type = 0; type < SUBPACKET_TYPES; type++) {
        const bool is_expected = type == CREATED || type == REVOCABLE || type == REVOCATION_KEY ||
                                 type == ISSUER || type == ISSUER_FINGERPRINT;
        if (!is_expected && signed_subpacket(p, type).p)
            return false;
    }
    return true;
}

/* A revocation need not name its issuer, so every readable one is kept. */
static pl_err put_signature(struct pl_wr *out, const struct pruning *c,
                            const struct pl_pgp_packet *p)
{
    const bool revokes = is_revocation(type_of(p)), own = is_own(c, p);
    const bool is_required = own && !is_from_stranger(c, p) && !only_names_newer_revoker(p);
    if (is_required || (revokes && c->names_revoker))
        return put_statement(out, c, p);
    if ((own || revokes) && can_copy(c, p))
        pl_wr_bytes(out, p->whole);
    return PL_OK;
}

/* Copies either the signatures on the primary key alone, or all the others. */
static pl_err put_signatures(struct pl_wr *out, const struct pruning *c, struct pl_span packets,
                             bool on_primary)
{
    for (struct pl_pgp_packet p; next_packet(&p, &packets);) {
        const unsigned type = type_of(&p);
        if (on_primary == (type == KEY_REVOCATION || type == DIRECT_KEY))
            PL_TRY(put_signature(out, c, &p));
    }
    return PL_OK;
}

static bool has_own_signature(const struct pruning *c, struct pl_span packets)
{
    for (struct pl_pgp_packet p; next_packet(&p, &packets);)
        if (is_own(c, &p))
            return true;
    return false;
}

/* A photo matters only if its self-signature is the newest, and gives the key another expiry. */
static bool changes_expiry(const struct pruning *c, const struct component *photo)
{
    struct newest own = {0};
    find_newest(&own, c, photo->rest);
    return own.expiry.n && own.created_s >= c->user_id.created_s &&
           !pl_span_eq(own.expiry, c->user_id.expiry);
}

static bool is_needed(const struct pruning *c, const struct component *part)
{
    switch (part->head.tag) {
    case PL_PGP_USER_ID: /* messages name the owner even without a self-signature */
        return part->head.body.p == c->owner.p || has_own_signature(c, part->rest);
    case PL_PGP_USER_ATTRIBUTE:
        return changes_expiry(c, part);
    case PL_PGP_PUBLIC_SUBKEY:
        return has_own_signature(c, part->rest);
    default:
        return false;
    }
}

static bool is_supported(const struct pruning *c, const struct pl_pgp_packet *key)
{
    const struct pl_span before = key == &c->primary ? pl_span(NULL, 0) : c->primary.whole;
    return byte_at(key, 0) == VERSION && c->readable(before, key->whole);
}

static pl_err put_certificate(struct pl_wr *out, size_t *unsupported, const struct pruning *c,
                              struct pl_span cert)
{
    PL_LS_REQUIRE(is_supported(c, &c->primary), PGP_FORMAT,
                  "the primary key, of version %u with algorithm %u, is unsupported; create a "
                  "version 4 key with `gpg --quick-generate-key NAME future-default`",
                  byte_at(&c->primary, 0), byte_at(&c->primary, ALGORITHM_AT));
    pl_wr_bytes(out, c->primary.whole);
    /* A revocation that was appended to a file follows a component that may be left out. */
    PL_TRY(put_signatures(out, c, cert, true));
    for (struct component part; next_component(&part, &cert);) {
        if (!is_needed(c, &part))
            continue;
        if (part.head.tag == PL_PGP_PUBLIC_SUBKEY && !is_supported(c, &part.head)) {
            ++*unsupported;
            continue;
        }
        PL_TRY(put_statement(out, c, &part.head));
        PL_TRY(put_signatures(out, c, part.rest, false));
    }
    return pl_wr_end(out);
}

/* The id is zeros if the packet is too long for a key. */
static void key_id_of(uint8_t out[static PL_PGP_KEY_ID_BYTES], const struct pl_pgp_packet *key)
{
    uint8_t fingerprint[PL_PGP_FINGERPRINT_BYTES];
    if (!pl_pgp_fingerprint(fingerprint, key->body))
        memset(fingerprint, 0, sizeof(fingerprint));
    memcpy(out, fingerprint + sizeof(fingerprint) - PL_PGP_KEY_ID_BYTES, PL_PGP_KEY_ID_BYTES);
}

/* Whether one of the packets is a revocation of this type that names this issuer. */
static bool has_revocation_by(struct pl_span packets, unsigned type, const uint8_t *key_id)
{
    for (struct pl_pgp_packet p; next_packet(&p, &packets);)
        if (type_of(&p) == type && memmem(p.body.p, p.body.n, key_id, PL_PGP_KEY_ID_BYTES))
            return true;
    return false;
}

/* The same for any revoker that the self-signatures of `cert` designate. Each designation has a
 * class, an algorithm and the revoker's fingerprint. */
static bool has_designated_revocation(const struct pruning *c, struct pl_span cert,
                                      struct pl_span packets, unsigned type)
{
    for (struct pl_pgp_packet p; next_packet(&p, &cert);) {
        struct pl_span area = is_own(c, &p) ? signed_area(&p) : pl_span(NULL, 0);
        for (struct pl_span revoker; (revoker = pl_pgp_subpacket(area, REVOCATION_KEY)).p;) {
            if (revoker.n == 2 + PL_PGP_FINGERPRINT_BYTES &&
                has_revocation_by(packets, type, revoker.p + revoker.n - PL_PGP_KEY_ID_BYTES))
                return true;
            area.n = (size_t)(revoker.p - area.p) - 1; /* it now ends inside this subpacket */
        }
    }
    return false;
}

bool pl_pgp_is_revoked_by_revoker(struct pl_span cert,
                                  const uint8_t key_id[static PL_PGP_KEY_ID_BYTES])
{
    struct pruning c = {};
    struct pl_span rest = cert;
    for (struct component part; next_component(&part, &rest);) {
        uint8_t id[PL_PGP_KEY_ID_BYTES];
        const bool is_primary = part.head.tag == PL_PGP_PUBLIC_KEY;
        if (!is_primary && part.head.tag != PL_PGP_PUBLIC_SUBKEY)
            continue;
        key_id_of(id, &part.head);
        if (is_primary)
            memcpy(c.key_id, id, sizeof(id));
        if (memcmp(id, key_id, sizeof(id)) != 0)
            continue;
        return is_primary ? has_designated_revocation(&c, cert, cert, KEY_REVOCATION)
                          : has_designated_revocation(&c, cert, part.rest, SUBKEY_REVOCATION);
    }
    return false;
}

pl_err pl_pgp_prune(struct pl_wr *out, size_t *out_unsupported, struct pl_span cert,
                    pl_pgp_readable_fn *readable)
{
    struct pruning c = {.readable = readable};
    char owner[OWNER_MAX];
    struct pl_span rest = cert;
    *out = pl_wr_heap(cert.n);
    *out_unsupported = 0;
    PL_TRY(pl_pgp_next_cert(&cert, &rest));
    PL_LS_REQUIRE(!rest.n, PGP_FORMAT, "expected one certificate, found several");
    rest = cert;
    PL_TRY(pl_pgp_packet(&c.primary, &rest));
    key_id_of(c.key_id, &c.primary);
    survey(&c, cert);
    pl_ls_printable(owner, sizeof(owner), c.owner.n ? c.owner : PL_LIT("(no user id)"));
    return PL_LS_EXPLAIN(put_certificate(out, out_unsupported, &c, cert), "%s", owner);
}
