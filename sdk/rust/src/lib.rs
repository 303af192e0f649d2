//! Keys and secrets in Pleiad's vaults, through libpleiad.
//!
//! A [`Client`] and its [`Key`]s may be shared between threads, and their calls block. They do not survive a
//! fork: the child opens its own client.
#![warn(missing_docs, unsafe_op_in_unsafe_fn)]

mod client;
mod error;
mod ffi;
mod key;
mod management;
mod native;
mod options;
mod secret;

pub use client::Client;
pub use error::{Error, Result};
pub use key::{Format, Key, Operation, Output};
pub use management::{Review, Vault};
pub use options::{Call, Config, KeySpec, SecretOptions, SecretSpec};
pub use secret::Secret;
pub use serde_json::{json, Value};
