use std::fmt;

/// The result of a call.
pub type Result<T> = std::result::Result<T, Error>;

/// A refusal or a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    pub(crate) code: String,
    pub(crate) kind: String,
    pub(crate) message: String,
}

impl Error {
    pub(crate) fn invalid(message: &str) -> Self {
        Self { code: "CALL_ARGUMENT".into(), kind: "INVALID".into(), message: message.into() }
    }

    pub(crate) fn malformed(why: impl fmt::Display) -> Self {
        Self { code: "VAULT_ANSWER".into(), kind: "PEER".into(), message: format!("the result is malformed: {why}") }
    }

    /// Pleiad's stable name for the error, such as `NAME_TAKEN`.
    pub fn code(&self) -> &str {
        &self.code
    }

    /// The code's class, such as `DENIED`, `INVALID` or `AGAIN`.
    pub fn kind(&self) -> &str {
        &self.kind
    }

    /// The cause and a remedy.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Whether the policy or the team does not allow the call.
    pub fn is_denied(&self) -> bool {
        self.kind == "DENIED"
    }

    /// Whether there is no such key, secret, profile or file.
    pub fn is_not_found(&self) -> bool {
        self.kind == "NOT_FOUND"
    }

    /// Whether a signature or tag does not match.
    pub fn is_mismatch(&self) -> bool {
        matches!(self.code(), "SIGNATURE" | "SIGNATURE_SIZE" | "MAC_MISMATCH" | "MAC_SIZE")
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} [{}]", self.message, self.code)
    }
}

impl std::error::Error for Error {}
