import { Rejection } from '../../src/base/errors.ts';
import { runTool } from '../platform/run-tool.ts';

const OUTPUT_BYTES = 256 * 1024 * 1024;
/**
 * The variables with which git passes the repository's location to its hooks. If they were inherited, commands for a
 * temporary repository would act on the user's repository.
 */
const LOCATIONS = ['GIT_DIR', 'GIT_WORK_TREE', 'GIT_INDEX_FILE', 'GIT_OBJECT_DIRECTORY', 'GIT_COMMON_DIR'];

export interface GitOptions {
  readonly signal?: AbortSignal;
  readonly input?: string;
  /** Variables to set in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs git in a folder and returns its output. @throws Rejection `invalidRequest` with the message of git */
export async function git(
  folder: string,
  args: readonly string[],
  { signal, input, env: own }: GitOptions = {},
): Promise<Buffer> {
  const env: NodeJS.ProcessEnv = { ...process.env, GIT_TERMINAL_PROMPT: '0', GIT_OPTIONAL_LOCKS: '0', LC_ALL: 'C' };
  // Replacement objects (`git replace`) are ignored, because they are not pushed and nobody else sees them.
  env['GIT_NO_REPLACE_OBJECTS'] = '1';
  for (const name of LOCATIONS) delete env[name];
  const options = { cwd: folder, env: { ...env, ...own }, input, signal, outputBytes: OUTPUT_BYTES };
  const { error, stdout, stderr } = await runTool(['git', ...args], options);
  if (error !== null) throw new Rejection('invalidRequest', `git: ${stderr.trim() || error.message}`);
  return stdout;
}

/** Asks git for something that may not exist, such as a remote. Returns null if git prints nothing or fails. */
export async function askGit(folder: string, args: readonly string[]): Promise<string | null> {
  // Git fails if the answer does not exist, or if there is no repository.
  const output = await git(folder, args).catch(() => null);
  return output?.toString().replace(/\n$/, '') || null;
}

/** Runs git as on a runner: without the settings, attributes, filters and hooks of the user and of the system. */
export function plainGit(folder: string, args: readonly string[], input = ''): Promise<Buffer> {
  const env = {
    HOME: '/dev/null',
    XDG_CONFIG_HOME: '/dev/null',
    GIT_CONFIG_GLOBAL: '/dev/null',
    GIT_CONFIG_NOSYSTEM: '1',
    GIT_CONFIG_COUNT: '0',
    GIT_CONFIG_PARAMETERS: "'core.logAllRefUpdates=false' 'core.fsync=none'",
    GIT_ATTR_NOSYSTEM: '1',
    GIT_DEFAULT_REF_FORMAT: 'files',
  };
  return git(folder, args, { env, input });
}

/** Runs a git command that lists paths with `-z`, and returns the paths. */
export async function gitPaths(folder: string, args: readonly string[]): Promise<readonly string[]> {
  return (await git(folder, args)).toString().split('\0').slice(0, -1);
}

/** A repository on a git server. */
export interface GitRemote {
  /** How git reaches the server, such as `git@host:`. It may contain credentials. */
  readonly server: string;
  /** The URL of its web pages, such as `https://host`. */
  readonly web: string;
  readonly path: string;
}

/** The server and group that a pipeline reports for a project without a remote. The folder gives the project's name. */
export const NO_REMOTE = { web: 'https://localhost', group: 'local' } as const;

/** Parses the URL of a git remote. Returns null if the remote is a local folder. */
export function parseRemote(remote: string): GitRemote | null {
  const [, server, host, path] =
    /^(\w+:\/\/(?:[^/]*@)?([^/@]+)\/)(.+)$/.exec(remote) ?? /^((?:[^/]*@)?([^/:@]+):)(?!\/\/)(.+)$/.exec(remote) ?? [];
  if (server === undefined || host === undefined || path === undefined) return null;
  const web = URL.parse(/^https?:/.test(server) ? server : `https://${host.replace(/:\d+$/, '')}`)?.origin;
  return web === undefined ? null : { server, web, path: path.replaceAll(/^\/|(?:\.git)?\/?$/g, '') };
}
