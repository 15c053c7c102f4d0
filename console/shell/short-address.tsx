import type { VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { ObjectKind } from '../../src/base/object-names.ts';
import { findObjects } from '../../src/client/find-objects.ts';
import { client } from '../api/client.ts';
import { useQuery } from '../api/use-query.ts';
import { navigate, pathTo } from '../routing/location.ts';
import { Empty, Page } from '../ui/page.tsx';
import { Problem } from '../ui/problem.tsx';

interface Props {
  readonly area: string;
  readonly kind: ObjectKind;
  readonly id: string;
}

/** Replaces the short id in the address with the full one, or lists the candidates. */
export function ShortAddress({ area, kind, id }: Props): VNode {
  const { value: found, error } = useQuery([kind, id], async (signal) =>
    (await findObjects(client, kind, id, { signal })).map((one) => one.id).filter((full) => full.endsWith(id)),
  );
  const hrefOf = (full: string): string => pathTo([area, full]) + location.search + location.hash;
  const only = found?.length === 1 ? found[0] : undefined;
  useLayoutEffect(() => {
    if (only !== undefined) navigate(hrefOf(only), 'replace');
  }, [only]);
  return (
    <Page title={id}>
      {error !== null && <Problem error={error} />}
      {found !== undefined && only === undefined && (
        <Empty title={found.length === 0 ? `No ${kind} has this ID` : `Several ${kind}s have this short ID`}>
          {found.map((full) => (
            <p key={full}>
              <a href={hrefOf(full)}>{full}</a>
            </p>
          ))}
        </Empty>
      )}
    </Page>
  );
}
