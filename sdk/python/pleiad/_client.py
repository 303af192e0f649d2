"""The connection to a constellation."""
import ctypes
import json
import os
from collections.abc import Callable, Sequence
from typing import Any

from . import _native as native
from ._key import Key
from ._management import Management
from ._native import Data, Path, count, document, flag, optional_text, text


class Client(Management):
    """Keeps attested connections to a constellation's vaults. Open one, and share it between threads.

    Args:
        folder: The constellation's folder, which has its vaults, roots and named keys.
        anchor: The anchor's file; by default the folder's.
        attested: Fail unless this process runs in a TEE that has measured the anchor.
        as_owner: Authenticate as the person or job that the folder belongs to, and without evidence.
        identity: A client key, as pleiad-identity(1) names it. An application needs one to present approvals.
        token: A file of OpenID Connect tokens.
        collateral: The folder of the vendors' collateral; by default the one in `folder`.
        tee: The name of the TEE's back end; by default the first that is present.
        timeout: Of each call, in seconds; by default 15.
        connections: The most that are opened to one vault; by default 4.
        parallel_secrets: How many secrets may be split or recovered at a time; by default 1.
        simulated: Load libpleiad-sim, which also runs under `pleiad sim run`, instead of libpleiad.
    """

    def __init__(self, folder: Path | None = None, *, anchor: Path | None = None, attested: bool = False,
                 as_owner: bool = False, identity: Path | None = None, token: Path | None = None,
                 collateral: Path | None = None, tee: str | None = None, timeout: float | None = None,
                 connections: int = 0, parallel_secrets: int = 0, simulated: bool = False) -> None:
        attested, as_owner, simulated = flag(attested), flag(as_owner), flag(simulated)
        app = native.AppConfig(tee=optional_text(tee), must_attest=attested, collateral=optional_text(collateral),
                               client_key=optional_text(identity), token=optional_text(token))
        config = native.HsmConfig(
            folder=optional_text(folder), anchor=optional_text(anchor), measured_anchor=attested, as_owner=as_owner,
            app=ctypes.pointer(app), connections=count(connections), deadline_ms=native.milliseconds(timeout),
            parallel_values=count(parallel_secrets))
        self._library = native.library(simulated)
        self._handles = native.Handles(self._library, config)

    def close(self) -> None:
        """Closes the client and its keys. Calls in other threads finish, and later ones raise ClosedError."""
        self._handles.close()

    def __enter__(self) -> 'Client':
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _key(self, function: Callable[..., int], *arguments: object) -> Key:
        return Key(self._handles, self._handles.add_key(function, *arguments))

    def create_key(self, name: str, type: str, *, policy: str | Data | None = None, grant: str | Data | None = None,
                   descriptor: Path | None = None, vault: str | None = None, exportable: bool = False,
                   replicas: int = 0, threshold: int = 0, members: int = 0, vendors: int = 0) -> Key:
        """Has the vaults generate a key. Numbers that are left zero follow the team's defaults.

        Args:
            type: Such as 'ed25519', 'p256', 'rsa3072' or 'aes256_gcm'; see pleiad-key(1) and Key.store_blob.
            policy: The text of a policy; by default only the creator may use the key.
            grant: For an application: the text of a policy that the team has approved, or of an owner's grant.
            descriptor: The file to write; by default keys/NAME.key in the folder.
            vault: The beginning of the id of the vault that is to hold the key.
            exportable: Allow Key.export. This cannot be changed later.
            replicas: How many vaults hold the whole key.
            threshold: How many of its `members` can use a key that is never whole; 1 for a whole key.
            vendors: The members run on TEEs of at least so many vendors.
        """
        return self._key(self._library.pl_hsm_key_add, native.HsmKeySpec(
            name=text(name), type=text(type), policy=document(policy), grant=document(grant),
            descriptor=optional_text(descriptor), vault=optional_text(vault), exportable=flag(exportable),
            replicas=count(replicas), threshold=count(threshold), members=count(members), vendors=count(vendors)))

    def open_key(self, name: Path) -> Key:
        """Opens a key by its name, or by the path of its descriptor, which must contain a slash."""
        return self._key(self._library.pl_hsm_key_get, text(name))

    def load_key(self, name: str, descriptor: Data) -> Key:
        """Opens a key from a descriptor that need not be trusted. The error is ANCHOR_KEY if it is another key's."""
        descriptor = native.immutable(descriptor)
        return self._key(self._library.pl_hsm_key_load, descriptor, len(descriptor), text(name))

    def create_owner_key(self, grant: str | Data) -> Key:
        """Has the vaults generate the key that a data owner's grant describes, unless they have it already.

        Store its `descriptor`, and use open_owner_key from then on. The grant decides whose key this is, so
        receive it from that user over a connection that ends in the TEE.
        """
        return self._key(self._library.pl_hsm_owner_key, document(grant), document(None))

    def open_owner_key(self, grant: str | Data, descriptor: Data) -> Key:
        """Opens a data owner's key with their newest grant. It contacts no vault, and never creates a key.

        The error is GRANT_OTHER if the descriptor is another key's.
        """
        return self._key(self._library.pl_hsm_owner_key, document(grant), document(native.immutable(descriptor)))

    def create_secret(self, name: str, secret: Data, *, policy: str | Data | None = None,
                      grant: str | Data | None = None, descriptor: Path | None = None, threshold: int = 0,
                      shares: int = 0, vendors: int = 0) -> None:
        """Splits up to 64 KiB into `shares`, of which `threshold` recover it. The rest is as for create_key."""
        spec = native.HsmSecretSpec(
            name=text(name), policy=document(policy), grant=document(grant), descriptor=optional_text(descriptor),
            threshold=count(threshold), shares=count(shares), vendors=count(vendors))
        with self._handles.use() as client:
            self._library.check(self._library.pl_hsm_secret_create(client, spec, native.data(secret)))

    def recover_secret(self, name: str, *, descriptor: Data | None = None, approvals: Sequence[str] = (),
                       timeout: float | None = None) -> bytes:
        """Recovers a secret. `descriptor` has the bytes of its descriptor, if that is not in the folder."""
        options = native.HsmSecretOptions(descriptor=document(descriptor), deadline_ms=native.milliseconds(timeout),
                                          **native.approvals(approvals))
        return self._handles.result(None, self._library.pl_hsm_secret_recover, text(name), options)[0]

    def given_secret(self, name: str, *, timeout: float | None = None) -> bytes:
        """Reads the secret 'APPLICATION/NAME', which the team's quorum has given to that application."""
        return self._handles.result(None, self._library.pl_hsm_secret_given, text(name),
                                    native.milliseconds(timeout))[0]

    def manage(self, action: str, /, **arguments: object) -> dict[str, Any]:
        request = document(json.dumps(arguments, default=os.fsdecode))
        answer, _ = self._handles.result(None, self._library.pl_hsm_manage, text(action), request)
        return dict(json.loads(answer))
