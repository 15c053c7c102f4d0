import { setImmediate as nextTurn } from 'node:timers/promises';
import { type TestCaseView, testCaseView } from '../api/test-run-view.ts';
import type { Page } from '../../../src/api/views/views.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Digest, parseName } from '../../../src/content/cas/digest.ts';
import { type Directory, EMPTY_DIRECTORY, type FileNode } from '../../../src/content/cas/directory.ts';
import { TreeFolders } from '../../../src/content/cas/tree.ts';
import { findInIndex, INDEX_BYTES_MAX, RESULTS_TREE } from '../rules/results-tree.ts';
import { slowestCases, VERDICTS } from '../rules/test-run.ts';
import type { Verdict } from '../../../src/testing/report.ts';
import { qualifiedName } from '../../../src/testing/test.ts';
import { concat } from '../../../node/blobs/bytes/index.ts';
import { readDirectory } from '../../../node/blobs/trees/index.ts';
import { type ServedBlobs, throwGone } from '../../../node/server/index.ts';

/** Selects one page of the cases of a run. */
export interface CaseQuery {
  readonly verdict?: readonly Verdict[] | undefined;
  readonly search?: string | undefined;
  readonly case?: string | undefined;
  readonly select: 'all' | 'slowest';
  readonly output: 'include' | 'omit';
  readonly limit: number;
  /** The name of a chunk, a dot, and the number of its lines to skip. */
  readonly cursor?: string | undefined;
}

/** The number of chunks that one page examines at most. This also limits the size of a page. */
const CHUNKS_PER_PAGE = 16;
/** The number of chunks of one run that are searched for a name. A case occurs once for each pool. */
const CHUNKS_PER_NAME = 16;
/** The number of cases that are checked before other work has its turn, because this thread also runs consensus. */
const CASES_PER_TURN = 200;

/** Reads the trees with the results of test runs. Clients write them, so each chunk is limited and checked. */
export class StoredCases {
  readonly open: ServedBlobs['open'];
  readonly #folders: TreeFolders;

  constructor(blobs: Pick<ServedBlobs, 'open'>) {
    this.open = (name, range) => blobs.open(name, range).catch(throwGone('a result of the test run'));
    this.#folders = new TreeFolders((name) => readDirectory(this, name));
  }

  /**
   * Returns a folder of a results tree, or an empty folder if it does not exist.
   * @param root the root of the tree, as `sha256:…`
   */
  async folder(root: string, path: readonly string[]): Promise<Directory> {
    let folder = await this.#folders.get(parseName(root));
    for (const name of path) {
      const next = folder.directories.find((one) => one.name === name);
      if (next === undefined) return EMPTY_DIRECTORY;
      folder = await this.#folders.get(next.digest);
    }
    return folder;
  }

  /** Returns one page of the cases that match the query. The page may be short or empty although more follow. */
  async page(root: string, query: CaseQuery): Promise<Page<TestCaseView>> {
    const { verdict, search, select, output, limit, cursor } = query;
    const indexed = query.case === undefined ? null : await this.#chunksWith(root, query.case);
    const files = indexed ?? (await this.folder(root, [RESULTS_TREE.cases])).files;
    const [from = '', skipped = '0'] = cursor?.split('.') ?? [];
    const firstVerdict = VERDICTS.findIndex((one) => from.startsWith(`${one}-`));
    const chunks = VERDICTS.flatMap((one, at) => {
      if (at < firstVerdict || verdict?.includes(one) === false) return [];
      return files.filter(({ name }) => name.startsWith(`${one}-`) && (at > firstVerdict || name >= from));
    });
    let items: TestCaseView[] = [];
    for (const [number, chunk] of chunks.entries()) {
      if (number === CHUNKS_PER_PAGE) return { items, nextCursor: `${chunk.name}.0` };
      for await (const [line, one] of this.#casesIn(chunk, chunk.name === from ? Number(skipped) : 0)) {
        if (search !== undefined && !qualifiedName(one).includes(search)) continue;
        if (query.case !== undefined && qualifiedName(one) !== query.case) continue;
        if (select === 'all' && items.length === limit) return { items, nextCursor: `${chunk.name}.${line}` };
        items.push(output === 'omit' ? withoutOutput(one) : one);
      }
      if (select === 'slowest') items = slowestCases(items, limit);
    }
    return { items, nextCursor: null };
  }

  /** Returns the cases with this qualified name, without their output. It finds none if the tree has no index. */
  async named(root: string, name: string): Promise<readonly TestCaseView[]> {
    const found: TestCaseView[] = [];
    for (const chunk of (await this.#chunksWith(root, name)) ?? []) {
      for await (const [, one] of this.#casesIn(chunk, 0)) {
        if (qualifiedName(one) === name && found.length < CHUNKS_PER_NAME) found.push(withoutOutput(one));
      }
    }
    return found;
  }

  /** Returns the chunks that may contain a case with this qualified name, or null if the tree has no index. */
  async #chunksWith(root: string, name: string): Promise<readonly FileNode[] | null> {
    const index = (await this.folder(root, [])).files.find((file) => file.name === RESULTS_TREE.index);
    if (index === undefined) return null;
    const wanted = findInIndex(await this.#read(index, INDEX_BYTES_MAX), name, CHUNKS_PER_NAME);
    return (await this.folder(root, [RESULTS_TREE.cases])).files.filter((chunk) => wanted.has(chunk.name));
  }

  async *#casesIn(chunk: FileNode, first: number): AsyncGenerator<readonly [line: number, TestCaseView], void> {
    const lines = new TextDecoder().decode(await this.#read(chunk, LIMITS.testRunChunkBytes)).split('\n');
    let checked = 0;
    for (const [line, text] of lines.entries()) {
      if (line < first || text === '') continue;
      if (checked++ % CASES_PER_TURN === 0) await nextTurn();
      const one = parseCase(text);
      if (one === null || !chunk.name.startsWith(`${one.verdict}-`)) {
        throw damaged(`line ${line + 1} of ${chunk.name} is not a case with that verdict`);
      }
      yield [line, one];
    }
  }

  async #read({ name, digest }: { readonly name: string; readonly digest: Digest }, most: number): Promise<Uint8Array> {
    if (digest.size > most) throw damaged(`${name} has more than ${most} bytes`);
    // The size in the tree was compared with that of the blob when the results were recorded, so it can be trusted.
    return digest.size === 0 ? new Uint8Array() : await concat((await this.open(digest)).stream);
  }
}

function parseCase(line: string): TestCaseView | null {
  try {
    const value: unknown = JSON.parse(line);
    // The entries are counted first: the schema reports every wrong element, which is slow for a list of thousands.
    const { attempts } = value as { readonly attempts: readonly { readonly attachments?: readonly unknown[] }[] };
    const entries = attempts.reduce((sum, { attachments = [] }) => sum + 1 + attachments.length, 0);
    return entries <= LIMITS.testRunCaseEntries ? testCaseView.parse(value) : null;
  } catch {
    // The line is not a valid case, which the caller reports as damage.
    return null;
  }
}

function withoutOutput(one: TestCaseView): TestCaseView {
  return { ...one, attempts: one.attempts.map(({ output: _output, ...attempt }) => attempt) };
}

function damaged(what: string): Rejection {
  return new Rejection('invalidTree', `the recorded results of the test run cannot be read: ${what}`);
}
