import type { ContentNameView } from '../../../../src/api/views/content-name-view.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { CACHE_SPACE, CACHE_TTL } from '../../../../src/content/names/content-name.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { durationOf } from '../../flags/duration-flag.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatSize } from '../../../client/format.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import type { Output } from '../../terminal/output.ts';
import { plain } from '../../../client/plain-text.ts';
import { printPage } from '../../terminal/print-page.ts';
import { Progress } from '../../terminal/progress.ts';
import { errorFormat, printReport } from '../../terminal/report-error.ts';
import { StoredFolder } from '../../../client/stored-folder.ts';
import { table } from '../../terminal/table.ts';
import { makeWhole } from '../../../client/write-whole.ts';
import { uploadWithProgress } from '../../terminal/upload-with-progress.ts';

export interface CacheOptions extends ConnectionOptions {
  readonly project?: string;
}
export interface CachePutOptions extends CacheOptions {
  readonly ttl?: string;
}
export interface CacheGetOptions extends CacheOptions {
  readonly fallback?: readonly string[];
  readonly output?: string;
}

const space = CACHE_SPACE;

export async function cachePut(
  context: CommandContext,
  [name, folder]: readonly [key: string, folder: string],
  { project, ttl = CACHE_TTL, ...options }: CachePutOptions,
): Promise<number> {
  durationOf('--ttl', ttl);
  const client = connect(context, options);
  const digest = await uploadWithProgress(context, client, folder, { ignore: 'nothing', left: 'nothing was stored' });
  const stored = await client.names.set({ space, project, name, digest, content: 'tree', ttl });
  if (options.json === true) await context.stdout.json(stored);
  else await context.stdout.line(`${plain(name)} stored, ${formatSize(stored.bytes)}`);
  return EXIT.done;
}

/** Restores the folder completely or not at all, or lists its files. */
export async function cacheGet(
  context: CommandContext,
  [name]: readonly [key: string],
  { project, fallback, output, ...options }: CacheGetOptions,
): Promise<number> {
  const client = connect(context, options);
  try {
    const found = await client.names.find({ space, project, name, ...(fallback && { fallback }) });
    if (output === undefined) return await listFiles(context, client, found, options);
    await restore(context, client, found, output);
    if (options.json === true) await context.stdout.json(found);
    else await context.stdout.line(shown(context.stdout, found.name));
    return EXIT.done;
  } catch (error) {
    // A cache that has lost a blob with its machines is as good as none.
    if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
    const report = { what: error.message, code: error.code, next: null, exitCode: EXIT.none };
    return await printReport(context.stderr, report, errorFormat(options));
  }
}

export async function cacheList(
  context: CommandContext,
  [prefix]: readonly [prefix: string | undefined],
  { project, ...options }: CacheOptions,
): Promise<number> {
  const items = await Array.fromAsync(connect(context, options).names.list({ space, project, prefix, limit: 1000 }));
  const heading = ['KEY', 'SIZE', 'CHANGED', 'USED', 'EXPIRES'];
  const rowOf = ({ name, bytes, changedAt, usedAt, expiresAt }: ContentNameView) => [
    name,
    formatSize(bytes),
    changedAt,
    usedAt,
    expiresAt ?? 'never',
  ];
  return printPage(context, options, { items, nextCursor: null }, { heading, rowOf, optional: ['CHANGED', 'USED'] });
}

export async function cacheRemove(
  context: CommandContext,
  [name]: readonly [key: string],
  { project, ...options }: CacheOptions,
): Promise<number> {
  await connect(context, options).names.delete({ space, project, name });
  if (options.json === true) await context.stdout.json({ name, removed: true });
  else await context.stdout.line(`${plain(name)} removed`);
  return EXIT.done;
}

/** Scripts compare the key, so only a terminal is protected from what it contains. */
function shown(stdout: Output, key: string): string {
  return stdout.isTerminal ? plain(key) : key;
}

async function listFiles(
  { stdout, stderr }: CommandContext,
  client: QuorateClient,
  found: ContentNameView,
  { json }: ConnectionOptions,
): Promise<number> {
  const rows: string[][] = [];
  for await (const entry of new StoredFolder(client, parseName(found.digest)).entries()) {
    const { path, kind } = entry;
    const size = kind === 'file' ? entry.digest.size : undefined;
    if (json === true) await stdout.json({ path, kind, ...(size !== undefined && { size }) });
    else
      rows.push([size === undefined ? '' : formatSize(size), kind === 'symlink' ? `${path} → ${entry.target}` : path]);
  }
  if (json === true) return EXIT.done;
  await stderr.line(`quorate: found ${plain(found.name)}`);
  await stdout.line(table(['SIZE', 'PATH'], rows));
  return EXIT.done;
}

function restore(
  context: CommandContext,
  client: QuorateClient,
  found: ContentNameView,
  output: string,
): Promise<void> {
  return undoneByInterrupt(context, `there is no ${output}`, async (signal) => {
    const progress = new Progress(context, { what: 'files and folders written', total: null });
    let written = 0;
    const onWritten = (): void => progress.set((written += 1));
    const stored = new StoredFolder(client, parseName(found.digest), { signal });
    try {
      await makeWhole(output, (folder) => stored.writeTo(folder, onWritten));
    } finally {
      progress.stop();
    }
  });
}
