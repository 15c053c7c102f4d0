import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { canSomewhere } from '../api/rights.ts';
import { pathTo, segmentsOf, useLocation } from '../routing/location.ts';
import { Empty, Page } from '../ui/page.tsx';
import { Problem } from '../ui/problem.tsx';
import { AREAS, type LoadPage, type PageComponent } from './pages.ts';

export function App(): VNode {
  const [path = '', id = '', ...rest] = segmentsOf(useLocation()) ?? ['?'];
  const areas = AREAS.filter(({ scope }) => canSomewhere(scope));
  const area = areas.find((one) => one.path === path);
  const load = rest.length > 0 ? undefined : id === '' ? area?.list : area?.detail;
  return (
    <div class="shell">
      <nav class="sidebar" aria-label="Main">
        {[...Map.groupBy(areas, ({ heading }) => heading)].map(([heading, ofHeading]) => (
          <div key={heading}>
            <small>{heading}</small>
            {ofHeading.map((one) => (
              <a href={pathTo([one.path])} aria-current={one === area ? 'page' : undefined}>
                {one.title}
              </a>
            ))}
          </div>
        ))}
      </nav>
      <main>{load === undefined ? <NoPage /> : <LazyPage key={`${path}/${id}`} load={load} id={id} />}</main>
    </div>
  );
}

function LazyPage({ load, id }: { readonly load: LoadPage; readonly id: string }): VNode | null {
  const [{ Loaded, error }, setResult] = useState<{ Loaded?: PageComponent; error?: unknown }>({});
  useEffect(() => {
    load().then(
      (page) => setResult({ Loaded: page }),
      (cause: unknown) => setResult({ error: cause }),
    );
  }, [load]);
  if (error !== undefined) return <Problem error={error} />;
  return Loaded === undefined ? null : <Loaded id={id} />;
}

function NoPage(): VNode {
  return (
    <Page title="No such page">
      <Empty title="This address has no page, or your token does not allow it." />
    </Page>
  );
}
