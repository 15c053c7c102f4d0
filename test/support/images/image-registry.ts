import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

const MANIFEST = 'application/vnd.oci.image.manifest.v1+json';
const LAYER = 'application/vnd.oci.image.layer.v1.tar';
const CONFIG = 'application/vnd.oci.image.config.v1+json';

export interface RegistryOptions {
  /** `USER:PASSWORD` that it asks for; left out: none. */
  readonly credentials?: string;
  /** Changes the bytes that the registry sends for a layer. */
  readonly layer?: (bytes: Buffer) => Buffer;
  /** Makes the registry require a token, which anybody can get at this path of the registry or at this whole URL. */
  readonly tokensAt?: string;
  /** The port to listen on. The default is any free port. */
  readonly port?: number;
  /** Another registry, to which requests for blobs are redirected. */
  readonly blobsAt?: Pick<ImageRegistry, 'host'>;
}

export interface ImageRegistry {
  /** The name of its only image. */
  readonly image: string;
  /** HOST:PORT */
  readonly host: string;
  /** The paths of all requests. */
  readonly requests: string[];
  /** The authorization of all requests. */
  readonly authorizations: (string | undefined)[];
  /** Moves the tag to an image with these folders. */
  push(folders: readonly string[]): void;
  stop(): Promise<void>;
}

/** The bytes of an image with a layer for each of the folders. @param blobs gets its config and layers by digest */
export function imageOf(folders: readonly string[], blobs: Map<string, Buffer>, fields: object = {}): Buffer {
  const add = (bytes: Buffer, mediaType: string) => {
    const digest = digestOf(bytes);
    blobs.set(digest, bytes);
    return { mediaType, digest, size: bytes.length };
  };
  const layers = folders.map((folder) =>
    add(execFileSync('tar', ['-c', '-C', folder, '.'], { maxBuffer: 2 ** 30 }), LAYER),
  );
  const rootfs = { type: 'layers', diff_ids: layers.map(({ digest }) => digest) };
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
  const config = add(Buffer.from(JSON.stringify({ architecture, os: 'linux', config: fields, rootfs })), CONFIG);
  return Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: MANIFEST, config, layers }));
}

/** Starts a registry on the loopback interface that has one image with a layer for each of the folders. */
export async function startImageRegistry(
  folders: readonly string[],
  { credentials, layer = (bytes) => bytes, tokensAt, port = 0, blobsAt }: RegistryOptions = {},
): Promise<ImageRegistry> {
  const blobs = new Map<string, Buffer>();
  const manifests = new Map<string, Buffer>();
  const push = (pushed: readonly string[]): void => {
    const manifest = imageOf(pushed, blobs);
    const { layers } = JSON.parse(manifest.toString());
    for (const { digest } of layers) blobs.set(digest, layer(blobs.get(digest) ?? Buffer.alloc(0)));
    manifests.set('1', manifest).set(digestOf(manifest), manifest);
  };
  push(folders);
  const requests: string[] = [];
  const authorizations: (string | undefined)[] = [];
  const expected = credentials === undefined ? undefined : `Basic ${Buffer.from(credentials).toString('base64')}`;

  const server = createServer((request, response) => {
    const path = request.url ?? '';
    requests.push(path);
    authorizations.push(request.headers.authorization);
    if (expected !== undefined && request.headers.authorization !== expected) {
      response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
      return;
    }
    if (path === '/token?service=images&scope=repository%3Ateam%2Fapp%3Apull') {
      response.end('{"token":"for-everybody"}');
      return;
    }
    if (tokensAt !== undefined && request.headers.authorization !== 'Bearer for-everybody') {
      const realm = new URL(tokensAt, `http://${request.headers.host}`).href;
      const challenge = `Bearer realm="${realm}",service="images",scope="repository:team/app:pull"`;
      response.writeHead(401, { 'www-authenticate': challenge }).end();
      return;
    }
    const isManifest = path.startsWith('/v2/team/app/manifests/');
    const last = path.split('/').at(-1) ?? '';
    const body = (isManifest ? manifests : blobs).get(last);
    if (path === '/v2/') response.end('{}');
    else if (body === undefined) response.writeHead(404).end();
    else if (isManifest) {
      const about = { 'content-type': MANIFEST, 'docker-content-digest': digestOf(body) };
      response.writeHead(200, { ...about, 'content-length': body.length }).end(body);
    } else if (blobsAt !== undefined) {
      response.writeHead(307, { location: `http://${blobsAt.host}${path}` }).end();
    } else response.writeHead(200, { 'content-type': 'application/octet-stream' }).end(body);
  });
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  const stop = async (): Promise<void> => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  };
  onTestFinished(stop);
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { image: `${host}/team/app:1`, host, requests, authorizations, push, stop };
}

function digestOf(bytes: Buffer): string {
  return `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
}
