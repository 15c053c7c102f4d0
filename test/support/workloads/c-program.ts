import { join } from 'node:path';
import { buildTree, type TreeEntry } from '../../../src/content/cas/tree.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { BatchLineSpec } from '../../../src/jobs/batch-line.ts';
import { sendMissing } from '../../../node/client/upload-folder.ts';
import { describeAt } from '../../../node/blobs/trees/scan-folder.ts';
import { digestOf } from '../digest-of.ts';
import { treeOf } from '../../../node/blobs/trees/tree-of-folder.ts';

/** A program in C, as paths below a folder. */
export interface CProgram {
  readonly name: string;
  readonly folder: string;
  readonly headers: readonly string[];
  readonly sources: readonly string[];
  /** The flags of the compiler. */
  readonly flags: readonly string[];
}

export function objectOf(source: string): string {
  return source.replace(/\.c$/, '.o');
}

/**
 * One job for each source, which finds the headers and that source, and one that links what they leave. The files are
 * in the cluster when this resolves. @returns the lines of the batch, the link last
 */
export async function jobsOf(client: QuorateClient, program: CProgram): Promise<readonly BatchLineSpec[]> {
  const { name, folder, headers, sources, flags } = program;
  const { entries, files } = await treeOf(describeAll(folder, [...headers, ...sources]));
  const byPath = new Map(entries.map((entry) => [entry.path, entry]));
  const found = (path: string): TreeEntry => byPath.get(path) ?? { kind: 'directory', path };
  const shared = headers.map(found);
  const trees = sources.map((source) => buildTree([...shared, found(source)], digestOf));
  await sendMissing(client, { files, directories: new Map(trees.flatMap(({ directories }) => [...directories])) });

  const compile = trees.map(({ root }, at): BatchLineSpec => {
    const source = sources[at] ?? '';
    const command = ['gcc', ...flags, '-c', source, '-o', objectOf(source)];
    const inputs = { rootDigest: formatName(root) };
    return { ref: source, name: source, command, inputs, outputs: [objectOf(source)] };
  });
  const waited = sources.map((ref) => ({ ref }));
  const link = {
    name: `link ${name}`,
    command: ['gcc', '-o', name, ...sources.map(objectOf)],
    dependsOn: waited,
    inputs: { outputsOf: waited },
    outputs: [name],
  };
  return [...compile, link];
}

async function* describeAll(folder: string, paths: readonly string[]) {
  for (const path of paths) yield describeAt(join(folder, path), path);
}
