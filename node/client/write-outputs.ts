import type { OutputItem } from '../../src/api/views/views.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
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
    bytes: await client.jobs.output(id, item.path, query, call),
    mode: modeOf(item),
  });
  await writeTree(folder, items(), read, onWritten);
}

export function modeOf({ executable = false, mode }: Partial<OutputItem> = {}): number {
  return permissionsOf(executable, mode === undefined ? null : Number.parseInt(mode, 8));
}
