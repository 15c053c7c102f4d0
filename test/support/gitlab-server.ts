import { spawn } from 'node:child_process';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { crc32, gunzipSync } from 'node:zlib';

/** A job as the server knows it. */
export interface ServedJob {
  readonly id: number;
  readonly content: object;
  log: Buffer;
  status: string;
  /** The final report. */
  end: { readonly state?: string; readonly failure_reason?: string; readonly exit_code?: number } | null;
  readonly artifacts: { readonly query: string; readonly file: Buffer }[];
  /** Answers to the next final reports, before the one that accepts it. */
  readonly refusals: number[];
}

type Fields = Readonly<Record<string, unknown>>;

const FORBIDDEN = { message: '403 Forbidden' };

/**
 * GitLab's side of the protocol, on loopback. It is as strict as the recorded exchanges: it accepts a log only without
 * gaps, and a final report only with the checksum of the log that it has.
 */
export class GitlabServer {
  readonly jobs = new Map<number, ServedJob>();
  readonly waiting: ServedJob[] = [];
  /** The folder of each git repository, by its path at the server, such as `group/demo`. Jobs can fetch them. */
  readonly repositories = new Map<string, string>();
  requests = 0;
  /** What the last runner that asked for a job supports. */
  features: Fields = {};
  /** Replaces the answers to requests for jobs. */
  trouble: ((response: ServerResponse) => void) | null = null;
  /** The only valid token of the runner. */
  token = 'glrt-token';
  /** When that token expires, and when each token from a reset does. The server does not enforce these times. */
  expiries: (string | null)[] = [];
  verifications = 0;
  resets = 0;
  /** Called between the reset of the token and the answer. */
  onReset: (response: ServerResponse) => void = () => {};
  /** Replaces the answers to requests to verify or reset a token, by the last part of their path. */
  readonly tokenTrouble = new Map<string, (response: ServerResponse) => void>();
  /** Replaces the answers to uploads of artifacts. */
  uploadTrouble: ((response: ServerResponse) => void) | null = null;
  url = '';

  static async start(): Promise<GitlabServer> {
    const gitlab = new GitlabServer();
    const server = createServer((request, response) => {
      gitlab.#answer(request, response).catch((error: unknown) => response.writeHead(500).end(String(error)));
    });
    await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
    gitlab.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    onTestFinished(() => {
      server.close();
      server.closeAllConnections();
    });
    return gitlab;
  }

  /** The id that `add` will assign. */
  get nextId(): number {
    return 100 + this.jobs.size;
  }

  /** Lets the next runner that asks have a job. */
  add(script: readonly string[], some: object = {}, refusals: number[] = []): ServedJob {
    const id = this.nextId;
    const content = {
      id,
      token: `job-token-${id}`,
      job_info: { name: `job ${id}` },
      variables: [{ key: 'CI_JOB_TOKEN', value: `job-token-${id}`, public: false, masked: true }],
      steps: [{ name: 'script', script, when: 'on_success', allow_failure: false }],
      ...some,
    };
    const job: ServedJob = { id, content, log: Buffer.alloc(0), status: 'pending', end: null, artifacts: [], refusals };
    this.jobs.set(id, job);
    this.waiting.push(job);
    return job;
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, search } = new URL(request.url ?? '', this.url);
    const body = await buffer(request);
    if (pathname === '/api/v4/jobs/request') return this.#giveJob(response, JSON.parse(body.toString()) as Fields);
    const [, action] = /^\/api\/v4\/runners\/(verify|reset_authentication_token)$/.exec(pathname) ?? [];
    if (action !== undefined) return this.#serveToken(action, response, JSON.parse(body.toString()) as Fields);
    const [, project] = /^\/(.+)\.git\/(?:info\/refs|git-upload-pack)$/.exec(pathname) ?? [];
    if (project !== undefined) return this.#serveGit(project, request, response, body);
    const [, id, rest] = /^\/api\/v4\/jobs\/(\d+)(\/\w+)?$/.exec(pathname) ?? [];
    const job = this.jobs.get(Number(id));
    if (job === undefined) return void response.writeHead(404).end();
    const token =
      request.headers['job-token'] ?? (rest === undefined ? (JSON.parse(body.toString()) as Fields)['token'] : null);
    const isOpen = job.end === null && job.status !== 'canceled';
    const mayRead = request.method === 'GET';
    if (token !== `job-token-${id}` || (!isOpen && !mayRead)) return void response.writeHead(403).end();
    response.setHeader('job-status', job.status);
    if (rest === '/trace') return takeLog(job, request, response, body);
    if (rest === '/artifacts' && mayRead) {
      // If the job has no artifacts, the request is never answered.
      if (job.artifacts.length > 0) response.end(job.artifacts[0]?.file);
      return;
    }
    if (rest === '/artifacts') {
      if (this.uploadTrouble !== null) return this.uploadTrouble(response);
      job.artifacts.push({ query: search, file: partOf(body) });
      return void response.writeHead(201).end();
    }
    takeReport(job, response, JSON.parse(body.toString()) as Fields);
  }

  /** Git's smart HTTP protocol, for the token of a job that has not ended. */
  #serveGit(project: string, { method, headers }: IncomingMessage, response: ServerResponse, body: Buffer): void {
    const isAllowed = this.jobs
      .values()
      .some(
        ({ id, end }) => end === null && headers.authorization === `Basic ${btoa(`gitlab-ci-token:job-token-${id}`)}`,
      );
    if (!isAllowed) return void response.writeHead(401, { 'www-authenticate': 'Basic realm="GitLab"' }).end();
    const folder = this.repositories.get(project);
    if (folder === undefined) return void response.writeHead(404).end();
    const listsRefs = method === 'GET';
    response.setHeader('content-type', `application/x-git-upload-pack-${listsRefs ? 'advertisement' : 'result'}`);
    if (listsRefs) response.write('001e# service=git-upload-pack\n0000');
    const git = spawn('git', ['upload-pack', '--stateless-rpc', ...(listsRefs ? ['--advertise-refs'] : []), folder], {
      env: { ...process.env, GIT_PROTOCOL: String(headers['git-protocol'] ?? '') },
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    git.on('error', () => response.destroy());
    git.stdin.on('error', () => response.destroy());
    git.stdin.end(listsRefs ? undefined : headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body);
    git.stdout.pipe(response);
  }

  /** As in GitLab's `lib/api/ci/runner.rb`, a reset invalidates the old token at once. */
  #serveToken(action: string, response: ServerResponse, { token }: Fields): void {
    const trouble = this.tokenTrouble.get(action);
    if (trouble !== undefined) return trouble(response);
    if (token !== this.token) return sendJson(response, 403, FORBIDDEN);
    if (action === 'verify') this.verifications += 1;
    else {
      this.resets += 1;
      this.token = `glrt-renewed-${this.resets}`;
    }
    const answer = { token: this.token, token_expires_at: this.expiries[this.resets] ?? null };
    if (action === 'verify') return sendJson(response, 200, { id: 1, ...answer });
    this.onReset(response);
    sendJson(response, 201, answer);
  }

  #giveJob(response: ServerResponse, { token, info }: Fields): void {
    this.requests += 1;
    this.features = (info as { readonly features?: Fields } | undefined)?.features ?? {};
    if (this.trouble !== null) return this.trouble(response);
    if (token !== this.token) return sendJson(response, 403, FORBIDDEN);
    const job = this.waiting.shift();
    if (job === undefined) return void response.writeHead(204).end();
    if (job.status === 'pending') job.status = 'running';
    response.writeHead(201, { 'content-type': 'application/json' }).end(JSON.stringify(job.content));
  }
}

function sendJson(response: ServerResponse, status: number, content: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(content));
}

function takeLog(job: ServedJob, { headers }: IncomingMessage, response: ServerResponse, body: Buffer): void {
  const start = Number(/^(\d+)-/.exec(String(headers['content-range']))?.[1]);
  const isNext = start === job.log.length && body.length <= 1024 * 1024;
  if (isNext) job.log = Buffer.concat([job.log, body]);
  response.writeHead(isNext ? 202 : 416, { range: `0-${job.log.length}` }).end();
}

function takeReport(job: ServedJob, response: ServerResponse, report: Fields): void {
  if (report['state'] === 'running') return void response.writeHead(200).end();
  const refusal = job.refusals.shift();
  // The status 412 means that the server has lost the log.
  if (refusal === 412) job.log = Buffer.alloc(0);
  if (refusal !== undefined) return void response.writeHead(refusal).end();
  const sum = `crc32:${crc32(job.log).toString(16).padStart(8, '0')}`;
  if (report['checksum'] !== undefined && report['checksum'] !== sum) return void response.writeHead(412).end();
  job.end = report;
  response.writeHead(200).end();
}

/** The file in a multipart body. */
function partOf(body: Buffer): Buffer {
  const boundary = body.subarray(0, body.indexOf('\r\n'));
  return body.subarray(body.indexOf('\r\n\r\n') + 4, body.lastIndexOf(boundary) - 2);
}
