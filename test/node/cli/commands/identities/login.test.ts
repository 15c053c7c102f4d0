import { UnsecuredJWT } from 'jose';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { answerJson, answerProblem, type FakeHandler } from '../../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();
const HOUR = 60 * 60 * 1000;
const created = (ttlMs = HOUR) => ({
  id: 't',
  name: 'gitlab:app',
  scopes: [],
  expiresAt: new Date(Date.now() + ttlMs).toISOString(),
  token: 'qt_of_login',
});

function answer(ttlMs?: number): FakeHandler {
  return ({ path }, response) =>
    answerJson(response, path === '/v1/tokens/exchange' ? created(ttlMs) : { items: [], nextCursor: null });
}

/** Without a token in the environment. */
const home = () => ({ QUORATE_TOKEN: '', HOME: cli.folder });
const tokensSent = () => cli.api.requests.map(({ headers }) => headers.authorization);
const exchanged = () => cli.api.requests.filter(({ path }) => path === '/v1/tokens/exchange').map(({ body }) => body);

describe('quorate login', () => {
  it('exchanges the token of a file and keeps the result for the commands that follow, until logout', async () => {
    cli.api.handler = answer();
    const login = await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z\n', home());
    expect(login.stdout, login.stderr).toMatch(/^logged in as gitlab:app until /);
    expect(exchanged()).toEqual([JSON.stringify({ token: 'x.y.z' })]);
    await cli.quorate(['jobs'], '', home());
    await cli.quorate(['jobs'], '', { ...home(), QUORATE_TOKEN: 'other' });
    expect(tokensSent()).toEqual([undefined, 'Bearer qt_of_login', 'Bearer other']);
    const file = join(cli.folder, '.config/quorate/logins.json');
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect((await cli.quorate(['logout'], '', home())).stdout).toBe('logged out\n');
    expect(await readFile(file, 'utf8')).toBe('[]\n');
    const { method, path, headers } = cli.api.requests.at(-1)!;
    expect([method, path, headers.authorization]).toEqual(['DELETE', '/v1/tokens/self', 'Bearer qt_of_login']);
    expect((await cli.quorate(['logout'], '', home())).stdout).toBe('you were not logged in\n');
  });

  it('sends the token to no other address, and not when it has expired', async () => {
    cli.api.handler = answer();
    const env = home();
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', { ...env, QUORATE_URL: 'http://127.0.0.1:1' });
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', env);
    const other = cli.api.url.replace('127.0.0.1', 'localhost');
    await cli.quorate(['jobs'], '', { ...env, QUORATE_URL: other });
    await cli.quorate(['jobs'], '', { ...env, QUORATE_URL: `${cli.api.url},${other}` });
    cli.api.handler = answer(-1);
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', env);
    await cli.quorate(['jobs'], '', env);
    expect(new Set(tokensSent())).toEqual(new Set([undefined]));
  });

  it('deletes the token even if it cannot be revoked, and warns', async () => {
    cli.api.handler = answer();
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', home());
    const refusal = { type: 'about:blank', title: 'x', status: 403, code: 'forbidden', detail: 'not today' };
    cli.api.handler = (_request, response) => answerJson(response, refusal, 403);
    const logout = await cli.quorate(['logout'], '', home());
    expect(logout).toMatchObject({ code: 0, stdout: 'logged out\n' });
    expect(logout.stderr).toMatch(/the token is valid until .*: not today/);
    expect((await cli.quorate(['logout'], '', home())).stdout).toBe('you were not logged in\n');
  });

  it('keeps the token in the file that a pipeline names for itself', async () => {
    cli.api.handler = answer();
    const own = { ...home(), QUORATE_LOGIN_FILE: join(cli.folder, 'job-1/login.json') };
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', own);
    await cli.quorate(['jobs'], '', own);
    await cli.quorate(['jobs'], '', home());
    expect(tokensSent()).toEqual([undefined, 'Bearer qt_of_login', undefined]);
  });

  it('replaces a damaged file', async () => {
    cli.api.handler = answer();
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', home());
    await writeFile(join(cli.folder, '.config/quorate/logins.json'), '{');
    expect((await cli.quorate(['jobs'], '', home())).code).toBe(0);
    expect((await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', home())).code).toBe(0);
  });

  it('uses the token of a pipeline: from a variable, or from GitHub', async () => {
    const asked: unknown[] = [];
    const github = createServer((request, response) => {
      asked.push([request.url, request.headers.authorization]);
      response.end('{"value":"from.git.hub"}');
    });
    await new Promise<void>((resolve) => github.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => {
      github.closeAllConnections();
      github.close();
    });
    const env = {
      ...home(),
      ACTIONS_ID_TOKEN_REQUEST_URL: `http://127.0.0.1:${(github.address() as AddressInfo).port}/token?api=2`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'secret',
    };
    cli.api.handler = answer();
    await cli.quorate(['login'], '', env);
    await cli.quorate(['login'], '', { ...env, QUORATE_IDENTITY_TOKEN: 'from.git.lab' });
    expect(exchanged()).toEqual(['from.git.hub', 'from.git.lab'].map((token) => JSON.stringify({ token })));
    expect(asked).toEqual([['/token?api=2&audience=quorate', 'Bearer secret']]);
  });

  it('shows why GitHub returns no token', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { message: 'audience is not allowed' }, 400);
    const env = { ...home(), ACTIONS_ID_TOKEN_REQUEST_URL: cli.api.url, ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'secret' };
    expect((await cli.quorate(['login'], '', env)).stderr).toContain('status 400: audience is not allowed');
  });

  it('names the claims of an identity that no rule matches', async () => {
    cli.api.handler = (_request, response) => answerProblem(response, 403, 'forbidden');
    const token = new UnsecuredJWT({ sub: 'jane', groups_direct: ['a'] }).encode();
    const { stderr } = await cli.quorate(['login', '--identity-token-file', '-'], token, home());
    expect(stderr).toContain('the identity token has the claims groups_direct, sub\n');
  });

  it('lists the available providers', async () => {
    const provider = (name: string) => ({ name, issuer: 'https://sso.example', clientId: 'x', scope: 'openid' });
    const items = ['sso', 'partners'].map(provider);
    cli.api.handler = (_request, response) => answerJson(response, { items, nextCursor: null });
    expect(await cli.quorate(['login'], '', home())).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('set --provider to one of sso, partners'),
    });
    const unknown = await cli.quorate(['login', '--provider', 'x'], '', home());
    expect(unknown.stderr).toContain('there is no provider x');
    cli.api.handler = answer();
    expect((await cli.quorate(['login'], '', home())).stderr).toContain('no identity provider for interactive login');
  });
});
