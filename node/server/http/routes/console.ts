import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { extname, join } from 'node:path';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { z } from 'zod';
import { Rejection } from '../../../../src/base/errors.ts';
import { readTool } from '../../../platform/run-tool.ts';
import type { Answer, Headers, Route } from '../requests/route.ts';

const ROOT = '/ui/';
const ASSETS = 'assets/';
const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};
/** The name of an asset contains the hash of its contents. */
const ASSET_HEADERS = { 'cache-control': 'public, max-age=31536000, immutable' } as const;

/** The files contain nothing about the cluster, so they need no token. The pages read their own parameters. */
const STATIC = {
  method: 'GET',
  scope: 'public',
  summary: 'The web console',
  query: z.looseObject({}),
  responses: {},
} as const;

/** Not registered: API clients get the answer for an unknown path there. */
export const ENTRANCE: Route = {
  ...STATIC,
  path: '/',
  handle: async () => ({ kind: 'empty', status: 302, headers: { location: ROOT } }),
};

/** Whether a browser has opened the address of the node. */
export function isAtEntrance({ method, url = '', headers }: IncomingMessage): boolean {
  return method === 'GET' && /^\/(?:\?|$)/.test(url) && headers.accept?.includes('text/html') === true;
}

export function consoleRoutes(files: Pick<ConsoleFiles, 'read'>): readonly Route[] {
  const serve: Route['handle'] = async ({ raw, headers }) => {
    const [path = ''] = (raw.url ?? '').slice(ROOT.length).split('?', 1);
    const name = path.startsWith(ASSETS) ? path : INDEX;
    const compressed = await files.read(name);
    if (compressed === undefined) throw new Rejection('notFound', 'the console has no such file: load the page again');
    const own = name === INDEX ? pageHeaders(headers.host ?? '') : ASSET_HEADERS;
    return await fileAnswer(compressed, { ...own, 'content-type': MEDIA_TYPES[extname(name)] ?? '' }, headers);
  };
  return [
    { ...ENTRANCE, path: '/ui' },
    { ...STATIC, path: `${ROOT}*`, handle: serve },
  ];
}

function pageHeaders(host: string): Headers {
  // A page looks for other members on its host when its node fails. A policy cannot name an IPv6 address.
  const [, name] = /^([a-z\d.-]+)(?::\d+)?$/i.exec(host) ?? [];
  const members = name === undefined ? '*' : `${name}:*`;
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    `connect-src 'self' ${members}`,
    "form-action 'self'",
    "base-uri 'none'",
    "frame-ancestors 'none'",
  ];
  return { 'content-security-policy': policy.join('; '), 'referrer-policy': 'same-origin' };
}

async function fileAnswer(compressed: Buffer, headers: Headers, request: IncomingHttpHeaders): Promise<Answer> {
  const acceptsGzip = /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(request['accept-encoding'] ?? '');
  const body = acceptsGzip ? compressed : await promisify(gunzip)(compressed);
  return {
    kind: 'stream',
    status: 200,
    headers: {
      ...headers,
      ...(acceptsGzip && { 'content-encoding': 'gzip' }),
      'content-length': String(body.length),
      vary: 'accept-encoding',
    },
    pieces: Readable.from([body]),
  };
}

/** The files of the console by their paths below `/ui/`, each compressed with gzip and encoded as Base64. */
export type ConsoleBundle = Readonly<Record<string, string>>;

type Files = ReadonlyMap<string, Buffer>;

/** In a bundle of the program, it lies beside the folder of the modules. */
export const CONSOLE_BUNDLE = 'console.json';
const INDEX = 'index.html';

/** Null in a bundle of the program. */
const CHECKOUT = import.meta.filename.endsWith('.ts') ? join(import.meta.dirname, '../../../..') : null;
const SOURCES = ['console', 'src'];
const BUNDLER_OPTIONS = { timeoutMs: 120_000, outputBytes: 64 * 2 ** 20 } as const;

/** Reads nothing until the first request. A node that runs from the sources bundles them, and again after a change. */
export class ConsoleFiles {
  readonly #checkout: string | null;
  #loaded: { readonly version: string; readonly files: Promise<Files> } | null = null;

  constructor(checkout: string | null = CHECKOUT) {
    this.#checkout = checkout;
  }

  /** @returns the file, compressed with gzip @throws a system error; the error of the bundler */
  async read(path: string): Promise<Buffer | undefined> {
    const checkout = this.#checkout;
    // Only a new page looks for changes: its assets must be those that it names.
    const version =
      checkout !== null && (path === INDEX || this.#loaded === null) ? await versionOfSources(checkout) : null;
    if (this.#loaded === null || (version !== null && version !== this.#loaded.version)) {
      this.#loaded = {
        version: version ?? '',
        files: (checkout === null ? readBundle() : runBundler(checkout)).then(decodeBundle),
      };
    }
    const loaded = this.#loaded;
    try {
      return (await loaded.files).get(path);
    } catch (error) {
      if (this.#loaded === loaded) this.#loaded = null;
      throw error;
    }
  }
}

function decodeBundle(json: string): Files {
  const bundle = JSON.parse(json) as ConsoleBundle;
  return new Map(Object.entries(bundle).map(([path, text]) => [path, Buffer.from(text, 'base64')]));
}

/** The command line that is installed for jobs has none. */
async function readBundle(): Promise<string> {
  const path = join(import.meta.dirname, '..', CONSOLE_BUNDLE);
  if (!existsSync(path)) throw new Rejection('notFound', 'this copy of the program has no console');
  return await readFile(path, 'utf8');
}

async function runBundler(checkout: string): Promise<string> {
  const bundler = join(checkout, 'scripts/bundle-console.ts');
  return await readTool([process.execPath, bundler], BUNDLER_OPTIONS);
}

/** The time of the last change. That of a folder changes when a file is added to it or removed. */
async function versionOfSources(checkout: string): Promise<string> {
  const times = SOURCES.map(async (source) => {
    const names = ['.', ...(await readdir(join(checkout, source), { recursive: true }))];
    // An editor's temporary file may be gone by now.
    const found = await Promise.all(names.map((name) => stat(join(checkout, source, name)).catch(() => null)));
    return Math.max(...found.map((one) => one?.ctimeMs ?? 0));
  });
  return (await Promise.all(times)).join();
}
