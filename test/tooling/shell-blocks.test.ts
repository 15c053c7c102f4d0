import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { fencedBlocks, PAGES } from '../support/shell-blocks.ts';

const ROOT = join(import.meta.dirname, '../..');
const blocks = PAGES.flatMap(fencedBlocks);

it('every command of the documentation is run by a test, or marked with the reason why not', () => {
  const known = /^(sh( not-run: \w.*)?|js|ts|groovy|python|json|nginx|toml|yaml|text( output(: \S+)?)?|mermaid|)$/;
  const unclear = blocks.filter(({ info }) => !known.test(info));
  expect(unclear.map(({ page, line, info }) => `${page}:${line} ${info}`)).toEqual([]);
});

it('every guide shows output that a test compares', () => {
  const guides = PAGES.filter((page) => page.startsWith('docs/guides/'));
  const withOutput = new Set(blocks.filter(({ info }) => info.startsWith('text output')).map(({ page }) => page));
  expect(guides.filter((page) => !withOutput.has(page))).toEqual([]);
});

it('every output follows commands that are run, or names the test that compares it', () => {
  for (const [position, { page, line, info }] of blocks.entries()) {
    const place = `${page}:${line}`;
    if (info === 'text output') expect(blocks[position - 1], place).toMatchObject({ page, info: 'sh' });
    const test = /^text output: (.*)/.exec(info)?.[1];
    if (test !== undefined) expect(readFileSync(join(ROOT, test), 'utf8'), place).toContain(page);
  }
});

it('finds the blocks of all pages', () => {
  expect(blocks.filter(({ info }) => info.startsWith('sh')).length).toBeGreaterThan(50);
});
