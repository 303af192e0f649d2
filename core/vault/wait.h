/* What an answer waits for: the disk, and, where the log has witnesses (ledger/rounds.h), them too.
 * Pure; whoever carries out a turn asks, in this order:
 *
 *     pl_wait_begin    may it begin at all?
 *     pl_wait_timed    after prepare: must the time be proved before it is decided? pl_wait_hold
 *     pl_wait_roster   after prepare: must the roster be confirmed first? pl_wait_hold
 *     pl_wait_in_vain  after prepare: is it refused before it is decided?
 *     pl_wait_show     after commit, before finish
 *     pl_wait_over     when anything is durable or cosigned: may the answer leave?
 *
 * Witnesses prove a lower bound of the time beforehand, and an upper one afterwards: a head that
 * nobody could know when a request came, cosigned at t, says that it came at t or before. Answers
 * that give something wait for such a head anyway. They are decided as if it were a little later
 * than at the last round, and leave if it was. What changes or shows something cannot be taken back
 * so: where it may hang on the time, it is decided after the round.
 */
#ifndef PL_VAULT_WAIT_H
#define PL_VAULT_WAIT_H

#include "vault/vault.h"

enum { PL_UNWITNESSED_MS = 60000 };

/* What is known at one moment. Read `cosigned` before `time`: the one may not be newer. */
struct pl_known {
    uint64_t durable;        /* entries on the disk */
    uint64_t cosigned;       /* of these in a head that a quorum cosigned; 0: none of this start;
                              * UINT64_MAX: there are no witnesses */
    uint64_t shown;          /* size of the largest head that anybody may have seen */
    struct pl_interval time; /* what the rounds so far prove; latest_s 0: nothing */
    int64_t alone_ms; /* since that head was shown first, by a timer that the host cannot slow;
                       * 0: this hardware has none */
    uint64_t roster;  /* serial of the vault's roster; 0: none. Read it after `cosigned`. */
    uint64_t holds;   /* pl_vault_holds_mark(); likewise */
    bool away;        /* a quorum does not answer: nobody should begin to wait for it */
};
/* Entries that nobody can undo any more. */
uint64_t pl_known_settled(const struct pl_known *k);
/* The time where witnesses tell it: not before the earliest, and assumed to be at most
 * PL_TIME_AHEAD_S after their last round. */
struct pl_interval pl_known_now(struct pl_interval proved);

struct pl_wait {
    uint64_t size;          /* entries that have to be there */
    bool witnessed;         /* in a cosigned head, not only on the disk */
    bool pending;           /* it takes away while a quorum is away: told as pending */
    bool looks;             /* it only shows something, or uses a typed key */
    uint64_t roster;        /* serial of the roster that it was decided under; 0: none counted */
    uint64_t holds;         /* likewise, pl_vault_holds_mark() */
    struct pl_interval now; /* as when it was decided; latest_s INT64_MAX: that was no assumption */
};

/* An operation that gives a RESULT in key/op.def and changes nothing need not wait for witnesses.
 * All else, including a use that gives MATERIAL, is answered when a quorum has seen that it was
 * done. While there is none, what only takes away is done; WITNESSES_AWAY for the rest. */
PL_CHECKED pl_err pl_wait_begin(struct pl_wait *out, enum pl_op op, bool away);

/* Does it only seal a prepared key for its creator? That needs no round before it is decided. The
 * parcel is withheld if the witnesses show another roster or a later time, and it is of no use
 * until the key has been activated and the source has confirmed it. */
bool pl_wait_is_provisional(const struct pl_turn *t);
/* Where the latest that it can be is only assumed: must it be proved first? */
bool pl_wait_timed(const struct pl_turn *t);
/* Would it make a lasting change by a roster's authority? Then witnesses must first confirm that
 * the roster is current, or a former member's host could keep the new one away meanwhile. This
 * includes changes that only take away; see pl_wait_suspend. */
bool pl_wait_roster(const struct pl_turn *t);
/* After begin: is it a member's creation or step of a ceremony? Those nearly always need that
 * round, so it can come first, and they are prepared only once. */
bool pl_wait_foreseen(const struct pl_turn *t);
/* May the round that the connection's previous request waited for confirm the roster instead? Only
 * for the later steps of a creation and for adding a version, which neither give nor take access.
 */
bool pl_wait_continues(const struct pl_turn *t);
/* After commit: the values for struct pl_wait. Holds count only for an answer that gives something
 * of a key, since withholding another would prevent nothing. */
uint64_t pl_turn_roster(const struct pl_turn *t);
uint64_t pl_turn_holds(const struct pl_turn *t);
/* Would it use up a statement or a quota, and then be refused for want of witnesses? */
bool pl_wait_in_vain(const struct pl_turn *t, bool away);
/* For a head that nobody has seen yet. */
struct pl_wait pl_wait_hold(const struct pl_known *k);
/* It is cosigned: *out_now is when the request came. */
bool pl_wait_proved(const struct pl_wait *w, const struct pl_known *k, struct pl_interval *out_now);

/* The last acts that showed something ahead of witnesses: the log's size that each had made, or one
 * before it. */
struct pl_looks {
    uint64_t size[PL_UNWITNESSED_MAX], n;
    uint64_t suspended_until; /* no use runs ahead of witnesses until this size is cosigned */
};
/* For a request that waits because of pl_wait_roster. If it takes away, as a freeze does, no key is
 * used ahead of witnesses until their next round. That stops a key at once while they are away,
 * and leaves nothing behind if the caller turns out to have left the team. */
void pl_wait_suspend(struct pl_looks *looks, const struct pl_turn *t, const struct pl_known *k);
/* Is what it shows ahead of witnesses? Only then pl_wait_show has anything to do. */
bool pl_wait_ahead(const struct pl_wait *w, const struct pl_known *k);
/* What is shown may be ahead, but not by much, nor for longer than PL_UNWITNESSED_MS: a host that
 * sets the vault back makes no more of it vanish from the log than the policy allows. The next one
 * waits, too; WITNESSES_AWAY when it would in vain. One at a time. */
PL_CHECKED pl_err pl_wait_show(struct pl_wait *w, struct pl_looks *looks, const struct pl_turn *t,
                               const struct pl_known *k);

enum pl_leaves {
    PL_STAYS = 0,
    PL_LEAVES,
    PL_OVERTAKEN, /* it was decided as if it were earlier than it may have been, or under a roster
                   * that has been replaced, or before a hold arrived: the outcome is not told, and
                   * a repetition is decided again */
};
/* Whether a roster or a hold has come since it was decided. */
bool pl_wait_is_outdated(const struct pl_wait *w, const struct pl_known *k);
enum pl_leaves pl_wait_over(const struct pl_wait *w, const struct pl_known *k);

#endif
