import type { ContentNameView } from '../../../../src/api/views/content-name-view.ts';
import { formatSize } from '../../../../src/api/wording/format.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { CACHE_SPACE, CACHE_TTL } from '../../../../src/content/content-name.ts';
import { StoredFolder } from '../../../client/stored-folder.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { readDurationFlag } from '../../flags/flag-values.ts';
import { plain } from '../../terminal/plain-text.ts';
import { printReport } from '../../terminal/report-error.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { listResult, table } from '../../terminal/table.ts';
import { downloadFolder } from '../../terminal/transfers.ts';
import { uploadWithProgress } from '../../terminal/upload-with-progress.ts';
import type { CACHE } from './content-commands.ts';

const space = CACHE_SPACE;
const HEADING = ['KEY', 'SIZE', 'CHANGED', 'USED', 'EXPIRES'];

export const cache: Action<typeof CACHE> = {
  async put(context, { key: name, folder }, { project, ttl = CACHE_TTL, ...options }) {
    readDurationFlag('--ttl', ttl);
    const client = connect(context, options);
    const upload = { ignore: 'nothing', ifInterrupted: 'nothing was stored' } as const;
    const digest = await uploadWithProgress(context, client, folder, upload);
    const stored = await client.names.set({ space, project, name, digest, content: 'tree', ttl });
    return { value: stored, text: `${plain(name)} stored, ${formatSize(stored.bytes)}` };
  },
  async get(context, { key: name }, { project, fallback, output, ...options }) {
    const client = connect(context, options);
    try {
      const found = await client.names.find({ space, project, name, ...(fallback && { fallback }) });
      if (output === undefined) return await listFiles(context, client, found);
      await downloadFolder(context, output, {
        count: async () => null,
        writeTo: (folder, signal, onWritten) =>
          new StoredFolder(client, parseName(found.digest), { signal }).writeTo(folder, onWritten),
      });
      // Scripts compare the key, so control characters are removed only for a terminal.
      return { value: found, text: context.stdout.isTerminal ? plain(found.name) : found.name };
    } catch (error) {
      // A cache that has lost a blob counts as a miss.
      if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
      const report = { what: error.message, code: error.code, next: null, exitCode: EXIT.none };
      return await printReport(context.stderr, report, context.format);
    }
  },
  async list(context, { prefix }, { project, ...options }) {
    const items = await Array.fromAsync(connect(context, options).names.list({ space, project, prefix, limit: 1000 }));
    return listResult(items, { heading: HEADING, rowOf: cacheRow, optional: ['CHANGED', 'USED'] });
  },
  async delete(context, { key: name }, { project, ...options }) {
    await connect(context, options).names.delete({ space, project, name });
    return { value: { name, removed: true }, text: `${plain(name)} removed` };
  },
};

function cacheRow({ name, bytes, changedAt, usedAt, expiresAt }: ContentNameView): readonly string[] {
  return [name, formatSize(bytes), changedAt, usedAt, expiresAt ?? 'never'];
}

async function listFiles({ print }: ActionContext, client: QuorateClient, found: ContentNameView): Promise<Result> {
  const rows: string[][] = [];
  for await (const entry of new StoredFolder(client, parseName(found.digest)).entries()) {
    const { path, kind } = entry;
    const size = kind === 'file' ? entry.digest.size : undefined;
    await print({ value: { path, kind, size } });
    rows.push([size === undefined ? '' : formatSize(size), kind === 'symlink' ? `${path} → ${entry.target}` : path]);
  }
  await print({ note: `quorate: found ${plain(found.name)}` });
  return { text: (columns) => table(['SIZE', 'PATH'], rows, columns) };
}
