import { createLocalJWKSet, type JSONWebKeySet, jwtVerify } from 'jose';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { runCommand } from '../../../node/cli/run-program.ts';
import { PROGRAM } from '../../../node/program.ts';
import { startIdentityProvider } from '../../support/identity-provider.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

const cluster = useCluster({ size: 1 });

/** Runs the command line in this process. */
async function quorate(
  args: readonly string[],
  { env = {}, stdin = '', onPrompt = async () => {} }: Options = {},
): Promise<{ readonly code: number; readonly stdout: string; readonly stderr: string }> {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const written = Promise.all([text(stdout), text(stderr)]);
  let shown = '';
  stderr.on('data', (chunk: Buffer) => {
    shown += chunk.toString();
    const [, url, code] = /Open (\S+)\n(?:and enter the code (\S+)|in a browser.*)\n/.exec(shown) ?? [];
    if (url === undefined) return;
    shown = '';
    void onPrompt(code ?? url);
  });
  const { http } = await cluster().node(0).requireFile();
  const ended = await runCommand(
    {
      env: { QUORATE_URL: `http://${http}`, HOME: cluster().folder, ...env },
      stdin: Readable.from([Buffer.from(stdin)]),
      stdout: new ProgramOutput(stdout),
      stderr: new ProgramOutput(stderr),
      onSignal: () => () => undefined,
      onExit: () => () => undefined,
      program: PROGRAM,
    },
    args,
  );
  stdout.end();
  stderr.end();
  const [out, errors] = await written;
  return { code: ended, stdout: out, stderr: errors };
}

interface Options {
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly onPrompt?: (codeOrUrl: string) => Promise<unknown>;
}

it('a user logs in with an identity provider, and a job proves to others who submitted it', async () => {
  const provider = await startIdentityProvider();
  const asAdmin = { env: { QUORATE_TOKEN: await cluster().adminToken() } };
  const settings = {
    issuer: provider.issuer,
    audience: 'quorate',
    login: { clientId: provider.clientId, flow: 'browser' },
    rules: [
      {
        claims: { groups: 'staff' },
        grants: [{ projects: ['team-a'], role: 'submitter', isolation: ['process', 'sandbox'] }],
      },
      { claims: { sub: 'root' }, role: 'admin' },
    ],
  };
  const set = await quorate(['identity-provider', 'set', 'sso', '-'], { ...asAdmin, stdin: JSON.stringify(settings) });
  expect(set).toMatchObject({ code: 0, stdout: 'sso set with 2 rules\n' });
  expect((await quorate(['jobs'])).stderr).toMatch(/\(unauthenticated\)/);

  const first = await quorate(['login'], { onPrompt: (url) => provider.browse(url, 'joe') });
  expect(first.stdout, first.stderr).toMatch(/^logged in as sso:joe until /);
  const login = await quorate(['login', '--flow', 'device'], { onPrompt: (code) => provider.approve(code, 'jane') });
  expect(login.stdout, login.stderr).toMatch(/^logged in as sso:jane until /);
  expect((await stat(join(cluster().folder, '.config/quorate/logins.json'))).mode & 0o777).toBe(0o600);
  const allowed = await Promise.all(
    ['team-a', 'team-b'].map((project) => quorate(['auth', 'can-i', 'submit', '--project', project])),
  );
  expect(allowed.map(({ code }) => code)).toEqual([0, 1]);

  const { api } = cluster().node(0);
  const { http } = await cluster().node(0).requireFile();
  const issuer = `http://${http}`;
  expect((await quorate(['cluster', 'set', '--issuer-url', issuer], asAdmin)).code).toBe(0);
  const ask = ['run', '--project', 'team-a', '--', QUORATE, 'identity-token', '--audience', 'vault'];
  const job = await quorate(ask);
  expect(job.code, job.stderr).toBe(0);
  const discovery = (await api.http.get('/.well-known/openid-configuration')).json<{ readonly jwks_uri: string }>();
  const keys = (await api.http.get(new URL(discovery.jwks_uri).pathname)).json<JSONWebKeySet>();
  const verified = await jwtVerify(job.stdout.trim(), createLocalJWKSet(keys), { issuer, audience: 'vault' });
  expect(verified.payload).toMatchObject({ project: 'team-a', submitted_by: 'token:sso:jane' });

  expect((await quorate(['logout'])).stdout).toBe('logged out\n');
  expect((await quorate(['token', 'list'], asAdmin)).stdout).not.toContain('sso:jane');
  expect((await quorate(['jobs'])).stderr).toMatch(/\(unauthenticated\)/);
});
