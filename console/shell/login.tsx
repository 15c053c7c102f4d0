import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { logIn } from '../api/login.ts';
import { Field } from '../ui/action.tsx';
import { Problem } from '../ui/problem.tsx';

export function LoginPage(): VNode {
  const [error, setError] = useState<unknown>(null);
  const submit = (event: Event): void => {
    event.preventDefault();
    logIn((new FormData(event.target as HTMLFormElement).get('token') as string).trim()).catch(setError);
  };
  return (
    <main class="login">
      <h1>Log in to Quorate</h1>
      <form class="stack" method="post" onSubmit={submit}>
        <Field title="Token">
          <input name="token" type="password" required />
        </Field>
        {error !== null && <Problem error={error} />}
        <button class="primary">Log in</button>
      </form>
    </main>
  );
}
