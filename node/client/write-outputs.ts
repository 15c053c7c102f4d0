import type { OutputItem } from '../../src/api/views/views.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import { download } from './stored-content.ts';
import { permissionsOf, writeTree } from './write-tree.ts';

/** The outputs of one attempt of a job. */
export interface Outputs {
  readonly client: QuorateClient;
  readonly id: string;
  readonly query: { readonly attempt?: number };
}

interface Destination extends CallOptions {
  /** An empty one. */
  readonly folder: string;
  readonly onWritten?: () => void;
  /** The path of the only file to write. */
  readonly only?: string | undefined;
}

export async function writeOutputs(
  { client, id, query }: Outputs,
  { folder, onWritten = () => undefined, only, ...call }: Destination,
): Promise<void> {
  async function* items(): AsyncGenerator<OutputItem, void> {
    for await (const item of client.jobs.allOutputs(id, query, call)) {
      if (only === undefined || item.path === only || only.startsWith(`${item.path}/`)) yield item;
    }
  }
  const read = async (item: OutputItem) => ({
    bytes: await readOutput({ client, id, query }, item, call),
    mode: modeOf(item),
  });
  await writeTree(folder, items(), read, onWritten);
}

/** With its hash, the download of a file can continue at another node. */
export async function readOutput(
  { client, id, query }: Outputs,
  { path, hash }: Pick<OutputItem, 'path' | 'hash'>,
  call: CallOptions,
): Promise<AsyncIterable<Uint8Array>> {
  const open = (offset: number) => client.jobs.output(id, path, query, { ...call, offset });
  return hash === undefined ? await open(0) : download(hash, open);
}

export function modeOf({ executable = false, mode }: Partial<OutputItem> = {}): number {
  return permissionsOf(executable, mode === undefined ? null : Number.parseInt(mode, 8));
}
