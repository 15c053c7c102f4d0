import { hash } from 'node:crypto';
import { lstat, readdir, realpath, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { compareText } from '../../../src/base/text.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { RunnerConfig } from './machine.ts';

/** The files and folders that change whenever a distribution's packages or its default programs do. */
const PACKAGE_PATHS = [
  '/etc/os-release',
  '/etc/alternatives',
  '/usr/lib',
  '/var/lib/dpkg/status',
  '/var/lib/rpm/rpmdb.sqlite',
  '/var/lib/rpm/Packages',
  '/var/lib/pacman/local',
  '/lib/apk/db/installed',
  '/nix/store',
  '/gnu/store',
];
/** The settings that programs commonly read. Much else in `/etc` differs between machines, and changes by itself. */
const SETTING_PATHS = [
  '/etc/localtime',
  '/etc/environment',
  '/etc/profile',
  '/etc/ssl/certs',
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/gitconfig',
  '/etc/pip.conf',
  '/etc/npmrc',
  '/etc/maven/settings.xml',
];
/** The folders in which programs are installed or overwritten without a package manager. */
const LOCAL_FOLDERS = ['/usr/bin', '/usr/sbin', '/usr/local', '/opt', '/etc/profile.d'];
/**
 * How much is watched below each of these folders and of the sandbox paths. `programFolders` adds to `folders`.
 * `otherFiles` are examined outside of the folders for programs.
 */
const WATCHED = { folders: 250, programFolders: 250, programs: 5000, otherFiles: 10_000 };
const PROGRAM_FOLDERS: ReadonlySet<string> = new Set(['bin', 'sbin']);
const EXECUTABLE = 0o111;
/** Reproducible builds give all files one time before this, which therefore shows no change. */
const FIXED_TIMES_END_MS = Date.UTC(2001, 0, 1);
const CHECK_EVERY_MS = 10_000;
/** A file can become a program without a change of its folder, so the folders are also listed after this many checks. */
const CHECKS_PER_LISTING = 6;
const IDENTITY_DIGITS = 16;

export interface SystemWatchOptions extends Pick<RunnerConfig, 'sandboxPaths' | 'variables' | 'jobUser'> {
  readonly dataDir: string;
}

/**
 * Identifies the programs that the sandboxes of this machine see, so that a result is not reused after they have
 * changed. Hashing the files would take minutes, so the identity covers the sizes and times of the package databases,
 * and of the upper folders and programs of other installations. Machines from one disk image have the same identity.
 */
export class SystemWatch {
  readonly #options: SystemWatchOptions;
  #paths: readonly string[] = [];
  #identity = '';
  #checksUntilListing = 0;
  #isChecking = false;
  #timer: Repeating | null = null;
  #listener = (): void => {};

  static async open(options: SystemWatchOptions): Promise<SystemWatch> {
    const watch = new SystemWatch(options);
    await watch.check();
    watch.#timer = every(CHECK_EVERY_MS, () => void watch.check()).unref();
    return watch;
  }

  private constructor(options: SystemWatchOptions) {
    this.#options = options;
  }

  get identity(): string {
    return this.#identity;
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** Updates the identity. A new entry changes the time of its folder, so most checks need not list the folders. */
  async check(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    this.#checksUntilListing -= 1;
    if (this.#checksUntilListing <= 0 || (await this.#identify()) !== this.#identity) await this.#list();
    this.#isChecking = false;
  }

  async #list(): Promise<void> {
    const { sandboxPaths, dataDir } = this.#options;
    const below = await Promise.all([...LOCAL_FOLDERS, ...sandboxPaths].map((root) => upperPaths(root, dataDir)));
    this.#paths = [...PACKAGE_PATHS, ...SETTING_PATHS, ...below.flat()];
    const before = this.#identity;
    this.#identity = await this.#identify();
    // An installation may still be under way, and have added a file just after its folder was listed.
    this.#checksUntilListing = this.#identity === before ? CHECKS_PER_LISTING : 1;
    if (this.#identity !== before) this.#listener();
  }

  /** Reads one path at a time, so that a file system that hangs occupies only one thread of the pool. */
  async #identify(): Promise<string> {
    const { variables = {}, jobUser } = this.#options;
    const lines = [JSON.stringify([variables, jobUser, process.getuid?.(), process.env['PATH']])];
    for (const path of this.#paths) {
      // A path that cannot be read is absent for sandboxes too.
      const own = await lstat(path).catch(() => null);
      const isLink = own?.isSymbolicLink() === true;
      // A link that leads nowhere is absent too.
      const found = isLink ? await stat(path).catch(() => null) : own;
      if (found === null) continue;
      // The path may have been removed meanwhile, which the next check notices.
      const target = isLink ? await realpath(path).catch(() => path) : path;
      // The ctime differs between machines, so it counts only where neither the mtime nor a link names the version.
      const time = found.mtimeMs < FIXED_TIMES_END_MS && !isLink ? found.ctimeMs : found.mtimeMs;
      lines.push(`${path} ${target} ${found.mode} ${time} ${found.isFile() ? found.size : ''}`);
    }
    return hash('sha256', lines.join('\n')).slice(0, IDENTITY_DIGITS);
  }
}

/**
 * Returns a path, the nearest folders below it, and the programs in those folders. Programs are watched because
 * overwriting one does not change the time of its folder.
 */
async function upperPaths(root: string, dataDir: string): Promise<readonly string[]> {
  const folders = [root];
  const programs: string[] = [];
  let examined = 0;
  // The loop also visits the folders that it adds.
  for (const folder of folders) {
    // A file has no entries, and neither has a folder that sandboxes cannot read.
    const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
    const hasPrograms = folder === root || PROGRAM_FOLDERS.has(basename(folder));
    for (const entry of entries.toSorted((a, b) => compareText(a.name, b.name))) {
      const path = join(folder, entry.name);
      if (path === dataDir) continue;
      const isForPrograms = PROGRAM_FOLDERS.has(entry.name);
      if (entry.isDirectory() || (isForPrograms && entry.isSymbolicLink())) {
        if (folders.length < WATCHED.folders + (isForPrograms ? WATCHED.programFolders : 0)) folders.push(path);
      } else if (hasPrograms) programs.push(path);
      else if ((examined += 1) <= WATCHED.otherFiles && (await isExecutable(path))) programs.push(path);
    }
  }
  return [...folders, ...programs.slice(0, WATCHED.programs)];
}

async function isExecutable(path: string): Promise<boolean> {
  // A file that cannot be examined cannot be run either.
  const found = await stat(path).catch(() => null);
  return found !== null && found.isFile() && (found.mode & EXECUTABLE) !== 0;
}
