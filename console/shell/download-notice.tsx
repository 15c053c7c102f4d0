import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { download, fileNameOf, linkToApi } from '../api/download.ts';
import { Problem } from '../ui/problem.tsx';

/** Makes all links to the API downloads with the login of the user, and shows how they are doing. */
export function DownloadNotice(): VNode {
  const [{ name, error }, setState] = useState<{ name?: string; error?: unknown }>({});
  useEffect(() => {
    const listener = (event: MouseEvent): void => {
      const link = event.button < 2 && !event.defaultPrevented ? linkToApi(event) : null;
      if (link === null) return;
      event.preventDefault();
      setState({ name: fileNameOf(link) });
      download(link).then(
        () => setState({}),
        (cause: unknown) => setState({ error: cause }),
      );
    };
    addEventListener('click', listener);
    addEventListener('auxclick', listener);
    addEventListener('popstate', () => setState(({ error: _, ...rest }) => rest));
  }, []);
  return (
    <div class="shell-notice" role="status">
      {name !== undefined && <p class="notice active">Downloading {name}…</p>}
      {error !== undefined && <Problem error={error} />}
    </div>
  );
}
