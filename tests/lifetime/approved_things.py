"""Keys of which each use needs a colleague's approval, and the events that present one approval several times."""
import os
from dataclasses import dataclass

from judge import Lapse, is_excused
from user_model import Violation
from harness.reference import Failed, write
from things import EcdsaSigner, Signer, Thing


@dataclass
class Approval:
    options: tuple  # that present it
    presenters: int = 0  # the commands that present it now
    signatures: int = 0
    is_contested: bool = False  # Two commands have presented it at once.


class ApprovedSigner(Thing):
    """It takes part in no change, since its policy differs from those that the model knows."""
    scheme, check_signature, public = Signer.scheme, Signer.check_signature, Signer.public
    descriptor, holders, threshold = Signer.descriptor, Signer.holders, Signer.threshold
    logged_as = Signer.logged_as
    approval = None  # the latest one that a step has asked for

    def create(self):
        team = self.team
        policy = team.does(self.user, 'policy', 'new', 'signing', '--client', self.user,
                           '--approver', team.colleague(self.user))
        team.does(self.user, 'key', 'create', '--name', self.name, *self.options,
                  '--policy', write(self.name + '.json', policy))

    def approve_use(self):
        return self.team.approval(self.user, 'approval', 'request', '--op', 'sign', '--key', self.key,
                                  '--minutes', '30', input='text')

    def sign(self, options):
        return os.fsencode(self.team.does(self.user, 'sign', '--key', self.key, *options, input='text'))

    def use(self):
        result = 1, self.public(1)
        self.verify(result)
        return result

    def verify(self, result):
        self.check_signature(result, self.sign(self.approve_use()))

    def attempt(self, who, key=None):
        self.team.does(who, 'sign', '--key', key or self.key, input='text')


class ApprovedEcdsaSigner(ApprovedSigner):
    scheme, check_signature, signers = EcdsaSigner.scheme, EcdsaSigner.check_signature, EcdsaSigner.signers


def approve_use(life, thing, admin):
    thing.approval = Approval(thing.approve_use())


def present(life, thing, admin):
    """An approval is valid for one signature. Of the commands that present it first, one must get that."""
    approval = thing.approval
    approval.presenters += 1
    approval.is_contested |= approval.presenters > 1
    try:
        signature = thing.sign(approval.options)
    except Failed as failure:
        is_due = approval.presenters == 1 and not approval.signatures
        if is_due and not is_excused(Lapse.FAILED_PRESENTATION, life, thing, failure, approval):
            raise
        return
    finally:
        approval.presenters -= 1
    thing.check_signature(thing.results[0], signature)
    approval.signatures += 1
    if approval.signatures > 1:
        raise Violation('quorum', thing, f'one approval has yielded {approval.signatures} signatures')


APPROVED_THINGS = {  # Without options, a key gets so few members that any two sets of signers overlap.
    'approved-replicas': (ApprovedSigner, '--type ed25519 --replicas 3'),
    'approved-signer': (ApprovedSigner, '--type ed25519'),
    'approved-ecdsa': (ApprovedEcdsaSigner, '--type p256 --threshold 2'),
}
