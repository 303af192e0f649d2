//! Builders for the parameters of calls. Their fields are private, so that later versions can add some.
use crate::Operation;
use std::path::Path;
use std::time::Duration;

/// Defines a builder with a constructor for its required fields, and a setter for each other one.
macro_rules! builder {
    (
        $(#[$about:meta])* $name:ident($($required:ident: $required_type:ty),*)
        paths { $($(#[$path_doc:meta])* $path:ident,)* }
        optional { $($(#[$optional_doc:meta])* $optional:ident: $optional_type:ty,)* }
        plain { $($(#[$plain_doc:meta])* $plain:ident: $plain_type:ty,)* }
    ) => {
        $(#[$about])*
        #[derive(Clone, Copy)]
        #[must_use]
        pub struct $name<'a> {
            $(pub(crate) $required: $required_type,)*
            $(pub(crate) $path: Option<&'a Path>,)*
            $(pub(crate) $optional: Option<$optional_type>,)*
            $(pub(crate) $plain: $plain_type,)*
        }

        impl<'a> $name<'a> {
            /// Starts with the defaults.
            pub fn new($($required: $required_type),*) -> Self {
                Self { $($required,)* $($path: None,)* $($optional: None,)* $($plain: Default::default(),)* }
            }
            $($(#[$path_doc])* pub fn $path(self, path: &'a (impl AsRef<Path> + ?Sized)) -> Self {
                Self { $path: Some(path.as_ref()), ..self }
            })*
            $($(#[$optional_doc])* pub fn $optional(self, value: $optional_type) -> Self {
                Self { $optional: Some(value), ..self }
            })*
            $($(#[$plain_doc])* pub fn $plain(self, value: $plain_type) -> Self {
                Self { $plain: value, ..self }
            })*
        }
    };
}

builder! {
    /// Who the caller is and what it trusts. It needs a folder or an anchor.
    #[derive(Debug, Default)]
    Config()
    paths {
        /// The constellation's folder, which has its vaults, roots and named keys.
        folder,
        /// The anchor's file; by default the folder's.
        anchor,
        /// A client key, as pleiad-identity(1) names it. An application needs one to present approvals.
        identity,
        /// A file of OpenID Connect tokens.
        token,
        /// The folder of the vendors' collateral; by default the one in the constellation's folder.
        collateral,
    }
    optional {
        /// The name of the TEE's back end; by default the first that is present.
        tee: &'a str,
        /// The time for each call; by default 15 seconds.
        timeout: Duration,
    }
    plain {
        /// Fail unless this process runs in a TEE that has measured the anchor.
        attested: bool,
        /// Authenticate as the person or job that the folder belongs to, and without evidence.
        as_owner: bool,
        /// The most connections to one vault; by default 4.
        connections: u32,
        /// How many secrets may be split or recovered at a time; by default 1.
        parallel_secrets: u32,
    }
}

builder! {
    /// A new key of a type such as `ed25519`, `p256`, `rsa3072` or `aes256_gcm`; see pleiad-key(1). Numbers that are
    /// not set follow the team's defaults.
    #[derive(Debug)]
    KeySpec(name: &'a str, key_type: &'a str)
    paths {
        /// The file to write; by default `keys/NAME.key` in the folder.
        descriptor,
    }
    optional {
        /// The text of a policy; by default only the creator may use the key.
        policy: &'a [u8],
        /// For an application: a policy that the team has approved, or an owner's grant.
        grant: &'a [u8],
        /// The beginning of the id of the vault that is to hold the key.
        vault: &'a str,
    }
    plain {
        /// Allow [`Operation::Export`]. This cannot be changed later.
        exportable: bool,
        /// How many vaults hold the whole key.
        replicas: u8,
        /// How many members can use a key that is never whole; 1 for a whole key.
        threshold: u8,
        /// How many vaults have a share of such a key.
        members: u8,
        /// The members run on TEEs of at least so many vendors.
        vendors: u8,
    }
}

builder! {
    /// A new split secret.
    #[derive(Debug)]
    SecretSpec(name: &'a str)
    paths {
        /// The file to write; by default `keys/NAME.key` in the folder.
        descriptor,
    }
    optional {
        /// The text of a policy; by default only the creator may recover the secret.
        policy: &'a [u8],
        /// For an application: a policy that the team has approved, or an owner's grant.
        grant: &'a [u8],
    }
    plain {
        /// How many shares recover it; by default the anchor's minimum, or 2.
        threshold: u8,
        /// How many vaults take a share; by default two more than the threshold, if there are so many.
        shares: u8,
        /// The shares are on TEEs of at least so many vendors.
        vendors: u8,
    }
}

builder! {
    /// How to recover a split secret.
    #[derive(Debug, Default)]
    SecretOptions()
    paths {}
    optional {
        /// The bytes of the secret's descriptor, if that is not in the folder.
        descriptor: &'a [u8],
        /// The time for the requests for shares.
        timeout: Duration,
    }
    plain {
        /// Signed requests for the operation `export`.
        approvals: &'a [String],
    }
}

builder! {
    /// One operation with all its parameters.
    Call(operation: Operation)
    paths {}
    optional {
        /// Such as `pss_sha256`, `oaep_sha512` or `bip340`; see pleiad/sdk.h.
        scheme: &'a str,
        /// A BIP-32 derivation path.
        path: &'a str,
        /// The time for this call; by default the client's.
        timeout: Duration,
        /// For [`crate::Key::request_approval`]: why the request is made.
        reason: &'a str,
    }
    plain {
        /// The input.
        data: &'a [u8],
        /// The signature or tag to verify.
        proof: &'a [u8],
        /// The key version to use; by default the newest.
        version: u32,
        /// With ECDSA and RSA, the input is a digest.
        digest: bool,
        /// Data that a blob authenticates but does not contain.
        context: &'a [u8],
        /// Use plain AES-GCM instead of a blob.
        plain_gcm: bool,
        /// With plain AES-GCM, the IV of a key of type `aes256_gcm_caller_iv`. Never repeat one.
        iv: &'a [u8],
        /// A rotation adds no version, and retires those below this one.
        min_version: u32,
        /// Signed requests for exactly this call.
        approvals: &'a [String],
    }
}
