import type { Verdict } from '../../../../../src/testing/report.ts';

/** One case in the page's list of all tests. */
export type SearchRow = readonly [title: string, verdict: Verdict, time: string, anchor: string, testId: string];

/** The part of the DOM that the script uses. The types of the whole DOM would be global, and replace those of Node. */
interface PageDocument {
  getElementById(id: string): PageElement;
  createElement(tag: string): PageElement;
}

interface PageElement {
  textContent: string;
  hidden: boolean;
  readonly value: string;
  readonly childElementCount: number;
  append(...children: readonly (PageElement | string)[]): void;
  addEventListener(event: string, listener: () => void): void;
}

/**
 * Fills and filters the list of all tests in the browser. The page contains the source of this function, so it must not
 * use any value outside of it.
 */
export function searchTests(page: PageDocument, words: Readonly<Record<Verdict, string>>): void {
  const rowsPerStep = 100;
  const byId = (id: string): PageElement => page.getElementById(id);
  const rows = JSON.parse(byId('data').textContent) as readonly SearchRow[];
  const texts = rows.map(([title, , , , testId]) => `${title} ${testId}`.toLowerCase());
  let found = rows;

  function create(tag: string, properties: object, ...children: readonly (PageElement | string)[]): PageElement {
    const created = Object.assign(page.createElement(tag), properties);
    created.append(...children);
    return created;
  }

  function draw([title, verdict, time, anchor]: SearchRow): PageElement {
    const name = anchor === '' ? title : create('a', { href: `#${anchor}` }, title);
    const badge = create('span', { className: `badge ${verdict}` }, words[verdict]);
    return create('tr', {}, ...[name, badge, time].map((cell) => create('td', {}, cell)));
  }

  function showMore(): void {
    const body = byId('rows');
    body.append(...found.slice(body.childElementCount, body.childElementCount + rowsPerStep).map(draw));
    byId('more').hidden = body.childElementCount === found.length;
  }

  function search(): void {
    const terms = byId('query').value.toLowerCase().split(/\s+/);
    const wanted = byId('verdict').value;
    found = rows.filter(
      ([, verdict], at) => (wanted === '' || verdict === wanted) && terms.every((term) => texts[at]?.includes(term)),
    );
    byId('found').textContent = `${found.length} of ${rows.length}`;
    byId('rows').textContent = '';
    showMore();
  }

  byId('query').addEventListener('input', search);
  byId('verdict').addEventListener('input', search);
  byId('more').addEventListener('click', showMore);
  search();
}
