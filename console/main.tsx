import { render, type VNode } from 'preact';
import { checkSession, isImportFailure, reloadForNewCode } from './api/connection.ts';
import { acceptHandover } from './api/failover.ts';
import { finishSingleSignOn, isBackFromProvider } from './api/login.ts';
import { onKeyChange } from './api/session-key.ts';
import { setUser } from './api/user.ts';
import { interceptLinkClicks, hasPathPrefix, pathSegments } from './routing/location.ts';
import { manualPageAt } from './routing/manual-path.ts';
import { App } from './shell/app.tsx';
import { LoginPage, WaitingPage } from './shell/login.tsx';
import { AREAS } from './shell/pages.ts';
import { applyTheme } from './shell/theme.tsx';

const RETRY_MS = 2000;

function show(page: VNode): void {
  render(page, document.body);
}

async function start(): Promise<void> {
  const notice = document.querySelector('#not-loaded');
  // Under a path prefix the console does not start, because the API at the root of this host may be another cluster's.
  if (hasPathPrefix()) return notice?.removeAttribute('id');
  notice?.remove();
  if (manualPageAt(location.pathname) !== null) {
    const { Manual } = await import('./manual/manual.tsx');
    return show(<Manual />);
  }
  if (isBackFromProvider()) return finishSingleSignOn().catch((error: unknown) => show(<LoginPage error={error} />));
  if (await acceptHandover()) return location.reload();
  const check = await checkSession();
  if (check === 'loggedOut') return show(<LoginPage error={null} />);
  if (check === 'unreachable') {
    setTimeout(() => void start(), RETRY_MS);
    return show(<WaitingPage />);
  }
  setUser(check.caller);
  show(<App session={check} />);
}

/** Loads the code of the page while the login is checked. A failure is reported when the page is shown. */
function preloadPage(): void {
  const [path = '', id] = pathSegments(new URL(location.href)) ?? [];
  const area = AREAS.find((one) => one.path === path);
  // A failure can be ignored here, because the code is imported again when the page is shown.
  (id === undefined ? area?.list : area?.detail)?.().catch(() => {});
}

applyTheme();
interceptLinkClicks();
onKeyChange(() => location.reload());
addEventListener('unhandledrejection', ({ reason }) => {
  if (isImportFailure(reason)) void reloadForNewCode();
});
void start();
preloadPage();
