//! An attested application, which creates its key when it first runs.
use pleiad::{Client, Config, KeySpec};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(Config::new().folder(".pleiad/app").anchor("anchor.json").attested(true))?;
    let key = match client.open_key("orders") {
        Err(e) if e.is_not_found() => {
            let policy = std::fs::read("billing.json")?;
            client.create_key(KeySpec::new("orders", "aes256_gcm").grant(&policy))?
        }
        opened => opened?,
    };
    let blob = key.encrypt(b"two coffees", b"order 17")?;
    println!("{}", String::from_utf8_lossy(&key.decrypt(&blob, b"order 17")?));
    Ok(())
}
