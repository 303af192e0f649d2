//! tests/integrations/sdk/story.py runs these in the folder of its reference deployment.
use pleiad::{json, Call, Client, Config, Format, KeySpec, Operation, Result, SecretOptions, SecretSpec};
use std::{fs, thread, time::Duration};

fn open(folder: &str) -> Result<Client> {
    Client::open(Config::new().folder(folder).as_owner(true).timeout(Duration::from_secs(120)))
}

fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap()
}

fn code<T>(result: Result<T>) -> String {
    result.err().expect("it was not refused").code().into()
}

fn signed_by_ben(request: String) -> Result<[String; 1]> {
    let ben = open(".pleiad/ben")?;
    let shown = ben.show_approval(&request)?;
    Ok([ben.sign_approval(&request, shown["statement_sha256"].as_str().unwrap())?])
}

#[test]
fn promotion() -> Result<()> {
    let (ann, key) = (open(".pleiad")?, "billing/orders");
    ann.stage(key, "billing", "billing-v2", &read("v2.profile"))?;
    let review = ann.review(key, "billing-v2")?;
    assert!(ann.promote(&review, &[]).unwrap_err().is_denied());
    ann.promote(&review, &signed_by_ben(ann.request_promotion(&review)?)?)?;
    let logs = ann.audit(key, None)?;
    assert!(logs[0]["entries"].as_array().unwrap().iter().any(|e| e["op"] == "promote" && e["error"].is_null()));
    Ok(())
}

#[test]
fn data_owner() -> Result<()> {
    let (ann, alice) = (open(".pleiad")?, open("alice")?);
    let (first, template, descriptor) = (read("alice.grant"), read("notes-v2.json"), read("alice.key").into_bytes());
    let sign = |who: &Client, draft: &str| {
        who.sign_grant(draft, who.show_grant(draft, None)?["statement_sha256"].as_str().unwrap(), None)
    };
    let draft = ann.amend_grant(&first, Some(&template), None)?;
    let shown = alice.show_grant(&draft, Some(&first))?;
    assert!(shown["serial"] == 2 && shown["changes"].is_string() && shown["readers"][0].is_string());
    assert_eq!(code(sign(&ann, &draft)), "GRANT_OWNER");
    let grant = sign(&alice, &draft)?;
    assert_eq!(ann.apply_grant(&grant, &descriptor)?, 3);
    assert_eq!(code(ann.apply_grant(&first, &descriptor)), "GRANT_OUTDATED");
    assert_eq!(code(ann.open_owner_key(&grant, b"")), "CALL_ARGUMENT");
    fs::write("alice.grant", grant).unwrap();
    let other = sign(&ann, &ann.draft_grant(&template, "note", "aes256_gcm", None)?)?;
    assert_eq!(code(ann.open_owner_key(&other, &descriptor)), "GRANT_OTHER");
    Ok(())
}

#[test]
fn vaults() -> Result<()> {
    let ann = open(".pleiad")?;
    let (listed, registered) = (ann.vaults()?, ann.registry(read(".pleiad/registry").trim())?);
    assert!(listed.len() == 4 && listed.iter().all(|vault| registered.contains(vault)));
    assert_eq!(ann.call_vault(&listed[2], "GET", "/v1/status", None)?["vault_id"], listed[2].id);
    Ok(())
}

#[test]
fn every_type() -> Result<()> {
    let ann = open(".pleiad")?;
    let create = |key_type| ann.create_key(KeySpec::new(key_type, key_type));
    for key_type in ["ed25519", "p256", "p384", "secp256k1", "rsa2048", "rsa3072", "rsa4096", "ml_dsa_65"] {
        let key = match create(key_type) {
            Err(e) if key_type == "ml_dsa_65" && e.code() == "NO_POST_QUANTUM" => continue, // it needs OpenSSL 3.5
            created => created?,
        };
        let signature = key.sign(b"message")?;
        key.verify(b"message", &signature)?;
        assert!(key.verify(b"other", &signature).unwrap_err().is_mismatch());
        assert!(key.verify(b"message", &signature[1..]).unwrap_err().is_mismatch());
        assert_eq!(key.key_type(), key_type);
    }
    let joint = ann.create_key(KeySpec::new("joint-p256", "p256").threshold(2))?;
    joint.verify(b"message", &joint.sign(b"message")?)?;
    for key_type in ["x25519", "p256_ecdh", "p384_ecdh"] {
        let (a, b) = (create(key_type)?, ann.create_key(KeySpec::new(&format!("{key_type}-peer"), key_type))?);
        assert_eq!(*a.agree(&b.public_key(Format::Raw, None)?)?, *b.agree(&a.public_key(Format::Raw, Some(1))?)?);
    }
    let key = ann.create_key(KeySpec::new("kek", "aes256_gcm").threshold(1))?;
    assert_eq!(code(key.decrypt(&key.encrypt(b"", b"one")?, b"two")), "BLOB_CONTEXT");
    let stored = key.store_blob(KeySpec::new("stored", "wrapped_blob"), &key.encrypt(b"text", b"")?, b"", &[])?;
    assert_eq!(*stored.decrypt(b"", b"")?, b"text");
    let key = create("aes256_gcm_caller_iv")?;
    let sealed = key.run(Call::new(Operation::Wrap).data(b"text").plain_gcm(true).iv(&[7; 12]))?;
    assert_eq!((sealed.data.len(), sealed.version), (4 + 16, 1));
    let key = create("hmac_sha256")?;
    let tag = key.mac(b"message")?;
    assert_eq!(key.rotate()?, 2);
    key.verify_mac(b"message", &tag)?;
    assert!(create("bip32_seed")?.derive("m/0'")?.starts_with("xpub"));
    assert_eq!(ann.open_key("p256")?.encode_signature(&[1; 64], Format::Der)?[..2], [0x30, 68]);
    Ok(())
}

#[test]
fn secrets() -> Result<()> {
    let ann = open(".pleiad")?;
    ann.create_secret(SecretSpec::new("password").threshold(3).shares(4), b"a\0b")?;
    assert_eq!(*ann.recover_secret("password", SecretOptions::new())?, b"a\0b");
    assert_eq!(format!("{:?}", ann.recover_secret("password", SecretOptions::new())), "Ok(Secret { .. })");
    assert!(open(".pleiad/ben")?.recover_secret("password", SecretOptions::new()).unwrap_err().is_denied());
    Ok(())
}

#[test]
fn approvals() -> Result<()> {
    let key = open(".pleiad")?.open_key("guarded")?; // it outlives its client's variable
    let call = Call::new(Operation::Sign).data(b"release");
    assert!(key.run(call).unwrap_err().is_denied());
    let signed = signed_by_ben(key.request_approval(call.reason("a test"), None)?)?;
    assert_eq!(key.run(call.approvals(&signed))?.data.len(), 64);
    assert!(key.run(call.approvals(&signed)).is_err());
    Ok(())
}

#[test]
fn wrong_arguments() -> Result<()> {
    let ann = open(".pleiad")?;
    assert_eq!(code(Client::open(Config::new())), "CALL_ARGUMENT");
    assert_eq!(code(ann.open_key("www\0")), "CALL_ARGUMENT");
    assert_eq!(code(ann.create_key(KeySpec::new("new", "p256").policy(b""))), "CALL_ARGUMENT");
    assert_eq!(code(ann.load_key("other", read(".pleiad/keys/www.key").as_bytes())), "ANCHOR_KEY");
    assert!(ann.load_key("www", b"").is_err());
    assert_eq!(code(ann.create_secret(SecretSpec::new("new"), b"")), "SECRET_EMPTY");
    assert_eq!(code(ann.manage("key.freeze", json!([]))), "JSON_TYPE");
    assert_eq!(code(ann.open_key("www")?.sign(&vec![0; 1 << 20])), "INPUT_SIZE");
    Ok(())
}

#[test]
fn threads_and_fork() -> Result<()> {
    extern "C" {
        fn fork() -> i32;
        fn waitpid(pid: i32, status: &mut i32, options: i32) -> i32;
        fn _exit(status: i32) -> !;
    }
    let key = open(".pleiad")?.create_key(KeySpec::new("shared", "aes256_gcm"))?;
    let (child, mut status) = (unsafe { fork() }, -1);
    if child == 0 {
        let accepted = key.encrypt(b"", b"").is_ok();
        drop(key);
        unsafe { _exit(accepted.into()) }
    }
    assert_eq!((unsafe { waitpid(child, &mut status, 0) }, status), (child, 0));
    thread::scope(|scope| {
        for i in 0..64 {
            let key = &key;
            scope.spawn(move || assert_eq!(*key.decrypt(&key.encrypt(&[i], b"").unwrap(), b"").unwrap(), [i]));
        }
    });
    Ok(())
}
