import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isMet, type Need, type Requirement, REQUIREMENTS, type Source } from '../support/needs/requirements.ts';
import { TOOLS } from '../support/needs/tools-folder.ts';
import { shorten } from './reporter.ts';

const INSTALL_MS = 15 * 60_000;

/** Each gets the packages as arguments. Debian's come first, because they include what makes virtual environments. */
const INSTALLERS: Readonly<Record<Source, string>> = {
  apt: 'apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends "$@"',
  npm: 'npm install --prefix . --ignore-scripts --no-audit --no-fund "$@"',
  pip: '{ test -x python/bin/pip || python3 -m venv --clear python; } && python/bin/pip install --quiet "$@"',
  conda: 'micromamba create --yes --prefix "$PWD/conda" --channel conda-forge "$@"',
};

/** The folders that these programs are in have others, such as `python`, which must not come first on the PATH. */
const LINKED = [
  'python/bin/tox',
  'python/bin/nox',
  'conda/bin/weed',
  'conda/bin/minio',
  'conda/bin/cargo-nextest',
  'conda/bin/gitea',
  'conda/bin/helm',
  'conda/bin/ccache',
  'conda/bin/sccache',
];

/**
 * Installs what the system tests need: Debian's packages for what is missing, and fixed versions of everything else.
 * @returns whether all installers succeeded
 */
export function installPrograms(): boolean {
  mkdirSync(join(TOOLS, 'bin'), { recursive: true });
  const results = Object.entries(INSTALLERS).map(([source, script]) => install(source as Source, script));
  for (const path of LINKED) {
    const link = join(TOOLS, 'bin', basename(path));
    rmSync(link, { force: true });
    symlinkSync(join(TOOLS, path), link);
  }
  return results.every(Boolean);
}

function install(source: Source, script: string): boolean {
  const all = Object.entries<Requirement>(REQUIREMENTS).filter(([, { packages }]) => packages?.[source] !== undefined);
  const wanted = source === 'apt' ? all.filter(([need]) => !isMet(need as Need)) : all;
  const names = [...new Set(wanted.flatMap(({ 1: { packages } }) => packages?.[source]?.split(' ') ?? []))];
  if (names.length === 0) return true;
  if (source === 'apt' && process.getuid?.() !== 0) {
    console.log(`Run as root: apt-get install --no-install-recommends ${names.join(' ')}`);
    return false;
  }
  console.log(`Installing with ${source}: ${names.join(' ')}`);
  const options = { cwd: TOOLS, encoding: 'utf8', timeout: INSTALL_MS, maxBuffer: Infinity } as const;
  const { status, stdout, stderr } = spawnSync('/bin/sh', ['-c', script, 'sh', ...names], options);
  if (status !== 0) console.log(`FAILED:\n${shorten((stdout + stderr).trimEnd().split('\n')).join('\n')}`);
  return status === 0;
}
