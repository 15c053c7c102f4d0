import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { linkSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

/**
 * The least that each of three nodes does for a build: it links the inputs of a job into a new folder, runs the compiler,
 * hashes the object, syncs that on two nodes and the end of the job on all three, and removes the folder. The sources are
 * already there, and it has no leader, permissions or encryption.
 */

export interface BoundJob {
  /** The arguments of gcc. */
  readonly args: readonly string[];
  /** These paths are relative to the current folder, which all nodes share. */
  readonly inputs: readonly string[];
  readonly output: string;
}

const log = await open(`${process.pid}.log`, 'a');

async function storeHere(line: string): Promise<void> {
  await log.write(line);
  await log.datasync();
}

function storeAt(port: number): typeof storeHere {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const waiting: (() => void)[] = [];
  createInterface(socket).on('line', () => waiting.shift()?.());
  return (line) => {
    socket.write(`${line}\n`);
    return new Promise((resolve) => void waiting.push(resolve));
  };
}

async function runJob({ args, inputs, output }: BoundJob): Promise<void> {
  const work = mkdtempSync('job-');
  for (const folder of new Set(inputs.map(dirname))) mkdirSync(join(work, folder), { recursive: true });
  for (const input of inputs) linkSync(input, `${work}/${input}`);
  await promisify(execFile)('gcc', args, { cwd: work });
  renameSync(join(work, output), output);
  const bytes = readFileSync(output);
  const content = bytes.toString('base64');
  const digest = hash('sha256', bytes);
  await Promise.all(stores.slice(0, 2).map((store) => store(content)));
  await Promise.all(stores.map((store) => store(digest)));
  process.send?.(output);
  rmSync(work, { recursive: true });
}

const server = createServer({ noDelay: true }, (socket) => {
  createInterface(socket).on('line', (line) => void storeHere(line).then(() => socket.write('\n')));
}).listen(0, '127.0.0.1');
await once(server, 'listening');
process.on('disconnect', () => process.exit());
process.send?.((server.address() as AddressInfo).port);
const [others] = (await once(process, 'message')) as [readonly number[]];
const stores = [storeHere, ...others.map(storeAt)];
process.on('message', (job: BoundJob) => void runJob(job));
process.send?.('ready');
