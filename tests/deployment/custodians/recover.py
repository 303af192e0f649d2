#!/usr/bin/python3
"""All four vaults are updated by surprise, and two of three custodians open them."""
from harness.custodians import end, ok, play, pleiad, refused, said, sign, unsign, until
from surprises import drills, is_in_force, logged, received, recover, set_up, status, surprise, survived


def test():
    dee, eli, fay = set_up()
    ids = [v['vault_id'] for v in status()]
    unsign(fay)
    for custodian in dee, eli, fay:
        custodian.join()
    shown = pleiad('status')
    ok('the status names a custodian whose key has no signature', 'Fay: an administrator' in shown
       and 'Dee' not in shown, shown)
    until(lambda: {v['parts'] for v in status()} == {'current'})
    done = fay.at('constellation', 'drill')
    ok('a drill checks each vault, and says who generated the key', done.returncode == 0
       and done.stdout.count('intact and current') == 4 and 'could have kept it' in done.stderr, said(done))
    rows = drills()
    ok('status shows its age', rows['Fay']['drill_age_s'] < 600 and rows['Fay']['drill_vaults'] == 4
       and 'drill_age_s' not in rows['Dee'] and 'never' in pleiad('constellation', 'status'), rows)

    request = surprise(1, 2, 3, 4)
    refused('a build that the roster does not accept gets no part', recover(dee), 'UNLOCK_BUILD', '--roster')
    refused("nor on one administrator's word", recover(dee, request), 'ROSTER_QUORUM')
    request = sign(request)
    done = dee.at('constellation', 'recover', '--roster', request)
    refused('the custodian sees the roster and its signers, and is asked', done, 'signed by  ann, ben', '--yes')
    ok('nothing has been sent', received() == [0] * 4)
    for name in 'one custodian opens nothing', 'nor does the same custodian twice':
        done = recover(dee, request)
        ok(name, done.returncode == 0 and '1 more custodian' in done.stderr and received() == [1] * 4, said(done))
    done = recover(fay, request)
    ok('a second one opens all, and applies the roster', done.returncode == 0 and is_in_force(request)
       and all(logged(n, 'opened')[-1]['by'] == 'custodians' for n in range(1, 5)), said(done))
    survived('the keys are the same')
    ok('so are the vaults and the drill', [v['vault_id'] for v in status()] == ids and drills()['Fay']['drill_vaults'])
    done = recover(eli, request)
    ok('the third custodian is not needed', done.returncode == 0 and done.stdout.count('not needed') == 4, said(done))


play(test, end)
