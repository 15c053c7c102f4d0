import { expect, it } from 'vitest';
import type { ManualElement, ManualNode } from '../../console/manual/contents.ts';
import { ManualIndex } from '../../console/manual/manual-index.ts';
import { manualPath } from '../../console/routing/manual-path.ts';
import { chaptersOf, readManual, sectionsOf } from '../../scripts/read-manual.ts';
import { ERROR_GUIDE } from '../../src/base/error-guide.ts';
import { QUESTIONS } from './manual-questions.ts';

const pages = readManual((file) => file);
const index = new ManualIndex(pages.flatMap(sectionsOf));

function elementsIn(nodes: readonly ManualNode[]): ManualElement[] {
  return nodes.flatMap((node) => (typeof node === 'string' ? [] : [node, ...elementsIn(node.children)]));
}

const addresses = new Set(
  pages.flatMap(({ path, body }) => elementsIn(body).map(({ attributes }) => manualPath(path, attributes?.['id']))),
);

it('the search has the right page among its first three for 18 of 20 questions', () => {
  const answers = QUESTIONS.map(([question, right]) => {
    const found = index.search(question).map(([best]) => best!.section.page.path);
    return { question, right, found: found.slice(0, 3) };
  });
  const missed = answers.filter(({ right, found }) => !found.some((path) => right.includes(path)));
  expect(missed.length, JSON.stringify(missed)).toBeLessThanOrEqual(2);
});

it('the search finds a name in its row, and a word that is not complete', () => {
  expect(index.search('specBytes')[0]?.[0]).toMatchObject({
    section: { page: { path: 'reference/limits' }, anchor: 'row-specBytes' },
    excerpt: expect.stringContaining('256 KiB'),
  });
  expect(index.search('kuberne')[0]?.[0]?.section.page.path).toBe('operations/pools/kubernetes');
  expect(index.search('the')).toEqual([]);
});

it('every link of the manual leads to a page and an anchor in the console, or to another site', () => {
  const links = elementsIn(pages.flatMap(({ body }) => body)).flatMap(({ attributes }) => attributes?.['href'] ?? []);
  expect(links.length).toBeGreaterThan(500);
  expect(links.filter((link) => !addresses.has(link) && !/^https?:/.test(link))).toEqual([]);
});

it('each error code has a row to which the console can link', () => {
  const links = Object.keys(ERROR_GUIDE).map((code) => manualPath('reference/errors', `row-${code}`));
  expect(links.filter((link) => !addresses.has(link))).toEqual([]);
});

it('the sidebar lists every page once', () => {
  const listed = chaptersOf(pages).flatMap((chapter) => chapter.pages.map(({ path }) => path));
  expect(['', ...listed].toSorted()).toEqual(pages.map(({ path }) => path).toSorted());
});
