"""The exceptions. An argument that C cannot represent raises TypeError or ValueError instead."""


class Error(Exception):
    """A refusal or a failure.

    `code` is Pleiad's stable name for it, such as 'NAME_TAKEN'. `kind` is its class, such as 'INVALID' or 'AGAIN'.
    `message` gives the cause and a remedy.
    """

    def __init__(self, code: str, kind: str, message: str) -> None:
        super().__init__(code, kind, message)
        self.code, self.kind, self.message = code, kind, message

    def __str__(self) -> str:
        return f'{self.message} [{self.code}]'


class DeniedError(Error):
    """The policy or the team does not allow this call."""


class NotFoundError(Error):
    """There is no such key, secret, profile or file."""


class MismatchError(Error):
    """The signature or tag does not match."""


class ClosedError(Error):
    """The client or key was closed, or belongs to the parent of this process."""


def error_for(code: str, kind: str, message: str) -> Error:
    if code in ('SIGNATURE', 'SIGNATURE_SIZE', 'MAC_MISMATCH', 'MAC_SIZE'):
        return MismatchError(code, kind, message)
    return {'DENIED': DeniedError, 'NOT_FOUND': NotFoundError}.get(kind, Error)(code, kind, message)
