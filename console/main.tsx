import { render } from 'preact';
import { followChanges } from './api/changes.ts';
import { client } from './api/client.ts';
import { setUser } from './api/user.ts';
import { followLinks } from './routing/location.ts';
import { App } from './shell/app.tsx';
import { LoginPage } from './shell/login.tsx';

async function start(): Promise<void> {
  const { session } = await client.call('GET /v1/session');
  if (session === null) return render(<LoginPage />, document.body);
  setUser(session.caller);
  followLinks();
  void followChanges(new AbortController().signal);
  render(<App />, document.body);
}

void start();
