import type { VNode } from 'preact';
import { useErrorBoundary, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { SessionView } from '../../src/api/endpoints/sessions.ts';
import type { ObjectKind } from '../../src/base/object-names.ts';
import { can, canSomewhere } from '../api/user.ts';
import { pathSegments, useLocation } from '../routing/location.ts';
import { Empty, Page } from '../ui/page.tsx';
import { Problem } from '../ui/problem.tsx';
import { JumpDialog, KeysDialog } from './dialogs.tsx';
import { listenForShortcuts } from './keys.ts';
import { ConnectionNotice, DownloadNotice } from './notices.tsx';
import { type Area, AREAS, type LoadPage, type PageComponent } from './pages.ts';
import { Sidebar } from './sidebar.tsx';

const SHORT_UUID = /^[0-9a-f]{8}$/;
/**
 * The kinds of objects in the areas where every id is a UUID. Builds are missing, because users may choose their ids.
 */
const KINDS: Readonly<Record<string, ObjectKind>> = {
  jobs: 'job',
  groups: 'group',
  pipelines: 'pipeline',
  tests: 'test run',
};

export function App({ session }: { readonly session: SessionView }): VNode {
  const url = useLocation();
  const [path = '', id = '', ...rest] = pathSegments(url) ?? ['?'];
  const areas = AREAS.filter(({ scope, isOfCluster }) => (isOfCluster ? can(scope) : canSomewhere(scope)));
  const area = areas.find((one) => one.path === path);
  const page = useMemo(() => area && pageOf(area, id), [area, id]);
  const load = rest.length > 0 ? undefined : page;
  const [dialog, setDialog] = useState<'jump' | 'keys' | null>(null);
  useLayoutEffect(() => listenForShortcuts(areas, setDialog), []);

  // After navigation, the focus moves to the new page, so that keyboards and screen readers continue at its start.
  const main = useRef<HTMLElement>(null);
  const focused = useRef(url.pathname);
  useLayoutEffect(() => {
    if (focused.current !== url.pathname) main.current?.focus({ preventScroll: true });
    focused.current = url.pathname;
  }, [url.pathname]);
  const skip = (event: Event): void => {
    event.preventDefault();
    main.current?.focus();
  };

  return (
    <div class="shell">
      <a class="skip button" href="#content" onClick={skip}>
        Skip to the content
      </a>
      <Sidebar areas={areas} current={area} onOpen={setDialog} />
      <main ref={main} id="content" tabIndex={-1}>
        <ConnectionNotice session={session} />
        <DownloadNotice />
        {load === undefined ? <NoPage /> : <LazyPage key={`${path}/${id}`} load={load} id={id} />}
      </main>
      {dialog === 'jump' && <JumpDialog areas={areas} onClose={() => setDialog(null)} />}
      {dialog === 'keys' && <KeysDialog areas={areas} onClose={() => setDialog(null)} />}
    </div>
  );
}

function pageOf({ path, list, detail }: Area, id: string): LoadPage | undefined {
  if (id === '') return list;
  const kind = KINDS[path];
  if (kind === undefined || !SHORT_UUID.test(id)) return detail;
  return async () => {
    const { ShortAddress } = await import('./short-address.tsx');
    return () => <ShortAddress area={path} kind={kind} id={id} />;
  };
}

function LazyPage({ load, id }: { readonly load: LoadPage; readonly id: string }): VNode | null {
  const [{ Loaded, error }, setResult] = useState<{ Loaded?: PageComponent; error?: unknown }>({});
  const [thrown] = useErrorBoundary((cause: unknown) => reportError(cause)) as [unknown, unknown];
  useLayoutEffect(() => {
    load().then(
      (page) => setResult({ Loaded: page }),
      (cause: unknown) => setResult({ error: cause }),
    );
  }, [load]);
  if ((error ?? thrown) === undefined) return Loaded === undefined ? null : <Loaded id={id} />;
  return (
    <Page title="This page has failed">
      <Problem error={error ?? thrown} />
      <div class="row">
        <button type="button" onClick={() => location.reload()}>
          Load it again
        </button>
      </div>
    </Page>
  );
}

function NoPage(): VNode {
  return (
    <Page title="No such page">
      <Empty title="This address has no page, or your token does not allow it.">
        <p>Choose a page in the navigation, or log in with another token.</p>
      </Empty>
    </Page>
  );
}
