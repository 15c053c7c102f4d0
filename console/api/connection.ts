import type { SessionView } from '../../src/api/endpoints/sessions.ts';
import { followChanges, refreshAll } from './changes.ts';
import { client } from './client.ts';
import { canSomewhere } from './user.ts';

const CHECK_MS = 2000;
const CHECK_TIMEOUT_MS = 8000;

const RELOADED_AT = 'quorate.reloadedAt';
/** The shortest time between two reloads, so that a file that stays missing does not cause a tight reload loop. */
const RELOAD_PAUSE_MS = 30_000;
const RELOAD_RETRY_MS = 2000;

/** The result of asking the node for the session. `loggedOut` means that the token is revoked, expired or missing. */
export type SessionCheck = SessionView | 'loggedOut' | 'unreachable';

export async function checkSession(): Promise<SessionCheck> {
  try {
    const { session } = await client.call('GET /v1/session', { signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) });
    return session ?? 'loggedOut';
  } catch {
    // The caller shows every failure as a lost connection, and checks again.
    return 'unreachable';
  }
}

/**
 * Follows the events while the tab is visible, and checks the session at intervals. Each event stream starts at a log
 * index from before the pages read their data, so the pages miss no change.
 * @param first The session as it was read before the first page was shown.
 */
export async function stayConnected(first: SessionView, report: (check: SessionCheck) => void): Promise<never> {
  let stream = openStream(first);
  document.addEventListener('visibilitychange', () => {
    if (document.hidden) stream.abort();
  });
  for (;;) {
    await untilNextCheck();
    const check = await checkSession();
    report(check);
    if (typeof check === 'string') stream.abort();
    else if (stream.signal.aborted) {
      stream = openStream(check);
      refreshAll();
    }
  }
}

/** Starts to follow the events. The signal of the returned controller is aborted once the stream has ended. */
function openStream({ index }: SessionView): AbortController {
  const stream = new AbortController();
  if (document.hidden) stream.abort();
  else if (canSomewhere('jobs:read')) void followChanges(index, stream.signal).finally(() => stream.abort());
  return stream;
}

/** Waits until the next check is due: at once when the tab becomes visible, and never while it is hidden. */
function untilNextCheck(): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      if (document.hidden) return;
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', finish);
      resolve();
    };
    const timer = setTimeout(finish, CHECK_MS);
    document.addEventListener('visibilitychange', finish);
  });
}

/** Returns whether an error comes from a failed `import()`, judging by the messages of Chromium, Firefox and Safari. */
export function isImportFailure(error: unknown): boolean {
  return error instanceof TypeError && /dynamically imported module|Importing a module script/.test(error.message);
}

/**
 * Reloads the page as soon as the node answers, because an upgraded node no longer has the files of the version that
 * this page runs. Does nothing within `RELOAD_PAUSE_MS` of the last reload.
 */
export async function reloadForNewCode(): Promise<void> {
  if (Date.now() - Number(sessionStorage.getItem(RELOADED_AT)) < RELOAD_PAUSE_MS) return;
  if ((await checkSession()) === 'unreachable') return void setTimeout(() => void reloadForNewCode(), RELOAD_RETRY_MS);
  sessionStorage.setItem(RELOADED_AT, String(Date.now()));
  location.reload();
}
