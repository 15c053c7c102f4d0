// Writes manual.json of a release. `record` runs it: node write-manual.ts CHECKOUT RELEASE_FOLDER
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type FencedBlock, parseBlocks } from '../../support/shell-blocks.ts';

const LANGUAGES = ['sh', 'js', 'python'];

/** Returns the blocks that can run, each followed by its output if the page shows it. */
function examplesOf(blocks: readonly FencedBlock[]): FencedBlock[] {
  return blocks.flatMap((block, position) => {
    if (!LANGUAGES.includes(block.info)) return [];
    const next = blocks[position + 1];
    // Below commands, a plain `text` block is only an illustration.
    const isOutput =
      next?.heading === block.heading && next.info.startsWith(block.info === 'sh' ? 'text output' : 'text');
    if (isOutput) return [block, { ...next, info: 'text output' }];
    // A program without an output is a fragment.
    return block.info === 'sh' ? [block] : [];
  });
}

const [checkout = '', destination = ''] = process.argv.slice(2);
const pages = ['README.md', ...globSync('docs/**/*.md', { cwd: checkout }).toSorted()];
const blocks = pages.flatMap((page) => examplesOf(parseBlocks(page, readFileSync(join(checkout, page), 'utf8'))));
writeFileSync(join(destination, 'manual.json'), `${JSON.stringify(blocks, null, 2)}\n`);
