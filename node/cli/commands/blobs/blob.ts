import { openAsBlob } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hashFile } from '../../../client/hash-file.ts';
import { checked } from '../../../client/stored-content.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { Progress } from '../../terminal/progress.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { writeWhole } from '../../../client/write-whole.ts';

/** A request that is sent again reads the bytes again, so what comes in by a pipe is put into a file first. */
export async function blobPut(
  context: CommandContext,
  [file]: readonly [file: string],
  options: ConnectionOptions,
): Promise<number> {
  const client = connect(context, options);
  const folder = file === '-' ? await mkdtemp(join(tmpdir(), 'quorate-blob-')) : null;
  try {
    const path = folder === null ? file : join(folder, 'stdin');
    if (folder !== null) await writeFile(path, context.stdin);
    const hash = await hashFile(path);
    const blob = await openAsBlob(path);
    await client.blobs.put(hash, bodyOf(context, blob));
    if (options.json === true) await context.stdout.json({ hash, size: blob.size });
    else await context.stdout.line(hash);
    return EXIT.done;
  } finally {
    if (folder !== null) await rm(folder, { recursive: true, force: true });
  }
}

/** On a terminal the bytes are counted as they are sent; otherwise the request declares their number. */
function bodyOf({ stderr }: CommandContext, blob: Blob): () => Blob | ReadableStream<Uint8Array> {
  if (!stderr.isTerminal) return () => blob;
  return () => {
    const progress = transferProgress({ stderr }, blob.size);
    let sent = 0;
    const counting = new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, controller) {
        progress.set(inMiB((sent += chunk.length)));
        controller.enqueue(chunk);
      },
      flush: () => progress.stop(),
      cancel: () => progress.stop(),
    });
    return blob.stream().pipeThrough(counting);
  };
}

export function transferProgress(context: Pick<CommandContext, 'stderr'>, size: number): Progress {
  return new Progress(context, { what: 'MiB', total: inMiB(size) });
}

function inMiB(bytes: number): number {
  return Math.ceil(bytes / (1024 * 1024));
}

export async function blobStat(
  context: CommandContext,
  [hash]: readonly [hash: string],
  options: ConnectionOptions,
): Promise<number> {
  checkHash(hash);
  const { size } = await connect(context, options).blobs.stat(hash);
  if (options.json === true) await context.stdout.json({ hash, size });
  else await context.stdout.line(String(size));
  return EXIT.done;
}

export interface BlobGetOptions extends ConnectionOptions {
  readonly output?: string;
}

export async function blobGet(
  context: CommandContext,
  [hash]: readonly [hash: string],
  options: BlobGetOptions,
): Promise<number> {
  const { output, json } = options;
  checkHash(hash);
  if (json === true && output === undefined) {
    throw new UsageError(
      'the content of a blob is not JSON',
      'add --output FILE: --json then prints what was written there',
    );
  }
  const { blobs } = connect(context, options);
  if (output === undefined) {
    for await (const chunk of checked(await blobs.get(hash), hash)) await context.stdout.write(chunk);
    return EXIT.done;
  }
  const size = await undoneByInterrupt(context, `nothing was written to ${output}`, async (signal) => {
    const progress = transferProgress(context, (await blobs.stat(hash, { signal })).size);
    try {
      return await writeWhole(output, checked(watched(await blobs.get(hash, { signal }), progress), hash));
    } finally {
      progress.stop();
    }
  });
  if (json === true) await context.stdout.json({ hash, size, file: output });
  return EXIT.done;
}

function checkHash(hash: string): void {
  if (!/^[0-9a-f]{64}$/.test(hash)) throw new UsageError('a hash is 64 hex digits in lower case');
}

export async function* watched(
  chunks: AsyncIterable<Uint8Array>,
  progress: Progress,
): AsyncGenerator<Uint8Array, void> {
  let received = 0;
  for await (const chunk of chunks) {
    progress.set(inMiB((received += chunk.length)));
    yield chunk;
  }
}
