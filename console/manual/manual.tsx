import { type ComponentChild, h, type VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { navigate, pathTo, pathWith, useLocation } from '../routing/location.ts';
import { manualPageAt, manualPath } from '../routing/manual-path.ts';
import { Brand } from '../ui/brand.tsx';
import { Empty, Page } from '../ui/page.tsx';
import { Problem } from '../ui/problem.tsx';
import { MANUAL } from './bundled-manual.ts';
import type { ManualNode } from './contents.ts';
import type { ManualIndex } from './manual-index.ts';

const TITLES = new Map(MANUAL.chapters.flatMap(({ pages }) => pages).map(({ path, title }) => [path, title]));

let loadingIndex: Promise<ManualIndex> | undefined;

/** Shows the manual. It asks the cluster for nothing, so it needs neither a login nor a quorum. */
export function Manual(): VNode {
  const { pathname, searchParams, hash } = useLocation();
  const path = manualPageAt(pathname) ?? '';
  const query = searchParams.get('search') ?? '';
  return (
    <div class="shell manual">
      <Contents key={pathname} current={path} />
      <main>
        <input
          type="search"
          aria-label="Search the manual"
          placeholder="Search the manual"
          value={query}
          // Only the first character adds an entry to the history, so that the browser goes back to the page.
          onInput={({ currentTarget }) =>
            navigate(pathWith({ search: currentTarget.value }), query === '' ? 'push' : 'replace')
          }
        />
        {query.trim() === '' ? <Article key={path} path={path} anchor={hash.slice(1)} /> : <Results query={query} />}
      </main>
    </div>
  );
}

function Contents({ current }: { readonly current: string }): VNode {
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => document.querySelector('.sidebar [aria-current]')?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'}>
      <div class="sidebar-top">
        <Brand />
        <a class="button" href={pathTo([])}>
          Console
        </a>
        <button type="button" class="sidebar-menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          Contents
        </button>
      </div>
      <nav aria-label="Contents">
        {MANUAL.chapters.map(({ title, pages }) => (
          <div key={title}>
            <small>{title}</small>
            {pages.map((page) => (
              <a key={page.path} href={manualPath(page.path)} aria-current={page.path === current ? 'page' : undefined}>
                {page.title}
              </a>
            ))}
          </div>
        ))}
      </nav>
    </header>
  );
}

function Article({ path, anchor }: { readonly path: string; readonly anchor: string }): VNode {
  const load = MANUAL.pages.get(path);
  const { value: body, error } = useLoaded(load);
  const content = useMemo(() => body?.map(toElement), [body]);
  useEffect(() => {
    const target = document.getElementById(anchor);
    target?.scrollIntoView();
    // The selector `:target` does not follow a change of the address by a script.
    target?.classList.add('linked');
    return () => target?.classList.remove('linked');
  }, [anchor, body]);
  if (load === undefined)
    return (
      <Page title="No such page">
        <Empty title="The manual of this version has no such page." />
      </Page>
    );
  return (
    <Page title={TITLES.get(path) ?? 'Manual'}>
      {error === undefined ? <article aria-busy={body === undefined}>{content}</article> : <Problem error={error} />}
    </Page>
  );
}

function toElement(node: ManualNode): ComponentChild {
  if (typeof node === 'string') return node;
  // Tables and code can be wider than the screen, and a keyboard must be able to scroll them.
  const isScrollable = node.tag === 'table' || node.tag === 'pre';
  return h(node.tag, { ...node.attributes, ...(isScrollable && { tabIndex: 0 }) }, ...node.children.map(toElement));
}

function Results({ query }: { readonly query: string }): VNode {
  const { value: index, error } = useLoaded(loadIndex);
  const pages = index?.search(query);
  return (
    <Page title="Search">
      {error !== undefined && <Problem error={error} />}
      {pages?.length === 0 && <Empty title="No page has these words." />}
      <div class="stack results" aria-busy={pages === undefined}>
        {pages?.map((matches) => (
          <section key={matches[0]?.section.page.path} class="panel">
            <h2>{matches[0]?.section.page.title}</h2>
            {matches.map(({ section: { page, anchor, heading }, excerpt }) => (
              <p>
                <a href={manualPath(page.path, anchor)}>{heading || 'Introduction'}</a>{' '}
                <span class="muted">{excerpt}</span>
              </p>
            ))}
          </section>
        ))}
      </div>
    </Page>
  );
}

function loadIndex(): Promise<ManualIndex> {
  loadingIndex ??= Promise.all([import('./manual-index.ts'), MANUAL.loadSections()]).then(
    ([{ ManualIndex }, sections]) => new ManualIndex(sections),
  );
  return loadingIndex;
}

function useLoaded<Value>(load: (() => Promise<Value>) | undefined): {
  readonly value?: Value;
  readonly error?: unknown;
} {
  const [result, setResult] = useState<{ readonly value?: Value; readonly error?: unknown }>({});
  useLayoutEffect(() => {
    load?.().then(
      (value) => setResult({ value }),
      (error: unknown) => setResult({ error }),
    );
  }, [load]);
  return result;
}
