import { execFileSync } from 'node:child_process';
import { existsSync, globSync, utimesSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { manifest, WITH_PATHS } from './crates.ts';

/** A build script that fails if it finds its own output or the program of an earlier run. */
const ONCE = `fn main() {
  let out = std::path::PathBuf::from(std::env::var("OUT_DIR").unwrap());
  assert!(!out.ancestors().any(|folder| folder.join("two").is_file()));
  std::fs::create_dir(out.join("generated")).unwrap();
  println!("cargo:rerun-if-changed=build.rs");
}`;

const CARGO_FOLDER = process.env['PATH']!.split(':').find((folder) => existsSync(join(folder, 'cargo')));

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

  it.each([
    { name: 'an uploaded target', folder: 'target', command: ['sh', 'run'], isBuilt: true },
    { name: 'an uploaded folder of another name', folder: 'out', command: ['cargo', 'test'], isBuilt: true },
    { name: 'a new folder of another name', folder: 'out', command: ['cargo', 'test'], isBuilt: false },
    {
      name: 'the target of a manifest',
      folder: 'target',
      command: ['cargo', 'test', '--manifest-path=app/Cargo.toml'],
    },
    { name: 'the target of `-m`', folder: 'target', command: ['cargo', 'test', '-m', 'app/Cargo.toml'] },
  ])('starts the current program in $name', { timeout: 300_000 }, async ({ folder, command, isBuilt }) => {
    const root = command.length > 2 ? 'app/' : '';
    const project = await projectFolder({
      run: 'cargo test',
      [`${root}Cargo.toml`]: manifest('app'),
      [`${root}src/main.rs`]: 'fn main() {}',
      [`${root}tests/cli.rs`]: `#[test] fn runs() {
        assert_eq!(std::process::Command::new("${folder}/debug/app").status().unwrap().code(), Some(7)) }`,
      ...(folder !== 'target' && { '.cargo/config.toml': `build.target-dir = "${folder}"` }),
    });
    if (isBuilt) execFileSync('cargo', ['build', '--quiet'], { cwd: project.path });
    project.write({ [`${root}src/main.rs`]: 'fn main() { std::process::exit(7) }' });
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: (await projectFolder({})).path };
    const flags = ['-C', project.path, '--local', '--no-history', '--retries', '0'];
    const { code, stdout, stderr } = await startHere(['test', ...flags, '--', ...command], env).ended;
    expect(code, stdout + stderr).toBe(0);
    expect(globSync('.quorate-test/attachments/**/debug', { cwd: project.path })).toEqual([]);
  });

  it.each([
    ['cargo test && true', null],
    ['cargo test >log', null],
    ['cargo test && true', 'CARGO_TARGET_DIR'],
    ['cargo test >log', 'CARGO_TARGET_DIR'],
    ['cargo test && true', 'CARGO_BUILD_BUILD_DIR'],
    ['cd src && cargo test --manifest-path ../Cargo.toml --color=never >log', 'CARGO_BUILD_BUILD_DIR'],
    [`export PATH="${CARGO_FOLDER}:$PATH"; cargo test`, 'CARGO_TARGET_DIR'],
  ])('shares no paths with another copy in `%s`, with %s outside', { timeout: 300_000 }, async (run, variable) => {
    const project = await projectFolder({ ...WITH_PATHS, run });
    const cache = (await projectFolder({})).path;
    const target = variable === null ? {} : { [variable]: join(cache, 'target') };
    const runAlone = () =>
      execFileSync('cargo', ['test', '-q'], { cwd: project.path, env: { ...process.env, ...target } });
    runAlone();
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: cache, ...target };
    const args = ['test', '-C', project.path, '--local', '--no-history', '--retries', '0', '--', 'sh', 'run'];
    const { code, stdout, stderr } = await startHere(args, env).ended;
    expect(code, stdout + stderr).toBe(0);
    runAlone();
  });

  it.each([null, 'CARGO_TARGET_DIR'])(
    'tests a subfolder for Python, with %s outside',
    { timeout: 300_000 },
    async (variable) => {
      const crate = Object.entries(WITH_PATHS).map(([path, text]) => [`rust/two/${path}`, text]);
      const script = 'import subprocess; subprocess.run(["cargo", "test"], cwd="rust/two", check=True)';
      const project = await projectFolder({ ...Object.fromEntries(crate), 'run.py': script });
      const cache = (await projectFolder({})).path;
      const target = variable === null ? {} : { [variable]: join(cache, 'target') };
      const runAlone = () =>
        execFileSync('python3', ['run.py'], { cwd: project.path, env: { ...process.env, ...target }, stdio: 'pipe' });
      runAlone();
      const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: cache, ...target };
      const args = ['test', '-C', project.path, '--local', '--no-history', '--retries', '0', '--', 'python3', 'run.py'];
      const { code, stdout, stderr } = await startHere(args, env).ended;
      expect(code, stdout + stderr).toBe(0);
      runAlone();
    },
  );

  it.each(['ln -s "$SAVED" target', 'cargo check && rm -r target && cp -R "$SAVED" target'])(
    'does not test what `%s` restores',
    { timeout: 300_000 },
    async (restore) => {
      const project = await projectFolder({
        ...WITH_PATHS,
        run: `cargo --version && ${restore} && cargo test && true`,
      });
      const cache = (await projectFolder({})).path;
      const saved = join(cache, 'target');
      execFileSync('cargo', ['test', '-q', '--target-dir', saved], { cwd: project.path });
      const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: cache, SAVED: saved };
      const args = ['test', '-C', project.path, '--local', '--no-history', '--retries', '0', '--', 'sh', 'run'];
      const { code, stdout, stderr } = await startHere(args, env).ended;
      expect(code, stdout + stderr).toBe(0);
    },
  );

  it('does not test an uploaded build of a sibling folder', { timeout: 300_000 }, async () => {
    const crate = Object.entries(WITH_PATHS).map(([path, text]) => [`rust/${path}`, text]);
    const script = 'import subprocess; subprocess.run(["cargo", "test"], cwd="../rust", check=True)';
    const project = await projectFolder({ ...Object.fromEntries(crate), 'e2e/run.py': script });
    const folder = join(project.path, 'e2e');
    execFileSync('git', ['init', '-q'], { cwd: project.path });
    execFileSync('python3', ['run.py'], { cwd: folder, stdio: 'pipe' });
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: (await projectFolder({})).path };
    const args = ['test', '-C', folder, '--local', '--no-history', '--retries', '0', '--', 'python3', 'run.py'];
    const { code, stdout, stderr } = await startHere(args, env).ended;
    expect(code, stdout + stderr).toBe(0);
  });

  it('keeps what the script has built for its tests', { timeout: 300_000 }, async () => {
    const project = await projectFolder({ ...WITH_PATHS, 'build.rs': ONCE, run: 'cargo build && cargo test' });
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: (await projectFolder({})).path };
    const args = ['test', '-C', project.path, '--local', '--no-history', '--retries', '0', '--', 'sh', 'run'];
    const { code, stdout, stderr } = await startHere(args, env).ended;
    expect(code, stdout + stderr).toBe(0);
  });

  it('leaves no paths of the copy in an outside folder after a retry', { timeout: 300_000 }, async () => {
    const project = await projectFolder({ ...WITH_PATHS, run: 'cargo build --tests && false' });
    const cache = (await projectFolder({})).path;
    const target = { CARGO_TARGET_DIR: join(cache, 'target') };
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: cache, ...target };
    const args = ['test', '-C', project.path, '--local', '--no-history', '--retries', '1', '--', 'sh', 'run'];
    expect((await startHere(args, env).ended).code).toBe(1);
    execFileSync('cargo', ['test', '-q'], { cwd: project.path, env: { ...process.env, ...target } });
  });

  it('does not retry with the tests that were uploaded', { timeout: 300_000 }, async () => {
    const project = await projectFolder({ run: 'cargo test', 'Cargo.toml': manifest('app') });
    project.write({ 'src/main.rs': 'fn main() {} #[test] fn works() {}' });
    execFileSync('cargo', ['test', '--quiet'], { cwd: project.path });
    project.write({ 'src/main.rs': 'fn main() {} #[test] fn works() { panic!() }' });
    utimesSync(join(project.path, 'src/main.rs'), 1e9, 1e9);
    const env = { PATH: process.env['PATH']!, HOME: homedir(), XDG_CACHE_HOME: (await projectFolder({})).path };
    const args = ['test', '-C', project.path, '--local', '--no-history', '--workers', '1', '--', 'sh', 'run'];
    expect((await startHere(args, env).ended).code).toBe(1);
  });
});
