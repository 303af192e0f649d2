"""Methods for the common actions of libpleiad-sdk(3). `key` is a key's name, or the path of its descriptor."""
import abc
import dataclasses
from collections.abc import Sequence
from typing import Any


@dataclasses.dataclass(frozen=True)
class Vault:
    """A vault's id in hex, and its host:port."""
    id: str
    endpoint: str

    def __str__(self) -> str:
        """The argument `vault` of an action."""
        return f'{self.id}@{self.endpoint}'


@dataclasses.dataclass(frozen=True)
class Review:
    """What a promotion would change. `id` names the proposal, and `seen` is the digest of the resulting policy.

    Show `plan` to the person who decides. It has the new profile in 'document', and the present ones in 'current'.
    """
    key: str
    id: str
    seen: str
    plan: dict[str, Any]


class Management(abc.ABC):
    @abc.abstractmethod
    def manage(self, action: str, /, **arguments: object) -> dict[str, Any]:
        """Performs any action of libpleiad-sdk(3), such as manage('key.freeze', key='orders')."""

    def vaults(self) -> list[Vault]:
        """Lists the constellation's vaults."""
        return [Vault(v['vault_id'], v['endpoint']) for v in self.manage('vault.list')['vaults']]

    def registry(self, url: str) -> list[Vault]:
        """Lists the vaults in a registry whose evidence verifies. They need not belong to this constellation."""
        return [Vault(v['vault_id'], v['endpoint']) for v in self.manage('registry.list', url=url)['vaults']]

    def call_vault(self, vault: Vault, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        """Sends one request of the HTTP API to a vault that satisfies the anchor, and returns the JSON response."""
        return self.manage('vault.call', vault=str(vault), method=method, path=path, body=body).get('body')

    def stage(self, key: str, app: str, name: str, profile: str | dict[str, Any]) -> None:
        """Proposes a build of the application `app`, which gives it no access yet."""
        self.manage('profile.stage', key=key, app=app, name=name, profile=profile)

    def review(self, key: str, name: str) -> Review:
        """Returns what promoting a staged build would change."""
        plan = self.manage('profile.review', key=key, name=name)['plan']
        return Review(key, plan['id'], plan['becomes'], plan)

    def request_promotion(self, review: Review) -> str:
        """Returns the request that the rest of the quorum signs."""
        request = self.manage('approval.request', key=review.key, op='promote', name=review.id, seen=review.seen,
                              document=review.plan['document'])
        return str(request['approval'])

    def promote(self, review: Review, *, approvals: Sequence[str] = ()) -> None:
        """Lets the reviewed build use the key. The error is POLICY_VERSION if the review is outdated."""
        self.manage('profile.promote', key=review.key, name=review.id, seen=review.seen,
                    document=review.plan['document'], approvals=approvals)

    def show_approval(self, request: str) -> dict[str, Any]:
        """Verifies a request and describes it. 'display' is the sentence that an approver signs."""
        return self.manage('approval.show', approval=request)

    def sign_approval(self, request: str, seen: str) -> str:
        """Adds this client's signature. `seen` is the 'statement_sha256' that show_approval returned."""
        return str(self.manage('approval.sign', approval=request, seen=seen)['approval'])

    def draft_grant(self, template: str, name: str, type: str = 'aes256_gcm', *,
                    owner: dict[str, Any] | None = None) -> str:
        """Drafts a data owner's first grant. `owner` is a principal; by default it is this client's key."""
        return str(self.manage('grant.draft', policy=template, name=name, type=type, owner=owner)['grant'])

    def amend_grant(self, previous: str, *, template: str | None = None, state: str | None = None) -> str:
        """Drafts the next grant, with another template or the state 'active', 'frozen' or 'deleted'."""
        return str(self.manage('grant.draft', previous=previous, policy=template, state=state)['grant'])

    def show_grant(self, grant: str, previous: str | None = None) -> dict[str, Any]:
        """Describes a template, draft or grant. Show the owner 'decision' and 'who_else' before they sign."""
        return self.manage('grant.show', grant=grant, previous=previous)

    def sign_grant(self, draft: str, seen: str, *, assertion: dict[str, str] | None = None) -> str:
        """Signs with this client's key, or adds a passkey's assertion. `seen` is show_grant's 'statement_sha256'."""
        return str(self.manage('grant.sign', grant=draft, seen=seen, assertion=assertion)['grant'])

    def apply_grant(self, grant: str, descriptor: bytes) -> int:
        """Gives the vaults a later grant, and returns how many copies have it. Repeat it after KEYS_SOME."""
        return int(self.manage('grant.apply', grant=grant, descriptor=descriptor)['copies'])

    def audit(self, key: str, limit: int = 0) -> list[dict[str, Any]]:
        """Returns each vault's newest 'entries' for the key, by default 1000. Check each vault's 'error' too."""
        return list(self.manage('audit.read', key=key, limit=limit)['vaults'])
