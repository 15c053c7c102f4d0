import { utimesSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { WITH_PATHS } from './crates.ts';

/** A build script that fails if it finds its own output or the program of an earlier run. */
const ONCE = `fn main() {
  let out = std::path::PathBuf::from(std::env::var("OUT_DIR").unwrap());
  assert!(!out.ancestors().any(|folder| folder.join("two").is_file()));
  std::fs::create_dir(out.join("generated")).unwrap();
  println!("cargo:rerun-if-changed=build.rs");
}`;

describe('with Cargo', needs('cargo'), () => {
  it('never tests the code or the paths of an earlier run', { timeout: 300_000 }, async () => {
    const project = await projectFolder(WITH_PATHS);
    const cache = await projectFolder({});
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: cache.path };
    const codeWith = async (exitCode: number) => {
      project.write({ 'src/main.rs': `fn main() { std::process::exit(${exitCode}) }` });
      project.write({ 'build.rs': ONCE });
      utimesSync(join(project.path, 'src/main.rs'), 1e9, 1e9);
      const flags = ['-C', project.path, '--local', '--no-history', '--workers', '1', '--retries', '0'];
      return (await startHere(['test', ...flags, '--', 'cargo', 'test', '--test', 'paths'], env).ended).code;
    };
    expect(await codeWith(1)).toBe(1);
    expect(await codeWith(0)).toBe(0);
  });
});
