// A program for the driver `command` whose machines are worker processes: docs/operations/pools/command.md.
// Usage: node processes.ts QUORATE… VERB, where QUORATE… runs Quorate. The program keeps one folder per machine in its
// current folder. Replace `start`, `list` and `stop` with calls of your engine.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { json } from 'node:stream/consumers';

interface Request {
  readonly version: number;
  readonly parameters: { readonly limit?: number };
  readonly dryRun?: object;
  readonly name: string;
  readonly token: string;
  readonly workerArguments: readonly string[];
  readonly ca?: string;
}

const MACHINES = resolve('machines');
const [program = 'quorate', ...programArguments] = process.argv.slice(2, -1);

/** Starts a worker for a new machine, or reports a shortage if the pool's `limit` is reached. */
async function start({ name, token, workerArguments, ca, parameters }: Request): Promise<object> {
  const folder = join(MACHINES, name);
  // Quorate may repeat a request, which must not start a second machine.
  if (existsSync(folder)) return { id: name };
  const { limit = Infinity } = parameters;
  if (readdirSync(MACHINES).length >= limit) {
    return { error: { kind: 'shortage', message: `the limit of ${limit} is reached` } };
  }
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(folder, 'token'), token);
  const flags = ['--token', `@${join(folder, 'token')}`, '--data', join(folder, 'data')];
  if (ca !== undefined) {
    writeFileSync(join(folder, 'ca.pem'), ca);
    flags.push('--ca', join(folder, 'ca.pem'));
  }
  // Quorate waits until this program's outputs are closed, so the worker must not inherit them.
  const log = openSync(join(folder, 'log'), 'a');
  const worker = spawn(program, [...programArguments, 'worker', ...workerArguments, ...flags], {
    detached: true,
    stdio: ['ignore', log, log],
  });
  await once(worker, 'spawn');
  worker.unref();
  writeFileSync(join(folder, 'pid'), String(worker.pid));
  return { id: name };
}

/** Returns all machines with their states. A dry run also checks that Quorate can be started. */
function list({ dryRun }: Request): object {
  const machines = readdirSync(MACHINES).map((name) => ({
    id: name,
    name,
    state: workerPid(name) === null ? 'ended' : 'running',
  }));
  if (dryRun === undefined) return { machines };
  if (spawnSync(program, [...programArguments, '--version']).status === 0) {
    return { machines, checked: `${program} runs.` };
  }
  return { error: { kind: 'refused', message: `cannot run ${program}` } };
}

/**
 * Asks a machine's worker to stop, or removes its folder if the worker has ended. Quorate repeats the request while the
 * machine is listed.
 */
function stop({ name }: Request): object {
  const pid = workerPid(name);
  if (pid === null) rmSync(join(MACHINES, name), { recursive: true, force: true });
  else process.kill(pid, 'SIGTERM');
  return {};
}

/**
 * Returns the process id of a machine's worker, or null if the worker is not running. The command line is checked,
 * because the id of a worker that has ended may belong to another process by now.
 */
function workerPid(name: string): number | null {
  const file = join(MACHINES, name, 'pid');
  if (!existsSync(file)) return null;
  const pid = readFileSync(file, 'utf8');
  const { stdout, error } = spawnSync('ps', ['-ww', '-o', 'args=', '-p', pid], { encoding: 'utf8' });
  if (error !== undefined) throw error;
  return stdout.includes(join(MACHINES, name, 'data')) ? Number(pid) : null;
}

const request = (await json(process.stdin)) as Request;
const verbs: Record<string, (request: Request) => object | Promise<object>> = { start, list, stop };
const verb = verbs[process.argv.at(-1) ?? ''];
if (verb === undefined || request.version !== 1) throw new Error('unknown verb or version');
mkdirSync(MACHINES, { recursive: true });
process.stdout.write(JSON.stringify(await verb(request)));
