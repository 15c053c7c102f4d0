import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ErrorGuide } from '../../src/base/error-guide.ts';
import { errorMessage } from '../../src/base/errors.ts';
import { ApiError, UnreachableError } from '../../src/client/http/client-error.ts';
import { isImportFailure, reloadForNewCode } from '../api/connection.ts';
import type { Query } from '../api/use-query.ts';
import { manualPath } from '../routing/manual-path.ts';
import { WithManualLinks } from './manual-links.tsx';

/** Replacements for those remedies of the error guide that suit only the command line, by error code. */
const REMEDIES: Readonly<Record<string, string | null>> = {
  unauthenticated: 'log in with a valid token; an administrator can create one: quorate token create',
  tokenExpired: 'log in with a new token; an administrator can create one: quorate token create',
  forbidden: 'if you need this, ask an administrator of the cluster',
  gone: null,
  noNodeReachable: 'check your network and whether the node is running, and try again',
  outcomeUnknown: 'check whether it took effect before you try again',
};

/** Shows what went wrong, and what to do next. */
export function Problem({ error }: { readonly error: unknown }): VNode {
  const remedy = useRemedy(error);
  const message = errorMessage(error);
  return (
    <div class="notice bad" role="alert">
      <p>
        <WithManualLinks text={isImportFailure(error) ? 'a part of the console could not be loaded' : message} />
        {error instanceof ApiError && <ErrorLink error={error} />}
      </p>
      {remedy !== null && (
        <p class="muted">
          <WithManualLinks text={remedy} />
        </p>
      )}
    </div>
  );
}

/** Links to the row of the manual that describes the exceeded limit, or else the error's code. */
function ErrorLink({ error: { code, problem } }: { readonly error: ApiError }): VNode {
  const page = problem.limit === undefined ? 'reference/errors' : 'reference/limits';
  return (
    <>
      {' '}
      (<a href={manualPath(page, `row-${problem.limit?.name ?? code}`)}>{code}</a>)
    </>
  );
}

function useRemedy(error: unknown): string | null {
  const code = String((error as { readonly code?: unknown } | null)?.code);
  const [guide, setGuide] = useState<Readonly<Record<string, ErrorGuide>>>({});
  const isOwn = Object.hasOwn(REMEDIES, code);
  useEffect(() => {
    if (isImportFailure(error)) void reloadForNewCode();
    if (isOwn || !(error instanceof ApiError)) return;
    // The message is still shown if the guide cannot be loaded.
    import('../../src/base/error-guide.ts').then(({ ERROR_GUIDE }) => setGuide(ERROR_GUIDE)).catch(() => undefined);
  }, [error]);
  if (isImportFailure(error)) return 'if the page does not come back by itself, load it again';
  return (isOwn ? REMEDIES[code] : guide[code]?.remedy) ?? null;
}

interface LoadedProps<Value> {
  readonly query: Query<Value>;
  readonly children: (value: Value) => ComponentChildren;
}

/** Shows the value of a query once it is there. */
export function Loaded<Value>({ query: { value, error }, children }: LoadedProps<Value>): VNode {
  // `ConnectionNotice` already says that the page is out of date, so an old value is shown without the error.
  const isReported = value !== undefined && error instanceof UnreachableError;
  return (
    <>
      {error !== null && !isReported && <Problem error={error} />}
      {value !== undefined && children(value)}
      {value === undefined && error === null && (
        <p class="loading" aria-busy="true">
          Loading…
        </p>
      )}
    </>
  );
}
