import { openAsBlob } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { downloadBlob, hashFile } from '../../../client/stored-content.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { writeFileAtomically } from '../../../client/write-whole.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { ProgressMeter } from '../../terminal/progress-meter.ts';
import { EXIT } from '../../terminal/result.ts';
import { inMiB, withProgress } from '../../terminal/transfers.ts';
import type { BLOB } from './content-commands.ts';

export const blob: Action<typeof BLOB> = {
  async put(context, { file }, options) {
    const client = connect(context, options);
    // A retry of the upload reads the bytes again, so standard input is copied to a file first.
    const folder = file === '-' ? await mkdtemp(join(tmpdir(), 'quorate-blob-')) : null;
    try {
      const path = folder === null ? file : join(folder, 'stdin');
      if (folder !== null) await writeFile(path, context.stdin);
      const hash = await hashFile(path);
      const content = await openAsBlob(path);
      const total = inMiB(content.size);
      using progress = context.stderr.isTerminal ? new ProgressMeter(context, { what: 'MiB', total }) : undefined;
      const onSent = (bytes: number): void => progress?.set(inMiB(bytes));
      await client.blobs.put(hash, content, { onSent });
      return { value: { hash, size: content.size }, text: hash };
    } finally {
      if (folder !== null) await rm(folder, { recursive: true, force: true });
    }
  },
  async get(context, { hash }, { output, ...options }) {
    checkHash(hash);
    if (context.format === 'json' && output === undefined) {
      throw new UsageError('the content of a blob is not JSON', 'add --output FILE; --json then describes that file');
    }
    const { blobs } = connect(context, options);
    if (output === undefined) {
      for await (const chunk of downloadBlob(hash, (offset) => blobs.get(hash, { offset })))
        await context.stdout.write(chunk);
      return EXIT.done;
    }
    const size = await undoneByInterrupt(context, `nothing was written to ${output}`, async (signal) => {
      const expected = await blobs.stat(hash, { signal });
      const bytes = downloadBlob(hash, (offset) => blobs.get(hash, { signal, offset }));
      return await writeFileAtomically(output, withProgress(context, bytes, expected.size));
    });
    return { value: { hash, size, file: output } };
  },
  async show(context, { hash }, options) {
    checkHash(hash);
    const { size } = await connect(context, options).blobs.stat(hash);
    return { value: { hash, size }, text: String(size) };
  },
};

function checkHash(hash: string): void {
  if (!/^[0-9a-f]{64}$/.test(hash)) throw new UsageError('a hash must be 64 lowercase hexadecimal digits');
}
