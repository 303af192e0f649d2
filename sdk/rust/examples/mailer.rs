//! An attested application that reads a token, which its team has given it.
use pleiad::{Client, Config};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(Config::new().folder(".pleiad/app").anchor("anchor.json").attested(true))?;
    let token = client.given_secret("mailer/api-token", None)?;
    println!("the token has {} bytes", token.len());
    Ok(())
}
