/* One hold, signed by Cy, spreads among four vaults while the quorum signs two further rosters.
 * Any message may be late or lost, so any vault may be down for any time. Vault LIAR cosigns and
 * acknowledges everything, and shows the hold only when it likes. LIAR=9 means that nobody lies.
 *
 * Safety:   no honest vault gives a witnessed answer to a request that began after the hold was
 *           acknowledged, unless the quorum has ended the hold.
 * Finality: an ended hold never returns to a vault that has the roster which ended it.
 * Recovery: from every state, the honest vaults agree once they have the newest roster and have
 *           exchanged holds, so that they cosign without the liar. A roster needs no vault's answer.
 *
 * FIRST and SECOND choose the rosters; at most one changes the vaults. BUG breaks one rule.
 * Not modelled: rival rosters, rollback, floods, results, unwitnessed uses, and a total loss. One
 * vault runs a round at a time. An acknowledgement waits for no round here, although a vault's does.
 * docs/review/protocols/holds.md gives the rules. */
#define PLAIN 1   /* only raises the floor */
#define LIFT 2
#define LEAVE 3   /* removes Cy */
#define REPLACE 4 /* vault 4 replaces vault 0, which may go on running and being cosigned */
#define RECOVER 5 /* vaults 0 and 1 are lost, and 4 and 5 replace them without the old witnesses */

#define NO_COMPARISON 1    /* witnesses compare only the roster, as in release 0.3.0 */
#define NO_OVERTAKING 2    /* only a new roster withholds a waiting answer */
#define TWO_ACKS 3
#define NO_LIST 4          /* a roster keeps no holds */
#define BY_CHAIN 5         /* any administrator of the stored chain may sign */
#define LIST_ALONE 6       /* a roster ends every hold that its signers did not see */
#define NO_OLD_WITNESSES 7 /* a new configuration is in force at once */
#define ANY_SERIAL 8       /* an acknowledgement counts under another roster than the hold's */
#define INCOMPLETE 9       /* a vault serves although it lacks a hold that its roster keeps */
#define PLAIN_READ 10      /* a roster's signers read the holds without a round of witnesses */
#define REMOVED_SERVES 11  /* a vault serves although its roster does not list it */
#define UNFINISHED 12      /* drops the assumption `tolerated` */
#define REACH 13           /* no fault: fails if the last vault can serve under the last roster */
#define NO_DISCARD 14      /* a vault keeps a hold that its roster has ended */

#define kind(r) ((r) == 1 -> FIRST : SECOND)
#define MOVE (FIRST >= REPLACE -> 1 : (SECOND >= REPLACE -> 2 : 3))
#define LOSS (FIRST == RECOVER || SECOND == RECOVER)
#define LAST (LOSS -> 5 : (MOVE < 3 -> 4 : 3))
#define OLD 15
#define NEW (LOSS -> 60 : 30)
#define among(set, v) ((set) >> (v) & 1)
#define count(s) (among(s,0) + among(s,1) + among(s,2) + among(s,3) + among(s,4) + among(s,5))
#define vaults(r) ((r) >= MOVE -> NEW : OLD)
#define peers(v) (among(moved, v) -> NEW : OLD)
#define honest(v) (among(running, v) && v != LIAR)
#define recovering (kind(newest + 1) == RECOVER)
/* Until the others have the new configuration, an outgoing vault counts as the faulty one. */
#define tolerated (serial < MOVE || LIAR == 0 || LIAR == 9 || BUG == UNFINISHED || \
                   (NEW & ~moved & ~(1 << LIAR)) == 0)
#define in_force(r) (listed[r] || ((!left[r] || BUG == BY_CHAIN) && !lifted[r] && \
                                   floor_of[r] <= serial && serial <= r))

byte roster[6], running = OLD, moved, newest;
bool has[6];
bool listed[3], lifted[3], left[3]; byte floor_of[3]; /* each roster's manifest */
byte serial, acks; bool acked;                        /* the hold */
byte ended = 3;                                       /* the roster that ended it; for the checks */
bool drafting, seen, owed; byte heard;                /* the next roster */
byte me = 9, votes, decided; bool late, was_free;     /* a round, and the request that waits */
bool asked;                                           /* the signers' question waits for it too */

inline end_round() { me = 9; votes = 0; decided = 0; late = false; was_free = false; asked = false }

#define VAULT(v) \
:: d_step { honest(v) && !has[v] && in_force(roster[v]) -> /* from anybody, at any time */ \
       has[v] = true; assert(roster[v] < ended) } \
:: d_step { honest(v) && roster[v] < newest -> \
       roster[v]++; \
       has[v] = has[v] && (in_force(roster[v]) || BUG == NO_DISCARD); \
       moved = moved | (roster[v] >= MOVE && (LOSS || BUG == NO_OLD_WITNESSES)) << v } \
:: d_step { !acked && serial <= newest && among(running & vaults(serial) & ~acks, v) && \
            count(running & vaults(serial)) > 2 && tolerated && \
            (v == LIAR || (has[v] && (roster[v] == serial || BUG == ANY_SERIAL))) -> \
       acks = acks | 1 << v; acked = count(acks) >= (BUG == TWO_ACKS -> 2 : 3); \
       acks = (acked -> 0 : acks) } \
:: d_step { drafting && among(running & vaults(newest) & ~heard, v) && \
            (v == LIAR || (roster[v] == newest && (BUG == PLAIN_READ || recovering))) -> \
       heard = heard | 1 << v; seen = seen || has[v] } \
:: d_step { me == 9 && honest(v) -> \
       me = v; late = acked; \
       was_free = !has[v] && (!listed[roster[v]] || BUG == INCOMPLETE); \
       decided = roster[v]; asked = drafting } \
:: d_step { me != 9 && me != v && count(votes) < 2 && among(running & peers(me) & ~votes, v) && \
            (v == LIAR || (among(peers(v) | OLD, me) && roster[v] == roster[me] && \
                           (has[v] == has[me] || BUG == NO_COMPARISON))) -> \
       votes = votes | 1 << v }

/* What a vault has once it has adopted the newest roster, and once it has asked the others. */
#define keeps(v) (honest(v) && has[v] && (in_force(newest) || BUG == NO_DISCARD))
#define offered (keeps(0) || keeps(1) || keeps(2) || keeps(3) || keeps(4) || keeps(5))
#define agrees(v) (!honest(v) || !among(vaults(newest), v) || keeps(v) || !offered || in_force(newest))

active proctype world()
{
    byte v;
    if :: serial = 0 :: serial = 1 fi;
end:
    do
    VAULT(0) VAULT(1) VAULT(2) VAULT(3) VAULT(4) VAULT(5)
    :: assert(agrees(0) && agrees(1) && agrees(2) && agrees(3) && agrees(4) && agrees(5))
    :: d_step { me != 9 -> end_round() }
    :: d_step { me != 9 && count(votes) == 2 ->
        if
        :: was_free && decided == roster[me] && (!has[me] || BUG == NO_OVERTAKING) &&
           (among(vaults(decided), me) || BUG == REMOVED_SERVES) ->
            assert(!late || roster[me] >= ended);
            assert(!(BUG == REACH && me == LAST && roster[me] == 2))
        :: else
        fi;
        if
        :: asked && decided == newest && among(vaults(newest), me) ->
            heard = heard | 1 << me; seen = seen || has[me]
        :: else
        fi;
        moved = moved | (decided >= MOVE && among(NEW, me)) << me;
        end_round() }
    :: d_step { !drafting && newest < 2 ->
        drafting = true; owed = acked; seen = listed[newest];
        running = (recovering -> running & ~3 : running) }
    :: d_step { drafting && LIAR != 9 && in_force(newest) -> seen = true }
    :: d_step { drafting && (count(heard) >= 2 || !recovering) -> /* Otherwise it is a total loss. */
        newest++;
        floor_of[newest] = (count(heard) < 3 -> floor_of[newest - 1]
                                              : (BUG == LIST_ALONE -> newest : newest - 1));
        left[newest] = left[newest - 1] || kind(newest) == LEAVE;
        listed[newest] = seen && kind(newest) != LIFT && BUG != NO_LIST;
        lifted[newest] = (lifted[newest - 1] || (seen && kind(newest) == LIFT)) &&
                         floor_of[newest] <= serial;
        /* A removal may end only what was not yet acknowledged when it was drafted, unless too few
         * vaults have answered. Its signers are then told that it ends the leaver's holds unread. */
        if
        :: ended == 3 && ((kind(newest) == LIFT && seen) ||
                          (kind(newest) == LEAVE && !seen && (!owed || count(heard) < 3))) -> ended = newest
        :: else
        fi;
        for (v : 4 .. 5) {
            if
            :: newest == MOVE && among(NEW, v) ->
                running = running | 1 << v; moved = moved | 1 << v;
                roster[v] = newest
            :: else
            fi
        };
        v = 0; drafting = false; seen = false; owed = false; asked = false; heard = 0 }
    od
}
