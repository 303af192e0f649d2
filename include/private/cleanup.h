/* Destructors of the library's handles, for PL_CLEANUP. Each takes the address of a variable, which
 * may hold NULL, and leaves the variable as it is. */
#ifndef PL_PRIVATE_CLEANUP_H
#define PL_PRIVATE_CLEANUP_H

#include "private/admin.h"
#include "private/approval.h"
#include "private/audit.h"
#include "private/drill.h"
#include "private/import.h"
#include "private/kv.h"
#include "private/signer.h"
#include "private/team.h"

static inline void pl_admin_cleanup(struct pl_admin **admin) { pl_admin_close(*admin); }
static inline void pl_anchor_cleanup(struct pl_anchor **anchor) { pl_anchor_free(*anchor); }
static inline void pl_approval_cleanup(struct pl_approval **a) { pl_approval_close(*a); }
static inline void pl_audit_cleanup(struct pl_audit_reader **reader) { pl_audit_close(*reader); }
static inline void pl_health_cleanup(struct pl_health **health) { pl_health_free(*health); }
static inline void pl_hsm_cleanup(struct pl_hsm **hsm) { pl_hsm_close(*hsm); }
static inline void pl_hsm_key_cleanup(struct pl_hsm_key **key) { pl_hsm_key_close(*key); }
static inline void pl_import_key_cleanup(struct pl_import_key **key) { pl_import_key_free(*key); }
static inline void pl_kv_entry_cleanup(struct pl_kv_entry **entry) { pl_kv_entry_free(*entry); }
static inline void pl_result_cleanup(struct pl_hsm_result **result) { pl_hsm_result_free(*result); }
static inline void pl_signing_key_cleanup(struct pl_signing_key **k) { pl_signing_key_close(*k); }
static inline void pl_team_cleanup(struct pl_team **team) { pl_team_close(*team); }

#endif
