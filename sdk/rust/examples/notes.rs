//! Keeps a note under a key that Alice owns. Run it once with the argument `enrol`.
use pleiad::{Client, Config};
use std::{fs, io::Write};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(Config::new().folder(".pleiad/app").anchor("anchor.json").attested(true))?;
    let grant = fs::read_to_string("alice.grant")?; // a real service receives it from Alice
    if std::env::args().nth(1).as_deref() == Some("enrol") {
        let key = client.create_owner_key(&grant)?;
        fs::File::options().write(true).create_new(true).open("alice.key")?.write_all(key.descriptor()?)?;
        fs::write("alice.note", key.encrypt(b"dear diary", b"")?)?;
    }
    let key = client.open_owner_key(&grant, &fs::read("alice.key")?)?;
    println!("{}", String::from_utf8_lossy(&key.decrypt(&fs::read("alice.note")?, b"")?));
    Ok(())
}
