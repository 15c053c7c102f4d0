import { utimesSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../support/command-line/command-here.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { needs } from '../support/needs/needs.ts';

const manifest = (name: string): string => `[package]\nname = "${name}"\nversion = "0.1.0"\nedition = "2021"\n`;

const LIBRARY = `/// \`\`\`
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

function read(_folder: string, output: string): readonly string[] {
  const failed = new Set(Array.from(output.matchAll(/^---- (.+) stdout ----$/gm), ([, name]) => name));
  const cases = output.matchAll(/^test (.+?)(?: - should panic)? \.\.\. (ignored)?/gm);
  return [
    ...Array.from(cases, ([, name, off]) => `${name} ${off ? 'skipped' : failed.has(name) ? 'failed' : 'passed'}`),
    ...(output.includes('--test own`') ? ['one tests/own.rs failed'] : []),
  ];
}

/** It fails if it finds its own output or the program of an earlier run. */
const ONCE = `fn main() {
  let out = std::path::PathBuf::from(std::env::var("OUT_DIR").unwrap());
  assert!(!out.join("../../../two").exists());
  std::fs::create_dir(out.join("generated")).unwrap();
  println!("cargo:rerun-if-changed=build.rs");
}`;

const WITH_PATHS = { 'Cargo.toml': manifest('two'), 'src/main.rs': 'fn main() {}', 'tests/paths.rs': PATHS };

describe('with Cargo', needs('cargo'), () => {
  compareWithFramework('cargo test in a workspace with planted failures', {
    files: {
      'Cargo.toml': '[workspace]\nmembers = ["one"]\nresolver = "2"\n',
      '.cargo/config.toml': `[env]\nCONFIGURED = "it's"\n`,
      'one/Cargo.toml': `${manifest('one')}[[test]]\nname = "own"\nharness = false\n`,
      'one/src/lib.rs': LIBRARY,
      'one/tests/own.rs': 'fn main() { std::process::exit(3) }',
    },
    command: ['cargo', 'test', '--workspace', '--no-fail-fast', '--', '--skip', 'excluded', '--test-threads=1'],
    flags: ['--retries', '1'],
    reference: { read },
    ends: 'failed',
  });

  it('never tests the code or the paths of an earlier run', { timeout: 300_000 }, async () => {
    const [project, cache] = [await projectFolder(WITH_PATHS), await projectFolder({})];
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: cache.path };
    const codeWith = async (exitCode: number) => {
      project.write({ 'src/main.rs': `fn main() { std::process::exit(${exitCode}) }` });
      project.write({ 'build.rs': ONCE });
      utimesSync(join(project.path, 'src/main.rs'), 1e9, 1e9);
      const flags = ['-C', project.path, '--local', '--no-history', '--workers', '1', '--retries', '0'];
      return (await startHere(['test', ...flags, '--', 'cargo', 'test', '--test', 'paths'], env).ended).code;
    };
    expect([await codeWith(1), await codeWith(0)]).toEqual([1, 0]);
  });
});

describe('with cargo-nextest', needs('cargo', 'nextest'), () => {
  compareWithFramework('cargo nextest with planted failures', {
    files: { ...WITH_PATHS, 'src/lib.rs': LIBRARY },
    command: ['cargo', 'nextest', 'run', '--no-fail-fast', '-P', 'default', '-E', 'not test(excluded)'],
    flags: ['--retries', '1'],
    reference: {
      args: ['--color', 'never', '--final-status-level', 'none', '--status-level', 'skip'],
      read: (_folder, output) =>
        Array.from(output.matchAll(/^ +(PASS|FAIL|SKIP) \[.* (\S+)(?<!excluded)$/gm), ([, status, name]) => {
          return `${name} ${status === 'PASS' ? 'passed' : status === 'SKIP' ? 'skipped' : 'failed'}`;
        }),
    },
    ends: 'failed',
  });
});
