//! Shares the key `load` of PLEIAD_HOME between 64 threads, for bench/run. For each number on its input, every thread
//! wraps so many times, and then it prints a line.
use pleiad::{Client, Config};
use std::{env, io, thread};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let key = Client::open(Config::new().folder(&env::var("PLEIAD_HOME")?).as_owner(true))?.open_key("load")?;
    for line in io::stdin().lines() {
        let calls: u32 = line?.parse()?;
        thread::scope(|scope| {
            for _ in 0..64 {
                scope.spawn(|| (0..calls).for_each(|_| drop(key.encrypt(&[0; 32], b"").unwrap())));
            }
        });
        println!("done");
    }
    Ok(())
}
