use crate::{json, Client, Error, Result, Value};
use std::fmt;

/// A vault. It is displayed as the argument `vault` of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Vault {
    /// Its id in hex.
    pub id: String,
    /// Its host:port.
    pub endpoint: String,
}

impl fmt::Display for Vault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.id, self.endpoint)
    }
}

/// What a promotion would change.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Review {
    /// The key that it is about.
    pub key: String,
    /// The id of the proposal.
    pub id: String,
    /// The digest of the resulting policy.
    pub seen: String,
    /// Show this to the person who decides. It has the new profile in `document`, and the present ones in `current`.
    pub plan: Value,
}

fn text(object: &Value, name: &str) -> Result<String> {
    object[name].as_str().map(String::from).ok_or_else(|| Error::malformed(name))
}

fn each_vault(mut result: Value) -> Result<Vec<Value>> {
    serde_json::from_value(result["vaults"].take()).map_err(Error::malformed)
}

fn vaults(result: Value) -> Result<Vec<Vault>> {
    each_vault(result)?.iter().map(|v| Ok(Vault { id: text(v, "vault_id")?, endpoint: text(v, "endpoint")? })).collect()
}

/// The common actions of libpleiad-sdk(3). `key` is a key's name, or the path of its descriptor.
impl Client {
    /// Lists the constellation's vaults.
    pub fn vaults(&self) -> Result<Vec<Vault>> {
        vaults(self.manage("vault.list", json!({}))?)
    }

    /// Lists the vaults in a registry whose evidence verifies. They need not belong to this constellation.
    pub fn registry(&self, url: &str) -> Result<Vec<Vault>> {
        vaults(self.manage("registry.list", json!({ "url": url }))?)
    }

    /// Sends one request of the HTTP API to a vault that satisfies the anchor, and returns the JSON response.
    pub fn call_vault(&self, vault: &Vault, method: &str, path: &str, body: Option<Value>) -> Result<Value> {
        let arguments = json!({"vault": vault.to_string(), "method": method, "path": path, "body": body});
        Ok(self.manage("vault.call", arguments)?["body"].take())
    }

    /// Proposes a build of the application `app`, which gives it no access yet.
    pub fn stage(&self, key: &str, app: &str, name: &str, profile: &str) -> Result<()> {
        self.manage("profile.stage", json!({"key": key, "app": app, "name": name, "profile": profile})).map(drop)
    }

    /// Returns what promoting a staged build would change.
    pub fn review(&self, key: &str, name: &str) -> Result<Review> {
        let plan = self.manage("profile.review", json!({"key": key, "name": name}))?["plan"].take();
        Ok(Review { key: key.into(), id: text(&plan, "id")?, seen: text(&plan, "becomes")?, plan })
    }

    /// Returns the request that the rest of the quorum signs.
    pub fn request_promotion(&self, review: &Review) -> Result<String> {
        let arguments = json!({
            "key": review.key, "op": "promote", "name": review.id, "seen": review.seen,
            "document": review.plan["document"],
        });
        text(&self.manage("approval.request", arguments)?, "approval")
    }

    /// Lets the reviewed build use the key. The error is `POLICY_VERSION` if the review is outdated.
    pub fn promote(&self, review: &Review, approvals: &[String]) -> Result<()> {
        let arguments = json!({
            "key": review.key, "name": review.id, "seen": review.seen, "document": review.plan["document"],
            "approvals": approvals,
        });
        self.manage("profile.promote", arguments).map(drop)
    }

    /// Verifies a request and describes it. `display` is the sentence that an approver signs.
    pub fn show_approval(&self, request: &str) -> Result<Value> {
        self.manage("approval.show", json!({ "approval": request }))
    }

    /// Adds this client's signature. `seen` is the `statement_sha256` that [`Self::show_approval`] returned.
    pub fn sign_approval(&self, request: &str, seen: &str) -> Result<String> {
        text(&self.manage("approval.sign", json!({"approval": request, "seen": seen}))?, "approval")
    }

    /// Drafts a data owner's first grant. `owner` is a principal; by default it is this client's key.
    pub fn draft_grant(&self, template: &str, name: &str, key_type: &str, owner: Option<Value>) -> Result<String> {
        let arguments = json!({"policy": template, "name": name, "type": key_type, "owner": owner});
        text(&self.manage("grant.draft", arguments)?, "grant")
    }

    /// Drafts the next grant, with another template or the state `active`, `frozen` or `deleted`.
    pub fn amend_grant(&self, previous: &str, template: Option<&str>, state: Option<&str>) -> Result<String> {
        text(&self.manage("grant.draft", json!({"previous": previous, "policy": template, "state": state}))?, "grant")
    }

    /// Describes a template, draft or grant. Show the owner `decision` and `who_else` before they sign.
    pub fn show_grant(&self, grant: &str, previous: Option<&str>) -> Result<Value> {
        self.manage("grant.show", json!({"grant": grant, "previous": previous}))
    }

    /// Signs with this client's key, or adds a passkey's assertion. `seen` is the `statement_sha256` that
    /// [`Self::show_grant`] returned.
    pub fn sign_grant(&self, draft: &str, seen: &str, assertion: Option<Value>) -> Result<String> {
        text(&self.manage("grant.sign", json!({"grant": draft, "seen": seen, "assertion": assertion}))?, "grant")
    }

    /// Gives the vaults a later grant, and returns how many copies have it. Repeat it after `KEYS_SOME`.
    pub fn apply_grant(&self, grant: &str, descriptor: &[u8]) -> Result<u64> {
        let arguments = json!({"grant": grant, "descriptor": String::from_utf8_lossy(descriptor)});
        self.manage("grant.apply", arguments)?["copies"].as_u64().ok_or_else(|| Error::malformed("copies"))
    }

    /// Returns each vault's newest `entries` for the key, by default 1000. Check each vault's `error` too.
    pub fn audit(&self, key: &str, limit: Option<u32>) -> Result<Vec<Value>> {
        each_vault(self.manage("audit.read", json!({"key": key, "limit": limit}))?)
    }
}
