//! Conversions to and from the types of C, and the ownership of its objects.
use crate::ffi::{self, Bytes, Handle, Status, Text};
use crate::{Error, Output, Result, Secret};
use std::ffi::{CStr, CString, OsStr};
use std::os::unix::ffi::OsStrExt;
use std::time::Duration;
use std::{process, ptr, slice};

/// A client or key of libpleiad.
#[derive(Debug)]
pub struct Owned {
    handle: Handle,
    free: unsafe extern "C" fn(Handle),
    pid: u32,
}

// SAFETY: libpleiad lets any number of threads use a client and its keys at once, and any thread close them.
unsafe impl Send for Owned {}
unsafe impl Sync for Owned {}

impl Owned {
    /// # Safety
    /// `open` must return the status of a function that stores an object which `free` closes.
    pub unsafe fn new(free: unsafe extern "C" fn(Handle), open: impl FnOnce(&mut Handle) -> Status) -> Result<Self> {
        let mut handle = ptr::null_mut();
        unsafe { check(open(&mut handle)) }?;
        Ok(Self { handle, free, pid: process::id() })
    }

    /// A child process lacks the thread that libpleiad would wait for.
    pub fn get(&self) -> Result<Handle> {
        if self.pid != process::id() {
            return Err(Error::invalid("the client was opened before a fork; open a new one"));
        }
        Ok(self.handle)
    }
}

impl Drop for Owned {
    fn drop(&mut self) {
        if let Ok(handle) = self.get() {
            // SAFETY: every call borrows `self`, so none is in progress.
            unsafe { (self.free)(handle) }
        }
    }
}

/// # Safety
/// `text` must point to a C string.
pub unsafe fn string(text: Text) -> String {
    unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned()
}

/// # Safety
/// `status` must be that of this thread's last call of libpleiad.
pub unsafe fn check(status: Status) -> Result<()> {
    unsafe {
        if ffi::pl_ok(status) {
            return Ok(());
        }
        Err(Error {
            code: string(ffi::pl_error_name(status)),
            kind: string(ffi::pl_error_class(status)),
            message: string(ffi::pl_error_message(status, ffi::pl_hsm_detail())),
        })
    }
}

/// # Safety
/// `call` must return the status of a function that stores a `pl_hsm_result`.
pub unsafe fn output(call: impl FnOnce(&mut Handle) -> Status) -> Result<Output> {
    let (mut result, mut n) = (ptr::null_mut(), 0);
    unsafe {
        check(call(&mut result))?;
        let p = ffi::pl_hsm_result_bytes(result, &mut n);
        let data = Secret(slice::from_raw_parts(p, n).to_vec().into());
        let output = Output { data, version: ffi::pl_hsm_result_version(result) };
        ffi::pl_hsm_result_free(result);
        Ok(output)
    }
}

/// Owns the C strings of one call. Their addresses stay valid until it is dropped.
#[derive(Default)]
pub struct Strings(Vec<Vec<u8>>);

impl Strings {
    pub fn add(&mut self, value: impl AsRef<OsStr>) -> Result<Text> {
        let text = CString::new(value.as_ref().as_bytes())
            .map_err(|_| Error::invalid("a name or path contains a NUL character"))?;
        self.0.push(text.into_bytes_with_nul());
        Ok(self.0[self.0.len() - 1].as_ptr().cast())
    }

    pub fn optional(&mut self, value: Option<impl AsRef<OsStr>>) -> Result<Text> {
        value.map_or(Ok(ptr::null()), |value| self.add(value))
    }
}

pub fn bytes(value: &[u8]) -> Bytes {
    Bytes { p: if value.is_empty() { ptr::null() } else { value.as_ptr() }, n: value.len() }
}

/// Only `None` selects the default, so that an empty policy file does not.
pub fn document(value: Option<&[u8]>) -> Result<Bytes> {
    match value {
        Some([]) => Err(Error::invalid("a policy, grant or descriptor is empty")),
        _ => Ok(bytes(value.unwrap_or_default())),
    }
}

pub fn list(values: &[String]) -> Vec<Bytes> {
    values.iter().map(|value| bytes(value.as_bytes())).collect()
}

/// Zero selects the default.
pub fn milliseconds(value: Option<Duration>) -> u32 {
    value.map_or(0, |value| value.as_millis().clamp(1, i32::MAX as u128) as u32)
}
