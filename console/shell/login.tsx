import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { client } from '../api/client.ts';
import { logIn, startSingleSignOn } from '../api/login.ts';
import { storedKey } from '../api/session-key.ts';
import { useQuery } from '../api/use-query.ts';
import { Field } from '../ui/action.tsx';
import { Problem } from '../ui/problem.tsx';
import { Brand } from '../ui/brand.tsx';

/**
 * Shows the login form, at the address of the page that the user wants.
 * @param error The error of a failed single sign-on, or null.
 */
export function LoginPage({ error: first }: { readonly error: unknown }): VNode {
  const [error, setError] = useState(first);
  const { value: providers = [] } = useQuery([], async () => (await client.call('GET /v1/login')).items);
  useEffect(() => {
    document.title = 'Log in · Quorate';
  }, []);
  const submit = (event: Event): void => {
    event.preventDefault();
    logIn((new FormData(event.target as HTMLFormElement).get('token') as string).trim()).catch(setError);
  };
  return (
    <main class="login">
      <Brand />
      <div class="panel stack">
        <h1>Log in</h1>
        {error !== null && <Problem error={error} />}
        {error === null && storedKey() !== null && (
          <p class="notice warn">Your login has ended. Log in again to return to this page.</p>
        )}
        {providers.map(({ name }) => (
          <button key={name} type="button" class="primary" onClick={() => void startSingleSignOn(name).catch(setError)}>
            Continue with {name}
          </button>
        ))}
        <form class="stack" method="post" onSubmit={submit}>
          <Field title="Token">
            <input name="token" type="password" autocomplete="current-password" placeholder="qt_…" required />
          </Field>
          <button type="submit" class={providers.length === 0 ? 'primary' : undefined}>
            Log in
          </button>
        </form>
      </div>
      <small>
        An administrator creates a token with <code>quorate token create</code>. The first one is in the file{' '}
        <code>admin.token</code> in the data folder of the first node.
      </small>
    </main>
  );
}

export function WaitingPage(): VNode {
  return (
    <main class="login">
      <Brand />
      <div class="panel stack" role="status">
        <h1>Waiting for the node</h1>
        <p>{location.host} does not answer, or has not found its cluster yet. This page continues when it does.</p>
        <p class="muted">
          A proxy in front of the node must also forward <code>/v1/</code>.
        </p>
      </div>
    </main>
  );
}
