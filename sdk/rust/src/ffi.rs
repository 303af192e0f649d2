//! The declarations of `pleiad/sdk.h`. A struct that starts with its size may leave out later members.
use std::os::raw::{c_char, c_int, c_void};

pub type Text = *const c_char;
pub type Status = *const c_void;
pub type Handle = *mut c_void;

#[repr(C)]
pub struct Bytes {
    pub p: *const u8,
    pub n: usize,
}

#[repr(C)]
pub struct AppConfig {
    pub tee: Text,
    pub must_attest: bool,
    pub no_tee: bool,
    pub collateral: Text,
    pub root: Handle,
    pub roots: usize,
    pub client_key: Text,
    pub owner_key: Text,
    pub token: Text,
}

#[repr(C)]
pub struct HsmConfig {
    pub size: usize,
    pub folder: Text,
    pub anchor: Text,
    pub measured_anchor: bool,
    pub as_owner: bool,
    pub app: *const AppConfig,
    pub place: Handle,
    pub places: usize,
    pub connections: u32,
    pub deadline_ms: u32,
    pub give_up: Handle,
    pub give_up_arg: Handle,
    pub patience_ms: u32,
    pub parallel_values: u32,
}

#[repr(C)]
pub struct HsmKeySpec {
    pub size: usize,
    pub name: Text,
    pub r#type: Text,
    pub policy: Bytes,
    pub owner_name: Text,
    pub grant: Bytes,
    pub descriptor: Text,
    pub vault: Text,
    pub exportable: bool,
    pub fault_check: bool,
    pub auto_migrate: bool,
    pub replicas: usize,
    pub threshold: usize,
    pub members: usize,
    pub vendors: usize,
}

#[repr(C)]
pub struct HsmOptions {
    pub size: usize,
    pub version: u32,
    pub digest: bool,
    pub bip340: bool,
    pub path: Text,
    pub context: Bytes,
    pub plain_gcm: bool,
    pub min_version: u32,
    pub approval: *const Bytes,
    pub approvals: usize,
    pub deadline_ms: u32,
    pub scheme: Text,
    pub key_id: bool,
    pub iv: Bytes,
    pub reason: Text,
}

#[repr(C)]
pub struct HsmCall {
    pub op: c_int,
    pub data: Bytes,
    pub proof: Bytes,
    pub options: *const HsmOptions,
}

#[repr(C)]
pub struct HsmSecretSpec {
    pub size: usize,
    pub name: Text,
    pub policy: Bytes,
    pub grant: Bytes,
    pub descriptor: Text,
    pub threshold: usize,
    pub shares: usize,
    pub vendors: usize,
}

#[repr(C)]
pub struct HsmSecretOptions {
    pub size: usize,
    pub descriptor: Bytes,
    pub deadline_ms: u32,
    pub approval: *const Bytes,
    pub approvals: usize,
}

#[cfg_attr(feature = "sim", link(name = "pleiad-sim"))]
#[cfg_attr(not(feature = "sim"), link(name = "pleiad"))]
extern "C" {
    pub fn pl_hsm_open(out: &mut Handle, config: &HsmConfig) -> Status;
    pub fn pl_hsm_close(hsm: Handle);
    pub fn pl_hsm_key_add(out: &mut Handle, hsm: Handle, spec: &HsmKeySpec) -> Status;
    pub fn pl_hsm_key_keep(out: &mut Handle, parent: Handle, call: &HsmCall, spec: &HsmKeySpec) -> Status;
    pub fn pl_hsm_key_get(out: &mut Handle, hsm: Handle, name: Text) -> Status;
    pub fn pl_hsm_key_load(out: &mut Handle, hsm: Handle, descriptor: *const u8, n: usize, name: Text) -> Status;
    pub fn pl_hsm_owner_key(out: &mut Handle, hsm: Handle, grant: Bytes, descriptor: Bytes) -> Status;
    pub fn pl_hsm_key_descriptor(key: Handle, n: &mut usize) -> *const u8;
    pub fn pl_hsm_key_type(key: Handle) -> Text;
    pub fn pl_hsm_key_close(key: Handle);
    pub fn pl_hsm_run(key: Handle, call: &HsmCall, out: &mut Handle) -> Status;
    pub fn pl_hsm_verify_any(key: Handle, call: &HsmCall, out: &mut Handle) -> Status;
    pub fn pl_hsm_approval_request(
        key: Handle,
        calls: &HsmCall,
        n: usize,
        requester: *const u8,
        life_s: i64,
        out: &mut Handle,
    ) -> Status;
    pub fn pl_hsm_public_key(key: Handle, format: c_int, options: *const HsmOptions, out: &mut Handle) -> Status;
    pub fn pl_hsm_signature_encode(key: Handle, format: c_int, signature: Bytes, out: &mut Handle) -> Status;
    pub fn pl_hsm_secret_create(hsm: Handle, spec: &HsmSecretSpec, secret: Bytes) -> Status;
    pub fn pl_hsm_secret_recover(hsm: Handle, name: Text, options: &HsmSecretOptions, out: &mut Handle) -> Status;
    pub fn pl_hsm_secret_given(hsm: Handle, name: Text, deadline_ms: u32, out: &mut Handle) -> Status;
    pub fn pl_hsm_manage(hsm: Handle, action: Text, arguments: Bytes, out: &mut Handle) -> Status;
    pub fn pl_hsm_result_bytes(result: Handle, n: &mut usize) -> *const u8;
    pub fn pl_hsm_result_version(result: Handle) -> u32;
    pub fn pl_hsm_result_free(result: Handle);
    pub fn pl_ok(status: Status) -> bool;
    pub fn pl_error_name(status: Status) -> Text;
    pub fn pl_error_class(status: Status) -> Text;
    pub fn pl_error_message(status: Status, detail: Text) -> Text;
    pub fn pl_hsm_detail() -> Text;
}

pub const OPENSSL_INIT_NO_ATEXIT: u64 = 0x0008_0000;

#[link(name = "crypto")]
extern "C" {
    pub fn OPENSSL_init_crypto(options: u64, settings: *const c_void) -> c_int;
}
