//! An attested application. Run it once with the argument `create` to create its key.
use pleiad::{Client, Config, KeySpec};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(Config::new().folder(".pleiad/app").anchor("anchor.json").attested(true))?;
    if std::env::args().nth(1).as_deref() == Some("create") {
        let policy = std::fs::read("billing-encryption.json")?;
        client.create_key(KeySpec::new("orders", "aes256_gcm").grant(&policy))?;
    }
    let key = client.open_key("orders")?;
    let blob = key.encrypt(b"two coffees", b"order 17")?;
    println!("{}", String::from_utf8_lossy(&key.decrypt(&blob, b"order 17")?));
    Ok(())
}
