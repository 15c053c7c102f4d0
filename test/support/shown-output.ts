// Compares the output that the manual shows with real output. A page marks such a block in one of two ways:
// - `text output` is the output of the `sh` block above it, and is compared when a test runs the page.
// - `text output: FILE` needs more than a shell, so that test file produces it and calls `expectShownOutput`.
import { expect } from 'vitest';
import { type FencedBlock, fencedBlocks, outputOfBlock } from './shell-blocks.ts';

const DURATION = String.raw`\d+(?:\.\d+)?(?:ms|s|m|h|d)`;

/** What differs between two runs or two machines, and its replacement on both sides of a comparison. */
const MASKS: readonly (readonly [RegExp, string])[] = [
  [/\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/g, 'ID'],
  [/\b\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME'],
  [new RegExp(String.raw`\b${DURATION}(?: ?${DURATION})*\b`, 'g'), 'DURATION'],
  [/\b127\.0\.0\.1:\d+/g, 'ADDRESS'],
  // A test run omits these words if only one worker fits.
  [/, with up to \d+ workers/g, ''],
  [/\b\d+ (worker|machine)s?\b/g, 'N $1s'],
  [/(?<=FAIL \S+ on )\S+/g, 'MACHINE'],
  // The number of Bazel's actions depends on the toolchain.
  [/\b\d+ (processes|internal|remote)\b/g, 'N $1'],
  // The widths of columns depend on the masked values.
  [/\s+/g, ' '],
];

function maskedLines(text: string): readonly string[] {
  const lines = text
    .split('\n')
    .map((line) => MASKS.reduce((masked, [pattern, mask]) => masked.replaceAll(pattern, mask), line).trim());
  return lines.filter((line) => line !== '' && line !== '…');
}

/**
 * Returns the first shown line, with its masks, that the real output lacks, or null if it has all of them in that order.
 * Within a shown line, `…` stands for any text. The real output may have further lines, because notices about waiting
 * jobs and about the environment depend on the machine and its load.
 */
export function firstMissingLine(shown: string, real: string): string | null {
  let remaining = maskedLines(real);
  for (const line of maskedLines(shown)) {
    const parts = line.split('…').map((part) => RegExp.escape(part));
    const pattern = new RegExp(`^${parts.join('.*')}$`);
    const position = remaining.findIndex((candidate) => pattern.test(candidate));
    if (position === -1) return line;
    remaining = remaining.slice(position + 1);
  }
  return null;
}

function expectMatch({ page, line, text }: FencedBlock, real: string): void {
  expect(firstMissingLine(text, real), `${page}:${line} shows a line that is not in:\n${real}\n`).toBeNull();
}

/** Compares each `text output` block of a page with what its commands printed when `commandsOf(blocks)` ran. */
export function expectOutputsOfPage(blocks: readonly FencedBlock[], stdout: string): void {
  for (const [position, block] of blocks.entries()) {
    if (block.info === 'text output') expectMatch(block, outputOfBlock(blocks[position - 1]!, stdout));
  }
}

/** Compares the `text output: FILE` block below a heading with the output that the calling test has produced. */
export function expectShownOutput(page: string, heading: string, real: string): void {
  const block = fencedBlocks(page).find((block) => block.heading === heading && block.info.startsWith('text output: '));
  expectMatch(block ?? expect.fail(`${page} shows no output below "${heading}"`), real);
}
