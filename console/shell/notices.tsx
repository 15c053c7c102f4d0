import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { SessionView } from '../../src/api/endpoints/sessions.ts';
import { refreshAll } from '../api/changes.ts';
import { type SessionCheck, stayConnected } from '../api/connection.ts';
import { downloadWithLogin, fileNameOf, linkToApi } from '../api/download.ts';
import { addressAt, moveToOtherMember, takeMovedFrom } from '../api/failover.ts';
import { Problem } from '../ui/problem.tsx';

const OFFERED_MEMBERS = 5;
const OUTAGES = { unreachable: 'does not answer', quorumLost: 'has no contact with a majority of the members' };

type Connection =
  /** `news` says what has happened, until the user dismisses it. */
  | { readonly state: 'connected'; readonly news: string | null }
  | { readonly state: 'noLeader' }
  | { readonly state: keyof typeof OUTAGES; readonly others: SessionView['others'] };

/**
 * Keeps the tab connected, and shows a notice when the node is unreachable, the quorum is lost or the leader changes.
 */
export function ConnectionNotice({ session }: { readonly session: SessionView }): VNode {
  const [connection, setConnection] = useState<Connection>({ state: 'connected', news: null });
  useEffect(() => {
    const from = takeMovedFrom();
    const moved = from === null ? null : `${from} stopped answering. This page continues at ${location.host}.`;
    setConnection({ state: 'connected', news: moved });
    void stayConnected(session, watcherFor(session, setConnection));
  }, []);
  return (
    <div class="shell-notice" role="status">
      {renderConnection(connection, () => setConnection({ state: 'connected', news: null }))}
    </div>
  );
}

function watcherFor(first: SessionView, show: (next: Connection) => void): (check: SessionCheck) => void {
  let last = first;
  let leader = first.leader;
  let wasUnreachable = false;
  function leave(state: keyof typeof OUTAGES, others: SessionView['others']): void {
    wasUnreachable = true;
    void moveToOtherMember(others);
    show({ state, others });
  }
  return (check) => {
    if (check === 'loggedOut') return location.reload();
    if (check === 'unreachable') return leave('unreachable', last.others);
    if (check.quorumLost) {
      // All other members count as alive, because the browser may reach members that this node cannot.
      const others = check.others.map(({ url }) => ({ url, isAlive: true }));
      return leave('quorumLost', others);
    }
    if (check.leader === null) show({ state: 'noLeader' });
    else if (check.leader !== leader || last.leader === null || wasUnreachable) {
      const change = check.leader === leader ? 'The connection is back' : 'The cluster has a new leader';
      show({ state: 'connected', news: `${change}. This page continues at ${location.host}.` });
      refreshAll();
    }
    last = check;
    leader = check.leader ?? leader;
    wasUnreachable = false;
  };
}

function renderConnection(connection: Connection, dismiss: () => void): VNode | null {
  switch (connection.state) {
    case 'connected':
      return connection.news === null ? null : (
        <p class="notice good">
          {connection.news}
          <button type="button" class="quiet" onClick={dismiss}>
            Dismiss
          </button>
        </p>
      );
    case 'noLeader':
      return (
        <p class="notice warn">
          The cluster has no leader at the moment, so this page may be out of date. It continues once a majority of the
          members has elected one.
        </p>
      );
    case 'quorumLost':
    case 'unreachable': {
      const others = connection.others.filter(({ url, isAlive }) => isAlive && /^https?:\/\//.test(url));
      return (
        <p class="notice bad">
          {location.host} {OUTAGES[connection.state]}, so this page is out of date. It continues when the node is back.
          {others.length > 0 && <span>Or log in at another member:</span>}
          {others.slice(0, OFFERED_MEMBERS).map(({ url }) => (
            <a key={url} href={addressAt(url)}>
              {new URL(url).host}
            </a>
          ))}
        </p>
      );
    }
  }
}

/** Turns clicks on links to the API into downloads with the login of the user, and shows their progress or failure. */
export function DownloadNotice(): VNode {
  const [{ name, error }, setState] = useState<{ name?: string; error?: unknown }>({});
  useEffect(() => {
    const listener = (event: MouseEvent): void => {
      const link = event.button < 2 && !event.defaultPrevented ? linkToApi(event) : null;
      if (link === null) return;
      event.preventDefault();
      setState({ name: fileNameOf(link) });
      downloadWithLogin(link).then(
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
