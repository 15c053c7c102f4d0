import { spawn } from 'node:child_process';
import { cp, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { CommandResult } from '../command-line/command-line.ts';
import type { NodeProcess } from '../nodes/node-process.ts';
import { makeTempFolder, type TempFolder } from '../temp-folder.ts';
import { BAZEL } from './bazel-installation.ts';
import { describeNeed, isMet } from '../needs/requirements.ts';

/** The startup options limit the memory of Bazel's server, and make it exit soon if nobody stops it. */
const STARTUP = [
  '--nohome_rc',
  '--max_idle_secs=15',
  '--host_jvm_args=-Xmx1g',
  // A server lives too briefly to gain from Java's optimizing compiler.
  '--host_jvm_args=-XX:TieredStopAtLevel=1',
];
const BUILD = [
  '--symlink_prefix=built-',
  '--incompatible_strict_action_env',
  // Images and sandboxes have the system's compiler, and may lack one that comes first on the PATH.
  '--repo_env=CC=/usr/bin/gcc',
  '--color=no',
  '--curses=no',
  '--show_progress_rate_limit=60',
];
const REMOTE = ['--spawn_strategy=remote', '--genrule_strategy=remote', '--noremote_local_fallback'];

export function whyNoBazel(): string | null {
  return isMet('bazel') ? null : `there is no Bazel on this machine (${describeNeed('bazel')})`;
}

export interface BazelRun {
  readonly done: Promise<CommandResult>;
  /** As ctrl-C does. */
  interrupt(): void;
}

/** A folder that an unchanged Bazel builds, with one server of its own and nothing of the user's. */
export class BazelWorkspace {
  readonly folder: string;
  #startup: readonly string[] = STARTUP;
  readonly #temp: TempFolder;

  /** @param files a folder whose files it starts with */
  static async create(files: string | null = null): Promise<BazelWorkspace> {
    const workspace = new BazelWorkspace(await makeTempFolder('bazel'));
    const { folder } = workspace;
    await BAZEL.prepare(folder);
    if (files !== null) await cp(files, folder, { recursive: true });
    return workspace;
  }

  private constructor(temp: TempFolder) {
    this.#temp = temp;
    this.folder = join(temp.path, 'workspace');
  }

  async write(path: string, text: string): Promise<void> {
    await mkdir(dirname(join(this.folder, path)), { recursive: true });
    await writeFile(join(this.folder, path), text);
  }

  /** A name that Bazel finds these addresses under, and no other name. Before its first command. */
  async resolve(name: string, addresses: readonly string[]): Promise<void> {
    const hosts = join(this.#temp.path, 'hosts');
    await writeFile(hosts, addresses.map((address) => `${address} ${name}\n`).join(''));
    this.#startup = [...STARTUP, `--host_jvm_args=-Djdk.net.hosts.file=${hosts}`];
  }

  /** For measurements: the server outlasts longer pauses, and Java optimizes it as usual. Before its first command. */
  keepServerWarm(): void {
    this.#startup = ['--nohome_rc', '--max_idle_secs=300', '--host_jvm_args=-Xmx1g'];
  }

  /** Where `bazel build` leaves what it made. */
  built(path: string): string {
    return join(this.folder, 'built-bin', path);
  }

  start(command: 'build' | 'test' | 'clean' | 'shutdown', args: readonly string[] = []): BazelRun {
    const root = `--output_user_root=${join(this.#temp.path, 'output')}`;
    const flags = command === 'build' || command === 'test' ? BUILD : [];
    const child = spawn(BAZEL.program, [root, ...BAZEL.startupFlags(), ...this.#startup, command, ...flags, ...args], {
      cwd: this.folder,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const) {
      child[name].setEncoding('utf8').on('data', (text: string) => (output[name] += text));
    }
    const { promise, resolve, reject } = Promise.withResolvers<CommandResult>();
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, ...output }));
    return { done: promise, interrupt: () => child.kill('SIGINT') };
  }

  /** To its end; a code other than 0 is a result, not an error. */
  async run(command: 'build' | 'test' | 'clean', args: readonly string[] = []): Promise<CommandResult> {
    return await this.start(command, args).done;
  }

  async close(): Promise<void> {
    await this.start('shutdown').done;
    await this.#temp.remove();
  }
}

/** What makes Bazel have its actions run by the cluster of that node. */
export async function remoteFlags(node: NodeProcess, token: string): Promise<readonly string[]> {
  return remoteFlagsAt((await node.requireFile()).grpc ?? '', token);
}

/** @param address `HOST:PORT` */
export function remoteFlagsAt(address: string, token: string): readonly string[] {
  const header = `--remote_header=Authorization=Bearer ${token}`;
  return [`--remote_executor=grpc://${address}`, header, '--jobs=16', ...REMOTE];
}

/** How many actions of a build ended in which way, according to its last lines: `remote`, `remote cache hit`, `internal` … */
export function processesOf({ stderr }: CommandResult): Readonly<Record<string, number>> {
  const [, summary = ''] = /INFO: \d+ process(?:es)?: (.*)\.$/m.exec(stderr) ?? [];
  const parts = summary.split(', ').map((part) => /^(\d+) (.+)$/.exec(part));
  return Object.fromEntries(parts.flatMap((part) => (part === null ? [] : [[part[2], Number(part[1])]])));
}
