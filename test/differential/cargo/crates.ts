export const manifest = (name: string): string => `[package]\nname = "${name}"\nversion = "0.1.0"\nedition = "2021"\n`;

export const LIBRARY = `/// \`\`\`
/// assert_eq!(one::one(), 2);
/// \`\`\`
pub fn one() -> u8 { 1 }
#[cfg(test)] mod tests {
  use std::{env, fs, process::Command, sync::atomic::*};
  static DIRTY: AtomicBool = AtomicBool::new(false);
  #[test] fn a_first() { DIRTY.store(true, Ordering::SeqCst) }
  #[test] fn b_clean() { assert!(!DIRTY.load(Ordering::SeqCst)) }
  #[test] #[should_panic] fn panics() { panic!() }
  #[test] #[should_panic] fn does_not_panic() {}
  #[test] #[ignore = "slow"] fn slow() {}
  #[test] fn excluded() { panic!() }
  #[test] fn noisy() { Command::new("echo").arg("FAILED").status().unwrap(); }
  #[test] fn missing_snapshot() { if fs::read("snap").is_err() { fs::write("snap", "").unwrap(); panic!() } }
  #[test] fn variables() {
    assert_eq!(env::current_dir().unwrap().to_str().unwrap(), env::var("CARGO_MANIFEST_DIR").unwrap());
    assert_eq!(env::var("CARGO_PKG_NAME").unwrap() + &env::var("CONFIGURED").unwrap(), "oneit's");
  }
}`;
const PATHS = `#[test] fn paths() {
  assert_eq!(std::env::current_dir().unwrap().to_str().unwrap(), env!("CARGO_MANIFEST_DIR"));
  assert!(std::process::Command::new(env!("CARGO_BIN_EXE_two")).status().unwrap().success());
}`;

export const WITH_PATHS = { 'Cargo.toml': manifest('two'), 'src/main.rs': 'fn main() {}', 'tests/paths.rs': PATHS };
