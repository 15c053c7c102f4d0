import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../free-address.ts';
import { makeTempFolder, type TempFolder } from '../temp-folder.ts';
import { GiveUp, waitUntil } from '../wait-until.ts';

export interface GiteaAnswer {
  readonly status: number;
  // oxlint-disable-next-line no-explicit-any -- Tests read the fields that they need.
  readonly body: any;
}

const PASSWORD = 'password-of-the-test';

/** A real Gitea on loopback. `dev` is its administrator. */
export class Gitea {
  readonly url: string;
  readonly #folder: TempFolder;
  #server: ChildProcess | null = null;

  private constructor(folder: TempFolder, port: number) {
    this.#folder = folder;
    this.url = `http://127.0.0.1:${port}`;
  }

  static async start(): Promise<Gitea> {
    const folder = await makeTempFolder('gitea');
    const port = await freePort();
    const gitea = new Gitea(folder, port);
    const settings = `WORK_PATH = ${folder.path}
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = ${gitea.url}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 20000
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[webhook]
ALLOWED_HOST_LIST = loopback
[actions]
ENABLED = false
[cron.update_checker]
ENABLED = false
`;
    await writeFile(join(folder.path, 'app.ini'), settings);
    await gitea.#run('migrate');
    const user = ['--username', 'dev', '--password', PASSWORD, '--email', 'dev@example.org'];
    await gitea.#run('admin', 'user', 'create', '--admin', ...user, '--must-change-password=false');
    await gitea.resume();
    return gitea;
  }

  /** Starts the server again after `kill`. */
  async resume(): Promise<void> {
    const server = spawn('gitea', ['-c', join(this.#folder.path, 'app.ini'), 'web'], {
      ...this.#options,
      stdio: 'ignore',
    });
    this.#server = server;
    await waitUntil('Gitea', async () => {
      if (server.exitCode !== null) throw new GiveUp('Gitea has ended');
      return (await fetch(`${this.url}/api/v1/version`)).ok || null;
    });
  }

  async kill(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    if (server?.kill('SIGKILL')) await once(server, 'exit');
  }

  async close(): Promise<void> {
    await this.kill();
    await this.#folder.remove();
  }

  async call(request: string, body?: object, user = 'dev'): Promise<GiteaAnswer> {
    const [method = '', path] = request.split(' ');
    const headers = { authorization: `Basic ${btoa(`${user}:${PASSWORD}`)}`, 'content-type': 'application/json' };
    const answer = await fetch(`${this.url}/api/v1${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await answer.text();
    return { status: answer.status, body: text === '' ? null : JSON.parse(text) };
  }

  /** Like `call`, but returns the body of a success, and throws otherwise. */
  async ask(request: string, body?: object, user?: string): Promise<GiteaAnswer['body']> {
    const answer = await this.call(request, body, user);
    if (answer.status >= 300) throw new Error(`${request}: ${JSON.stringify(answer)}`);
    return answer.body;
  }

  async addUser(username: string): Promise<void> {
    const user = { username, password: PASSWORD, email: `${username}@example.org`, must_change_password: false };
    await this.ask('POST /admin/users', user);
  }

  async createToken(name: string, scopes = ['write:repository']): Promise<string> {
    return (await this.ask('POST /users/dev/tokens', { name, scopes })).sha1;
  }

  /** Returns the URL with which a user pushes to a repository. */
  pushUrl(repository: string, user = 'dev'): string {
    return `${this.url.replace('//', `//${user}:${PASSWORD}@`)}/${repository}.git`;
  }

  /** Returns the states of a commit by their contexts. */
  async statusesOf(repository: string, commit: string): Promise<Record<string, string>> {
    const { statuses } = await this.ask(`GET /repos/${repository}/commits/${commit}/status`);
    return Object.fromEntries((statuses ?? []).map(({ context, status }: Record<string, string>) => [context, status]));
  }

  get #options() {
    return { cwd: this.#folder.path, env: { PATH: process.env['PATH'], HOME: this.#folder.path } };
  }

  async #run(...args: readonly string[]): Promise<void> {
    await promisify(execFile)('gitea', ['-c', join(this.#folder.path, 'app.ini'), ...args], this.#options);
  }
}
