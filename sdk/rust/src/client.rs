use crate::ffi;
use crate::native::{self, bytes, document, milliseconds, Owned, Strings};
use crate::{Config, Error, Key, KeySpec, Result, Secret, SecretOptions, SecretSpec, Value};
use std::ffi::OsStr;
use std::mem::size_of;
use std::ptr::{null, null_mut};
use std::sync::Arc;
use std::time::Duration;

/// Attested connections to a constellation's vaults. They close when the last clone and the last key are dropped.
#[derive(Clone, Debug)]
pub struct Client(Arc<Owned>);

/// The result borrows from `strings`, and from what `spec` borrows.
pub(crate) fn key_spec(spec: KeySpec, strings: &mut Strings) -> Result<ffi::HsmKeySpec> {
    Ok(ffi::HsmKeySpec {
        size: size_of::<ffi::HsmKeySpec>(),
        name: strings.add(spec.name)?,
        r#type: strings.add(spec.key_type)?,
        policy: document(spec.policy)?,
        owner_name: null(),
        grant: document(spec.grant)?,
        descriptor: strings.optional(spec.descriptor)?,
        vault: strings.optional(spec.vault)?,
        exportable: spec.exportable,
        fault_check: false,
        auto_migrate: false,
        replicas: spec.replicas.into(),
        threshold: spec.threshold.into(),
        members: spec.members.into(),
        vendors: spec.vendors.into(),
    })
}

// SAFETY of the calls below: their pointers borrow from locals or parameters, and libpleiad keeps none of them.
impl Client {
    /// Opens the TEE, if there is one, and reads the anchor.
    pub fn open(config: Config) -> Result<Self> {
        let mut strings = Strings::default();
        let app = ffi::AppConfig {
            tee: strings.optional(config.tee)?,
            must_attest: config.attested,
            no_tee: false,
            collateral: strings.optional(config.collateral)?,
            root: null_mut(),
            roots: 0,
            client_key: strings.optional(config.identity)?,
            owner_key: null(),
            token: strings.optional(config.token)?,
        };
        let config = ffi::HsmConfig {
            size: size_of::<ffi::HsmConfig>(),
            folder: strings.optional(config.folder)?,
            anchor: strings.optional(config.anchor)?,
            measured_anchor: config.attested,
            as_owner: config.as_owner,
            app: &app,
            place: null_mut(),
            places: 0,
            connections: config.connections,
            deadline_ms: milliseconds(config.timeout),
            give_up: null_mut(),
            give_up_arg: null_mut(),
            patience_ms: 0,
            parallel_values: config.parallel_secrets,
        };
        // A program may exit while its threads are in calls, so OpenSSL must not free its tables then.
        unsafe { ffi::OPENSSL_init_crypto(ffi::OPENSSL_INIT_NO_ATEXIT, null()) };
        let owned = unsafe { Owned::new(ffi::pl_hsm_close, |out| ffi::pl_hsm_open(out, &config)) }?;
        Ok(Self(Arc::new(owned)))
    }

    /// Has the vaults generate a key, and opens it.
    pub fn create_key(&self, spec: KeySpec) -> Result<Key> {
        let (hsm, mut strings) = (self.0.get()?, Strings::default());
        let spec = key_spec(spec, &mut strings)?;
        unsafe { Key::new(self, |out| ffi::pl_hsm_key_add(out, hsm, &spec)) }
    }

    /// Opens a key by its name, or by the path of its descriptor, which must contain a slash.
    pub fn open_key(&self, name: impl AsRef<OsStr>) -> Result<Key> {
        let (hsm, mut strings) = (self.0.get()?, Strings::default());
        let name = strings.add(name)?;
        unsafe { Key::new(self, |out| ffi::pl_hsm_key_get(out, hsm, name)) }
    }

    /// Opens a key from a descriptor that need not be trusted. The error is `ANCHOR_KEY` if it is another key's.
    pub fn load_key(&self, name: &str, descriptor: &[u8]) -> Result<Key> {
        let (hsm, mut strings) = (self.0.get()?, Strings::default());
        let (name, file) = (strings.add(name)?, bytes(descriptor));
        unsafe { Key::new(self, |out| ffi::pl_hsm_key_load(out, hsm, file.p, file.n, name)) }
    }

    /// Has the vaults generate the key that a data owner's grant describes, unless they have it already.
    ///
    /// Store [`Key::descriptor`], and use [`Self::open_owner_key`] from then on. The grant decides
    /// whose key this is, so receive it from that user over a connection that ends in the TEE.
    pub fn create_owner_key(&self, grant: &str) -> Result<Key> {
        self.owner_key(grant, None)
    }

    /// Opens a data owner's key with their newest grant. It contacts no vault, and never creates a key. The error is
    /// `GRANT_OTHER` if the descriptor is another key's.
    pub fn open_owner_key(&self, grant: &str, descriptor: &[u8]) -> Result<Key> {
        self.owner_key(grant, Some(descriptor))
    }

    fn owner_key(&self, grant: &str, descriptor: Option<&[u8]>) -> Result<Key> {
        let (hsm, grant, descriptor) = (self.0.get()?, document(Some(grant.as_bytes()))?, document(descriptor)?);
        unsafe { Key::new(self, |out| ffi::pl_hsm_owner_key(out, hsm, grant, descriptor)) }
    }

    /// Splits a secret of up to 64 KiB over the vaults.
    pub fn create_secret(&self, spec: SecretSpec, secret: &[u8]) -> Result<()> {
        let (hsm, mut strings) = (self.0.get()?, Strings::default());
        let spec = ffi::HsmSecretSpec {
            size: size_of::<ffi::HsmSecretSpec>(),
            name: strings.add(spec.name)?,
            policy: document(spec.policy)?,
            grant: document(spec.grant)?,
            descriptor: strings.optional(spec.descriptor)?,
            threshold: spec.threshold.into(),
            shares: spec.shares.into(),
            vendors: spec.vendors.into(),
        };
        unsafe { native::check(ffi::pl_hsm_secret_create(hsm, &spec, bytes(secret))) }
    }

    /// Recovers a split secret.
    pub fn recover_secret(&self, name: &str, options: SecretOptions) -> Result<Secret> {
        let (hsm, mut strings) = (self.0.get()?, Strings::default());
        let (name, approvals) = (strings.add(name)?, native::list(options.approvals));
        let options = ffi::HsmSecretOptions {
            size: size_of::<ffi::HsmSecretOptions>(),
            descriptor: document(options.descriptor)?,
            deadline_ms: milliseconds(options.timeout),
            approval: approvals.as_ptr(),
            approvals: approvals.len(),
        };
        Ok(unsafe { native::output(|out| ffi::pl_hsm_secret_recover(hsm, name, &options, out)) }?.data)
    }

    /// Reads the secret `APPLICATION/NAME`, which the team's quorum has given to that application.
    pub fn given_secret(&self, name: &str, timeout: Option<Duration>) -> Result<Secret> {
        let (hsm, mut strings) = (self.0.get()?, Strings::default());
        let (name, deadline_ms) = (strings.add(name)?, milliseconds(timeout));
        Ok(unsafe { native::output(|out| ffi::pl_hsm_secret_given(hsm, name, deadline_ms, out)) }?.data)
    }

    /// Performs any action of libpleiad-sdk(3), such as `manage("key.freeze", json!({"key": "orders"}))`.
    pub fn manage(&self, action: &str, arguments: Value) -> Result<Value> {
        let (hsm, mut strings) = (self.0.get()?, Strings::default());
        let (action, arguments) = (strings.add(action)?, arguments.to_string());
        let output =
            unsafe { native::output(|out| ffi::pl_hsm_manage(hsm, action, bytes(arguments.as_bytes()), out)) }?;
        serde_json::from_slice(&output.data).map_err(Error::malformed)
    }
}
