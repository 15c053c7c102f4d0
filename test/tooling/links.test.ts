import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const PAGES = ['README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', ...globSync('docs/**/*.md', { cwd: ROOT })];

it('every link between pages leads to a file and heading that exist', () => {
  const links = PAGES.flatMap((page) => linksOf(page).map((link) => ({ page, link })));
  expect(links.filter(({ page, link }) => !leadsSomewhere(page, link))).toEqual([]);
});

it('the index lists every page of the manual', () => {
  const manual = globSync('**/*.md', { cwd: join(ROOT, 'docs'), exclude: ['adr/0*', 'README.md'] });
  const listed = linksOf('docs/README.md');
  expect(manual.filter((page) => !listed.includes(page))).toEqual([]);
});

it('the pages that the sources name exist', () => {
  const sources = globSync('{console,node,raft,src}/**/*.{ts,tsx}', { cwd: ROOT });
  const links = sources.flatMap((file) => read(file).match(/(?<![\w/])docs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? []);
  expect(links).not.toEqual([]);
  expect(links.filter((link) => !leadsSomewhere('README.md', link))).toEqual([]);
});

it('the source files and folders that the pages name exist', () => {
  const paths = globSync('{console,node,raft,src,test,scripts,examples}/**', { cwd: ROOT });
  const endings = new Set(paths.flatMap((path) => path.split('/').map((_, at, names) => names.slice(at).join('/'))));
  const named = /(?<=`)(?:[a-z\d/.-]+\.tsx?|(?:console|node|raft|src)\/[a-z\d/-]*[a-z\d])(?=\/?`)/g;
  const examples = /pause-group|note|volume/;
  const missing = PAGES.filter((page) => /ARCHITECTURE|CONTRIBUTING|GLOSSARY|adr\/|internals\//.test(page)).flatMap(
    (page) =>
      (read(page).match(named) ?? [])
        .filter((path) => !endings.has(path) && !examples.test(path))
        .map((path) => `${page}: ${path}`),
  );
  expect(missing).toEqual([]);
});

it('the life of a job names functions that its files have', () => {
  const steps = [...read('docs/ARCHITECTURE.md').matchAll(/^\d+\. `(\S+\.ts)`, `(\w+)`:/gm)];
  expect(steps).not.toEqual([]);
  for (const [, file, name] of steps)
    expect(read(file!), file).toMatch(new RegExp(`^((export )?\\w+| +(async)?) ${name}\\b`, 'm'));
});

function linksOf(page: string): readonly string[] {
  const links = [...read(page).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  return links.filter((link) => !link.startsWith('http'));
}

function leadsSomewhere(page: string, link: string): boolean {
  const [path = '', anchor] = link.split('#');
  const target = path === '' ? page : normalize(join(dirname(page), path));
  if (!existsSync(join(ROOT, target))) return false;
  return anchor === undefined || anchorsOf(target).includes(anchor);
}

/** As GitHub derives them from the headings. */
function anchorsOf(page: string): readonly string[] {
  const headings = [...read(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => heading);
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w\- ]/g, '')
      .replaceAll(' ', '-'),
  );
}

function read(page: string): string {
  return readFileSync(join(ROOT, page), 'utf8');
}
