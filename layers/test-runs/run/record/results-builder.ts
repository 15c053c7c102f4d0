import { hash } from 'node:crypto';
import type { TestCaseView } from '../../api/test-run-view.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/http/calls.ts';
import { type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { buildTree, type TreeEntry } from '../../../../src/content/cas/tree.ts';
import { type ChunkId, chunkName, encodeIndex, RESULTS_TREE } from '../../rules/results-tree.ts';
import type { Verdict } from '../../../../src/testing/report.ts';
import { qualifiedName } from '../../../../src/testing/test.ts';
import type { FolderTree } from '../../../../node/blobs/trees/index.ts';
import { sendMissing } from '../../../../node/client/upload-folder.ts';
import { clipOutput } from '../results/describe-case.ts';

/** The reports and attachments of a run. Entries that are not in `files` must be in the cluster already. */
export type ResultFiles = Pick<FolderTree, 'entries' | 'files'>;

interface Encoded {
  readonly digest: Digest;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

interface Chunk extends ChunkId {
  readonly lines: string[];
  size: number;
  /** The content as a blob, or null if the chunk has changed since it was last encoded. */
  encoded: Encoded | null;
}

interface Placed {
  readonly name: string;
  readonly chunk: Chunk;
  readonly line: number;
}

/** The size at which a chunk is full. It is below the limit, as the last chunk is uploaded again whenever it grows. */
const CHUNK_BYTES = 64 * 1024;
const NAME_LENGTH = 4096;
/** The number of attachments that are kept of one attempt. */
const ATTACHMENTS = LIMITS.testRunCaseEntries - 1;

/**
 * Builds the tree with the results of a run, again and again while it grows. A case keeps its place unless it changes,
 * so full chunks are uploaded once, and the cursors of readers stay valid.
 */
export class ResultsBuilder {
  readonly #chunks = new Map<Verdict, Chunk[]>();
  #placed = new Map<string, Placed>();

  /**
   * Replaces all cases.
   * @param keyOf returns a key that differs between cases, and changes whenever its case does
   */
  replace<Case>(cases: readonly Case[], keyOf: (one: Case) => string, toView: (one: Case) => TestCaseView): void {
    const gone = this.#placed;
    this.#placed = new Map();
    for (const one of cases) {
      const key = keyOf(one);
      this.#placed.set(key, gone.get(key) ?? this.#append(toView(one)));
      gone.delete(key);
    }
    for (const { chunk, line } of gone.values()) {
      chunk.lines[line] = '';
      chunk.encoded = null;
    }
  }

  /** Adds a case that never changes. A builder uses either this method or `replace`. */
  add(one: TestCaseView): void {
    this.#placed.set(String(this.#placed.size), this.#append(one));
  }

  /**
   * Uploads what the cluster lacks of the tree.
   * @param final the files of a run that has ended; null while it continues, which also leaves out the index
   * @returns the root of the tree, as `sha256:…`
   */
  async upload(client: QuorateClient, final: ResultFiles | null, call: CallOptions = {}): Promise<string> {
    const own = new Map<string, Encoded>();
    for (const chunk of this.#chunks.values().flatMap((chunks) => chunks)) {
      chunk.encoded ??= encoded(Buffer.from(`${chunk.lines.join('\n')}\n`));
      own.set(`${RESULTS_TREE.cases}/${chunkName(chunk)}`, chunk.encoded);
    }
    if (final !== null && this.#placed.size > 0) {
      const index = encodeIndex(Array.from(this.#placed.values(), ({ name, chunk }) => [name, chunk]));
      own.set(RESULTS_TREE.index, encoded(index));
    }
    const entries = [
      ...Array.from(own, ([path, { digest }]) => fileEntry(path, digest)),
      ...(final?.entries ?? []).map((entry) => ({ ...entry, path: `${RESULTS_TREE.files}/${entry.path}` })),
    ];
    const { root, directories } = buildTree(entries, digestOf);
    const inMemory = new Map([...own.values().map((blob) => [blob.digest.hash, blob] as const), ...directories]);
    await sendMissing(client, { files: final?.files ?? new Map(), directories: inMemory }, call);
    return formatName(root);
  }

  #append(one: TestCaseView): Placed {
    const text = lineOf(one);
    const size = Buffer.byteLength(text) + 1;
    const chunks = this.#chunks.getOrInsert(one.verdict, []);
    let chunk = chunks.at(-1);
    if (chunk === undefined || chunk.size + size > CHUNK_BYTES) {
      chunk = { verdict: one.verdict, number: chunks.length, lines: [], size: 0, encoded: null };
      chunks.push(chunk);
    }
    chunk.size += size;
    chunk.encoded = null;
    return { name: qualifiedName(one), chunk, line: chunk.lines.push(text) - 1 };
  }
}

/** Returns a text in a form that fits into a field of a run's record. */
export function asNote(text: string): string {
  return clipOutput(text.replaceAll('\0', ''), LIMITS.testRunTextLength).toWellFormed();
}

export function fileEntry(path: string, digest: Digest): TreeEntry {
  return { kind: 'file', path, digest, executable: false, mode: null };
}

/**
 * Returns a case as one line of JSON. A case that exceeds a chunk first loses output, and then attempts, of which the
 * failed ones are kept longest.
 */
function lineOf(one: TestCaseView): string {
  const { suite, name, pool, file, attempts } = one;
  const names = { suite: clipName(suite), name: clipName(name), pool: clipName(pool), file: file && clipName(file) };
  const byImportance = attempts.toSorted((a, b) => Number(b.status === 'failed') - Number(a.status === 'failed'));
  for (let length: number = LIMITS.testOutputLength, count = attempts.length; ;) {
    const kept = new Set(byImportance.slice(0, count));
    const shown = attempts.filter((attempt) => kept.has(attempt));
    const entries = shown.reduce((sum, { attachments = [] }) => sum + 1 + Math.min(attachments.length, ATTACHMENTS), 0);
    const characters = shown.reduce((sum, { output = '' }) => sum + Math.min(output.length, length), 0);
    if (entries <= LIMITS.testRunCaseEntries && characters < LIMITS.testRunChunkBytes) {
      const omitted = count < attempts.length && { omittedAttempts: attempts.length - count };
      const text = JSON.stringify({ ...one, ...names, attempts: shown.map((it) => clipped(it, length)), ...omitted });
      if (Buffer.byteLength(text) < LIMITS.testRunChunkBytes) return text;
    }
    if (length > NAME_LENGTH && entries <= LIMITS.testRunCaseEntries) length /= 2;
    else count = Math.floor(count / 2);
  }
}

function clipped(attempt: TestCaseView['attempts'][number], length: number): TestCaseView['attempts'][number] {
  const { message, output, attachments } = attempt;
  return {
    ...attempt,
    ...(message && { message: clipOutput(message, length) }),
    ...(output && { output: clipOutput(output, length) }),
    ...(attachments && { attachments: attachments.slice(0, ATTACHMENTS) }),
  };
}

function clipName(name: string): string {
  return clipOutput(name, NAME_LENGTH);
}

function encoded(bytes: Uint8Array<ArrayBuffer>): Encoded {
  return { digest: digestOf(bytes), bytes };
}

export function digestOf(bytes: Uint8Array): Digest {
  return { function: 'sha256', hash: hash('sha256', bytes), size: bytes.length };
}
