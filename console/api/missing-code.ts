import { checkSession } from './connection.ts';

const RELOADED_AT = 'quorate.reloadedAt';
/** A file that is still missing after a reload must not cause an endless loop. */
const RELOAD_PAUSE_MS = 30_000;
const RETRY_MS = 2000;

/** Whether `import()` has failed, in the words of Chromium, Firefox or Safari. */
export function isMissingCode(error: unknown): boolean {
  return error instanceof TypeError && /dynamically imported module|Importing a module script/.test(error.message);
}

/** After an upgrade, a node no longer has the files of the version that this page runs. Waits until the node answers. */
export async function reloadForNewCode(): Promise<void> {
  if (Date.now() - Number(sessionStorage.getItem(RELOADED_AT)) < RELOAD_PAUSE_MS) return;
  if ((await checkSession()) === 'unreachable') return void setTimeout(() => void reloadForNewCode(), RETRY_MS);
  sessionStorage.setItem(RELOADED_AT, String(Date.now()));
  location.reload();
}
