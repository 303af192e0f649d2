use crate::client::key_spec;
use crate::ffi::{self, Handle, Status};
use crate::native::{self, bytes, milliseconds, Owned, Strings};
use crate::{Call, Client, Error, KeySpec, Result, Secret};
use std::time::Duration;
use std::{fmt, mem, ptr, slice};

/// An operation on a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Operation {
    /// Returns the raw signature of the data, which for ECDSA is r || s.
    Sign = 1,
    /// Checks that the proof is a raw signature of the data.
    Verify,
    /// Encrypts the data into a blob.
    Wrap,
    /// Decrypts a blob.
    Unwrap,
    /// Returns the HMAC-SHA-256 tag of the data.
    Mac,
    /// Checks that the proof is the tag of the data.
    VerifyMac,
    /// Returns the extended public key at a path.
    Derive,
    /// Adds a key version.
    Rotate,
    /// Returns the private bytes of an exportable key.
    Export,
    /// Returns the key's state and versions as JSON.
    Describe,
    /// Returns the Diffie-Hellman secret with the public key in the data.
    Agree,
}

/// The encoding of a public key or a signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Format {
    /// The algorithm's own bytes.
    Raw = 0,
    /// As in an X.509 certificate.
    Der,
    /// A key in PEM.
    Pem,
    /// A key as a line of `authorized_keys`.
    Ssh,
    /// As in the SSH protocol.
    SshWire,
    /// A JSON Web Key.
    Jwk,
    /// A JWK set of every version that is not retired.
    Jwks,
}

/// What an operation returned.
#[non_exhaustive]
pub struct Output {
    /// Its bytes, which `Debug` leaves out.
    pub data: Secret,
    /// The key version that it used or created.
    pub version: u32,
}

impl Output {
    fn into_public(mut self) -> Vec<u8> {
        mem::take(&mut self.data.0)
    }

    fn into_text(self) -> Result<String> {
        String::from_utf8(self.into_public()).map_err(Error::malformed)
    }
}

impl fmt::Debug for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Output").field("version", &self.version).finish_non_exhaustive()
    }
}

/// A handle of a key that stays in its vaults.
#[derive(Debug)]
pub struct Key {
    owned: Owned, // fields are dropped in order, and the key must be closed before its client
    client: Client,
    key_type: String,
}

// SAFETY of the calls below: their pointers borrow from locals or parameters, and libpleiad keeps none of them.
impl Key {
    /// # Safety
    /// `open` must return the status of a function that stores a key of this client.
    pub(crate) unsafe fn new(client: &Client, open: impl FnOnce(&mut Handle) -> Status) -> Result<Self> {
        let owned = unsafe { Owned::new(ffi::pl_hsm_key_close, open) }?;
        let key_type = unsafe { native::string(ffi::pl_hsm_key_type(owned.get()?)) };
        Ok(Self { owned, client: client.clone(), key_type })
    }

    /// What [`Client::load_key`] or [`Client::open_owner_key`] needs to find this key again. It holds no secret.
    pub fn descriptor(&self) -> Result<&[u8]> {
        let mut n = 0;
        let p = unsafe { ffi::pl_hsm_key_descriptor(self.owned.get()?, &mut n) };
        // SAFETY: every key has a descriptor, which is valid until the key is closed.
        Ok(unsafe { slice::from_raw_parts(p, n) })
    }

    /// # Safety
    /// `send` must return the status of a function that stores a `pl_hsm_result`.
    unsafe fn send(
        &self,
        call: Call,
        send: impl FnOnce(Handle, &ffi::HsmCall, &mut Handle) -> Status,
    ) -> Result<Output> {
        self.with_call(call, |key, call| unsafe { native::output(|out| send(key, call, out)) })
    }

    fn with_call<T>(&self, call: Call, body: impl FnOnce(Handle, &ffi::HsmCall) -> Result<T>) -> Result<T> {
        let (key, mut strings, approvals) = (self.owned.get()?, Strings::default(), native::list(call.approvals));
        let options = ffi::HsmOptions {
            size: mem::size_of::<ffi::HsmOptions>(),
            version: call.version,
            digest: call.digest,
            bip340: false,
            path: strings.optional(call.path)?,
            context: bytes(call.context),
            plain_gcm: call.plain_gcm,
            min_version: call.min_version,
            approval: approvals.as_ptr(),
            approvals: approvals.len(),
            deadline_ms: milliseconds(call.timeout),
            scheme: strings.optional(call.scheme)?,
            key_id: false,
            iv: bytes(call.iv),
            reason: strings.optional(call.reason)?,
        };
        let call = ffi::HsmCall {
            op: call.operation as _,
            data: bytes(call.data),
            proof: bytes(call.proof),
            options: &options,
        };
        body(key, &call)
    }

    /// The key's type, such as `ed25519`.
    pub fn key_type(&self) -> &str {
        &self.key_type
    }

    /// Performs any operation. Without a version, a verification tries each usable one.
    pub fn run(&self, call: Call) -> Result<Output> {
        let function = match call.operation {
            Operation::Verify | Operation::VerifyMac => ffi::pl_hsm_verify_any,
            _ => ffi::pl_hsm_run,
        };
        unsafe { self.send(call, |key, call, out| function(key, call, out)) }
    }

    /// Stores one of this key's blobs in its vault, as a key of type `wrapped_blob`, which `spec` must name. The new
    /// key decrypts without data, if both keys' policies allow it. This key must not be a threshold key.
    pub fn store_blob(&self, spec: KeySpec, blob: &[u8], context: &[u8], approvals: &[String]) -> Result<Key> {
        let mut strings = Strings::default();
        let spec = key_spec(spec, &mut strings)?;
        let call = Call::new(Operation::Unwrap).data(blob).context(context).approvals(approvals);
        self.with_call(call, |key, call| unsafe {
            Key::new(&self.client, |out| ffi::pl_hsm_key_keep(out, key, call, &spec))
        })
    }

    /// Returns the request that approvers sign for exactly this call, by this client's identity. By default it is
    /// valid for five minutes.
    pub fn request_approval(&self, call: Call, lifetime: Option<Duration>) -> Result<String> {
        let seconds = (i64::from(milliseconds(lifetime)) + 999) / 1000;
        unsafe {
            self.send(call, |key, call, out| ffi::pl_hsm_approval_request(key, call, 1, ptr::null(), seconds, out))
        }?
        .into_text()
    }

    /// Returns the public key of a version, by default the newest.
    pub fn public_key(&self, format: Format, version: Option<u32>) -> Result<Vec<u8>> {
        let call = Call::new(Operation::Describe).version(version.unwrap_or(0));
        unsafe { self.send(call, |key, call, out| ffi::pl_hsm_public_key(key, format as _, call.options, out)) }
            .map(Output::into_public)
    }

    /// Converts a raw signature to [`Format::Der`] or [`Format::SshWire`].
    pub fn encode_signature(&self, signature: &[u8], format: Format) -> Result<Vec<u8>> {
        let key = self.owned.get()?;
        unsafe { native::output(|out| ffi::pl_hsm_signature_encode(key, format as _, bytes(signature), out)) }
            .map(Output::into_public)
    }

    /// Returns the raw signature of a message.
    pub fn sign(&self, message: &[u8]) -> Result<Vec<u8>> {
        self.run(Call::new(Operation::Sign).data(message)).map(Output::into_public)
    }

    /// Fails unless a usable version of the key made this raw signature; see [`Error::is_mismatch`].
    pub fn verify(&self, message: &[u8], signature: &[u8]) -> Result<()> {
        self.run(Call::new(Operation::Verify).data(message).proof(signature)).map(drop)
    }

    /// Wraps up to 64 KiB. The blob authenticates the context, which may be empty.
    pub fn encrypt(&self, plaintext: &[u8], context: &[u8]) -> Result<Vec<u8>> {
        self.run(Call::new(Operation::Wrap).data(plaintext).context(context)).map(Output::into_public)
    }

    /// Unwraps a blob that was made with the same context.
    pub fn decrypt(&self, blob: &[u8], context: &[u8]) -> Result<Secret> {
        Ok(self.run(Call::new(Operation::Unwrap).data(blob).context(context))?.data)
    }

    /// Returns the HMAC-SHA-256 tag of a message.
    pub fn mac(&self, message: &[u8]) -> Result<Vec<u8>> {
        self.run(Call::new(Operation::Mac).data(message)).map(Output::into_public)
    }

    /// Fails unless a usable version of the key made this tag; see [`Error::is_mismatch`].
    pub fn verify_mac(&self, message: &[u8], tag: &[u8]) -> Result<()> {
        self.run(Call::new(Operation::VerifyMac).data(message).proof(tag)).map(drop)
    }

    /// Returns the Diffie-Hellman secret with a public key in [`Format::Raw`]. Pass it through a KDF.
    pub fn agree(&self, peer: &[u8]) -> Result<Secret> {
        Ok(self.run(Call::new(Operation::Agree).data(peer))?.data)
    }

    /// Returns the extended public key at a BIP-32 path.
    pub fn derive(&self, path: &str) -> Result<String> {
        self.run(Call::new(Operation::Derive).path(path))?.into_text()
    }

    /// Adds a key version, and returns its number.
    pub fn rotate(&self) -> Result<u32> {
        Ok(self.run(Call::new(Operation::Rotate))?.version)
    }
}
