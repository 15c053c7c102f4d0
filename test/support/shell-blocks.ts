import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');

/** The pages whose commands readers type. */
export const PAGES: readonly string[] = ['README.md', 'CONTRIBUTING.md', ...globSync('docs/**/*.md', { cwd: ROOT })];

/** A fenced block of a page. */
export interface FencedBlock {
  readonly page: string;
  /** The text of the last heading above the block. */
  readonly heading: string;
  /** The number of the block's first line of text, counted from 1. */
  readonly line: number;
  /**
   * What follows the opening fence: the language, then `not-run: REASON` for commands that no test runs, or `output` for
   * output that `shown-output.ts` compares.
   */
  readonly info: string;
  readonly text: string;
}

/** Matching both at once keeps a comment within a block from being taken for a heading. */
const HEADING_OR_BLOCK = /^#+ (?<title>[^\n]*)$|^(?<indent> *)```(?<info>[^\n]*)\n(?<text>.*?)^\k<indent>```$/gms;

export function fencedBlocks(page: string): readonly FencedBlock[] {
  return parseBlocks(page, readFileSync(join(ROOT, page), 'utf8'));
}

export function parseBlocks(page: string, source: string): readonly FencedBlock[] {
  const blocks: FencedBlock[] = [];
  let heading = '';
  for (const { index, groups } of source.matchAll(HEADING_OR_BLOCK)) {
    const { title, info = '', text = '' } = groups ?? {};
    if (title === undefined) {
      blocks.push({ page, heading, line: source.slice(0, index).split('\n').length + 1, info, text });
    } else {
      heading = title;
    }
  }
  return blocks;
}

/** The line that the script of a page prints before and after the output of a block. */
function delimiterOf({ line }: FencedBlock): string {
  return `=== output of line ${line}`;
}

/**
 * Returns the `sh` blocks of a page as one script, or '' if there are none. Each command has the same line number as in
 * the page. If the page shows the output of a block, the script prints both of its streams between delimiters.
 */
export function commandsOf(blocks: readonly FencedBlock[]): string {
  let script = '';
  for (const [position, block] of blocks.entries()) {
    if (block.info !== 'sh') continue;
    const isShown = blocks[position + 1]?.info === 'text output';
    const printDelimiter = `echo '${delimiterOf(block)}'`;
    // These two commands take the lines of the fences.
    const opening = isShown ? `${printDelimiter}; {` : '';
    const closing = isShown ? `} 2>&1; ${printDelimiter}` : '';
    script += '\n'.repeat(block.line - 1 - script.split('\n').length) + `${opening}\n${block.text}${closing}\n`;
  }
  return script;
}

/** Returns the part of a script's standard output that a block has printed, or '' if the block did not run. */
export function outputOfBlock(block: FencedBlock, stdout: string): string {
  return stdout.split(`${delimiterOf(block)}\n`)[1] ?? '';
}
