import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page, Reader } from '../support/manual/page-commands.ts';
import { commandsOf, type FencedBlock } from '../support/shell-blocks.ts';
import type { Release } from './releases.ts';

/** How the test follows a page of a release's manual. `readers.ts` of the release has one for each page that needs it. */
export interface ReleasedReader extends Reader {
  /** Why the commands of the page do not pass with the release itself, so that they promise nothing. */
  readonly notRun?: string;
  /** Each block of commands is the script of a job. */
  readonly runsInJobs?: true;
  /** The page gets a node of its own, with these flags of `quorate dev`. */
  readonly nodeFlags?: readonly string[];
  /** Messages in the shown output, and the wording that a later version has given them. */
  readonly reworded?: Readonly<Record<string, string>>;
}

export type Readers = Readonly<Record<string, ReleasedReader>>;

export interface ReleasedPage extends Page {
  readonly reader: ReleasedReader;
}

/** A block of JavaScript or Python, with the output that its page shows. */
export interface LibraryExample extends FencedBlock {
  readonly output: string;
}

export async function pagesWithCommands(release: Release): Promise<ReleasedPage[]> {
  // oxlint-disable-next-line import/no-dynamic-require -- Each release has its own file.
  const { READERS } = (await import(`./${release.commit}/readers.ts`)) as { readonly READERS: Readers };
  const pages = Array.from(
    Map.groupBy(blocksOf(release), ({ page }) => page),
    ([name, blocks]) => ({ name, blocks, reader: READERS[name] ?? {} }),
  );
  return pages
    .filter(({ blocks, reader }) => commandsOf(blocks) !== '' && reader.notRun === undefined)
    .map((page) => ({ ...page, blocks: adapted(page) }));
}

export function libraryExamples(release: Release): LibraryExample[] {
  const blocks = blocksOf(release);
  return blocks.flatMap((block, position) =>
    block.info === 'js' || block.info === 'python' ? [{ ...block, output: blocks[position + 1]!.text }] : [],
  );
}

function blocksOf({ commit }: Release): readonly FencedBlock[] {
  return JSON.parse(readFileSync(join(import.meta.dirname, commit, 'manual.json'), 'utf8')) as readonly FencedBlock[];
}

/** Returns the blocks of commands and their outputs, as the reader of the page wants them. */
function adapted({ blocks, reader }: ReleasedPage): FencedBlock[] {
  return blocks.flatMap((block, position) => {
    if (block.info === 'sh') return [reader.runsInJobs ? { ...block, text: asJob(block.text) } : block];
    if (blocks[position - 1]?.info !== 'sh' || block.info !== 'text output') return [];
    const text = Object.entries(reader.reworded ?? {}).reduce(
      (shown, [old, now]) => shown.replaceAll(old, now),
      block.text,
    );
    return [{ ...block, text }];
  });
}

/** Keeps the number of lines, so that errors still name the line of the page. */
function asJob(script: string): string {
  return `quorate run --cpu 0.1 -- sh -euc '${script.trimEnd().replaceAll("'", String.raw`'\''`)}'\n`;
}
