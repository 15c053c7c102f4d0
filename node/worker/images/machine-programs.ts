import { constants, existsSync, realpathSync, type Stats } from 'node:fs';
import { chmod, copyFile, lstat, mkdir, open, readdir, readlink, symlink, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { OPEN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import { readTool, runTool } from '../../platform/run-tool.ts';
import { findCommand } from '../../runner/index.ts';
import { addPortablePrograms, type CopiedProgram } from './portable-programs.ts';

/**
 * The PATH of a helper. The packaged programs come first, because those in /usr/local are often wrappers that need more
 * than can be copied.
 */
export const HELPER_PATH = '/usr/bin:/bin:/usr/local/bin';

const words = (text: string): readonly string[] => text.split(/\s+/);

/** The programs that a helper can rely on. */
const REQUIRED_PROGRAMS = words('sh cat chmod cp date find ln mkdir mv readlink rm rmdir sort stat touch');
/** Git and what it runs, and the usual commands of hooks that configure it. */
const OPTIONAL_PROGRAMS = words(`awk base64 basename bash curl cut dirname echo env expr false git git-lfs grep head id
  ls mktemp printf sed sleep ssh ssh-add ssh-agent ssh-keygen ssh-keyscan tail tee test tr true uname wc xargs`);
/** The programs with which the runner process passes on the variables of a helper. */
const PROGRAMS_OF_RUNNER = words('awk od');
/** The commands to copy from the folder of `git --exec-path`. The others that a fetch needs are built into git. */
const GIT_COMMANDS = words(`git git-credential-store git-remote-http git-remote-https git-sh-i18n git-sh-i18n--envsubst
  git-sh-setup git-submodule`);
/** The libraries that glibc before version 2.34 loads from its own folder to look up names. */
const NAME_LIBRARIES = words('libnss_dns.so.2 libnss_files.so.2 libresolv.so.2');
/** Matches the path of the dynamic loader of glibc or musl. */
const LOADER = /\/ld(?:64|-[^/]+)\.so[.\d]*$/;

/** The certificate authorities and the settings of TLS, where the distributions have them. */
const TLS_SETTINGS =
  words(`/etc/ssl/certs /etc/ssl/cert.pem /etc/ssl/openssl.cnf /usr/lib/ssl/certs /usr/lib/ssl/cert.pem
  /etc/pki/tls/cert.pem /etc/pki/tls/certs/ca-bundle.crt /etc/pki/tls/openssl.cnf /etc/crypto-policies/back-ends`);
/** The file with all certificate authorities, where the distributions have it. */
const AUTHORITIES = words('/etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/cert.pem');
const LIBRARY_INDEX = '/etc/ld.so.cache';

/** The paths whose mtimes reveal that a package manager has installed a program, a library or a certificate. */
export const WATCHED_PATHS = [...HELPER_PATH.split(':'), ...TLS_SETTINGS, LIBRARY_INDEX];

const TOOL_TIMEOUT_MS = 30_000;
/** The number of symbolic links that Linux follows in one path. */
const LINKS_MAX = 40;
/** The number of bytes that Linux reads of the line that names an interpreter. */
const FIRST_LINE_BYTES = 256;

/**
 * Creates a root file system with the basic programs of this machine, its git, their libraries and its certificate
 * authorities, all at their usual paths.
 * @throws Error if a required program is missing; a system error
 */
export async function copyMachinePrograms(folder: string): Promise<void> {
  const missing = [...REQUIRED_PROGRAMS, ...PROGRAMS_OF_RUNNER].filter((name) => findProgram(name) === null);
  if (missing.length > 0) throw new Error(`this machine lacks the programs ${missing.join(', ')}`);
  const copy = await PublicFiles.create(folder);
  const git = await findGitFiles();
  const named = [...REQUIRED_PROGRAMS, ...OPTIONAL_PROGRAMS].flatMap((name) => findProgram(name) ?? []);
  const programs = await withInterpreters([...named, '/bin/sh', ...git.programs]);
  // The command `quorate` of a job brings its own Node.js, but not the libraries for it.
  const needed = await findLibraries([...programs, process.execPath]);
  const libraries = withNameLibraries([...new Set([...needed.values()].flat())]);
  for (const path of [...programs, ...libraries, ...git.data, ...TLS_SETTINGS, LIBRARY_INDEX]) await copy.add(path);

  const isCopied = (path: string): boolean => copy.has(path);
  const withLoader = (path: string): CopiedProgram => ({
    path,
    loader: needed.get(path)?.find((library) => LOADER.test(library)),
  });
  await addPortablePrograms(folder, {
    commands: named.filter(isCopied).map(withLoader),
    gitCommands: git.programs.filter(isCopied).map(withLoader),
    libraries: libraries.filter(isCopied),
    nodeLoader: withLoader(process.execPath).loader,
    gitTemplates: git.data.find(isCopied),
    authorities: AUTHORITIES.find(isCopied),
  });

  await mkdir(join(folder, 'etc'), { recursive: true });
  await writeFile(join(folder, 'etc/nsswitch.conf'), 'passwd: files\ngroup: files\nhosts: files dns\n');
  await chmod(join(folder, 'etc/nsswitch.conf'), 0o644);
  await mkdir(join(folder, 'tmp'), { recursive: true });
  await chmod(join(folder, 'tmp'), 0o1777);
}

function findProgram(name: string): string | null {
  const found = findCommand(name, { path: HELPER_PATH, cwd: '/' });
  return found.kind === 'found' ? found.executable : null;
}

async function findGitFiles(): Promise<{ readonly programs: readonly string[]; readonly data: readonly string[] }> {
  const git = findProgram('git');
  if (git === null) return { programs: [], data: [] };
  const commands = (await readTool([git, '--exec-path'], { env: {}, timeoutMs: TOOL_TIMEOUT_MS })).trim();
  return {
    programs: GIT_COMMANDS.map((name) => join(commands, name)).filter((path) => existsSync(path)),
    data: [resolve(realpathSync(git), '../../share/git-core/templates')],
  };
}

/**
 * Adds the interpreters of scripts to a list of programs. Some distributions have scripts for the basic commands, which
 * name one program as their interpreter.
 */
async function withInterpreters(programs: readonly string[]): Promise<readonly string[]> {
  const all = new Set(programs);
  for (const program of programs) {
    await using file = await open(program);
    const { buffer, bytesRead } = await file.read({ length: FIRST_LINE_BYTES });
    const interpreter = /^#!\s*(\/\S+)/.exec(Buffer.from(buffer.buffer).toString('latin1', 0, bytesRead))?.[1];
    if (interpreter !== undefined) all.add(interpreter);
  }
  return [...all];
}

/**
 * Returns the shared libraries that each program needs.
 * @throws the error of `ldd` if it cannot be run
 */
async function findLibraries(programs: readonly string[]): Promise<ReadonlyMap<string, readonly string[]>> {
  const libraries = new Map<string, readonly string[]>();
  // `ldd` is run once for each program, because musl's version accepts only one.
  for (const program of programs) {
    const { end, error, stdout } = await runTool(['ldd', program], {
      env: { PATH: HELPER_PATH },
      timeoutMs: TOOL_TIMEOUT_MS,
    });
    // `ldd` fails for a script or a static program, which needs no libraries.
    if (end.kind !== 'exited' && error !== null) throw error;
    libraries.set(program, stdout.toString().match(/\/\S+(?= \(0x)/g) ?? []);
  }
  return libraries;
}

function withNameLibraries(libraries: readonly string[]): readonly string[] {
  const folders = libraries.filter((path) => path.endsWith('/libc.so.6')).map((path) => dirname(path));
  return [...libraries, ...folders.flatMap((folder) => NAME_LIBRARIES.map((name) => join(folder, name)))];
}

/** Copies files of the machine to the same paths below a folder. It leaves out what not every user may read. */
class PublicFiles {
  readonly #root: string;
  /** The entries that were examined, by their path without symbolic links. Null: missing or private. */
  readonly #examined = new Map<string, Stats | null>();
  /** The folders whose entries were added. */
  readonly #listed = new Set<string>();

  private constructor(root: string) {
    this.#root = root;
  }

  static async create(root: string): Promise<PublicFiles> {
    await makeOpenFolder(root);
    return new PublicFiles(root);
  }

  /** Adds a file, or a folder with the files directly in it, and each link and folder on the way there. */
  async add(path: string): Promise<void> {
    const found = await this.#follow(path);
    if (found === null || !this.#examined.get(found)?.isDirectory() || this.#listed.has(found)) return;
    this.#listed.add(found);
    for (const name of await readdir(found)) await this.#follow(join(found, name));
  }

  /** Returns whether a path of the machine leads to something that was copied. */
  has(path: string): boolean {
    return existsSync(path) && Boolean(this.#examined.get(realpathSync(path)));
  }

  /**
   * Copies each entry along a path, following symbolic links.
   * @returns the path without symbolic links, or null if it leads to nothing public
   */
  async #follow(path: string): Promise<string | null> {
    const names = path.split('/');
    let reached = '/';
    let links = 0;
    for (let name = names.shift(); name !== undefined; name = names.shift()) {
      const next = join(reached, name);
      const stats = next === '/' ? undefined : await this.#copyOnce(next);
      if (stats === null) return null;
      if (stats?.isSymbolicLink()) {
        links += 1;
        if (links > LINKS_MAX) return null;
        const target = await readlink(next);
        names.unshift(...target.split('/'));
        if (target.startsWith('/')) reached = '/';
      } else reached = next;
    }
    return reached;
  }

  async #copyOnce(path: string): Promise<Stats | null> {
    const known = this.#examined.get(path);
    if (known !== undefined) return known;
    const stats = await lstatIfPublic(path);
    this.#examined.set(path, stats);
    const copy = join(this.#root, path);
    if (stats?.isDirectory()) await makeOpenFolder(copy);
    else if (stats?.isSymbolicLink()) await symlink(await readlink(path), copy);
    else if (stats !== null) {
      await copyFile(path, copy, constants.COPYFILE_FICLONE);
      await chmod(copy, stats.mode & constants.S_IXOTH ? 0o755 : 0o644);
    }
    return stats;
  }
}

async function lstatIfPublic(path: string): Promise<Stats | null> {
  let stats: Stats;
  try {
    stats = await lstat(path);
  } catch (error) {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return null;
    throw error;
  }
  const needed = stats.isDirectory() ? constants.S_IROTH | constants.S_IXOTH : constants.S_IROTH;
  const isUsual = stats.isDirectory() || stats.isFile() || stats.isSymbolicLink();
  return isUsual && (stats.mode & needed) === needed ? stats : null;
}

/** Creates a folder that everyone can read, whatever the umask of the node. */
async function makeOpenFolder(path: string): Promise<void> {
  await mkdir(path);
  await chmod(path, OPEN_FOLDER_MODE);
}
