import { randomBytes } from 'node:crypto';
import { MIB, PATIENCE_MS, sha256Of, type Team, type Work } from './team.ts';

const BASE_BYTES = 2 * MIB;
const LAYER_BYTES = 4 * MIB;
const MANIFEST = 'application/vnd.oci.image.manifest.v1+json';
const CONFIG = 'application/vnd.oci.image.config.v1+json';
const LAYER = 'application/vnd.oci.image.layer.v1.tar';

interface Image {
  readonly manifest: Buffer<ArrayBuffer>;
  /** The config and the layers of the image. */
  readonly blobs: readonly Buffer<ArrayBuffer>[];
}

/**
 * Each round pulls the image that has the tag from some member, and replaces it by one with the same base and a new layer.
 * The pull comes first, so the image has had to outlast the evictions of a whole round.
 */
export function pushes(team: Team): Work {
  const base = randomBytes(BASE_BYTES);
  let tagged: Image | null = null;
  return async (round) => {
    if (tagged !== null) await expectPulled(new Repository(team, round + 1), tagged);
    const image = imageOf([base, randomBytes(LAYER_BYTES)]);
    await push(new Repository(team, round), image, 'main');
    tagged = image;
    return { newBytes: LAYER_BYTES, lookups: 0, hits: 0 };
  };
}

export function imageOf(layers: readonly Buffer<ArrayBuffer>[]): Image {
  const rootfs = { type: 'layers', diff_ids: layers.map(digestOf) };
  const config = Buffer.from(JSON.stringify({ architecture: 'amd64', os: 'linux', config: {}, rootfs }));
  const manifest = {
    schemaVersion: 2,
    mediaType: MANIFEST,
    config: describe(CONFIG, config),
    layers: layers.map((layer) => describe(LAYER, layer)),
  };
  return { manifest: Buffer.from(JSON.stringify(manifest)), blobs: [config, ...layers] };
}

export async function push(repository: Repository, { manifest, blobs }: Image, tag: string): Promise<void> {
  for (const blob of blobs) {
    if (await repository.has(`blobs/${digestOf(blob)}`)) continue;
    await repository.send('POST', `blobs/uploads/?digest=${digestOf(blob)}`, 'application/octet-stream', blob);
  }
  await repository.send('PUT', `manifests/${tag}`, MANIFEST, manifest);
}

async function expectPulled(repository: Repository, { manifest, blobs }: Image): Promise<void> {
  if (!manifest.equals(await repository.read('manifests/main'))) throw new Error('the tag has another image');
  for (const blob of blobs) {
    if (!blob.equals(await repository.read(`blobs/${digestOf(blob)}`))) throw new Error('a layer has other bytes');
  }
}

/** The team's repository at one member. Requests are not repeated, so every refusal is seen. */
export class Repository {
  readonly #url: string;
  readonly #headers: Readonly<Record<string, string>>;

  constructor({ urls, project, token }: Team, member: number) {
    this.#url = `${urls[member % urls.length]}/v2/${project}/app`;
    this.#headers = { authorization: `Bearer ${token}`, accept: MANIFEST };
  }

  async has(path: string): Promise<boolean> {
    return (await this.#fetch(path, { method: 'HEAD', headers: this.#headers })).ok;
  }

  async read(path: string): Promise<Buffer> {
    return await bodyOf(await this.#fetch(path, { headers: this.#headers }), 200);
  }

  async send(method: 'POST' | 'PUT', path: string, type: string, body: Buffer<ArrayBuffer>): Promise<void> {
    await bodyOf(await this.#fetch(path, { method, headers: { ...this.#headers, 'content-type': type }, body }), 201);
  }

  #fetch(path: string, request: RequestInit): Promise<Response> {
    return fetch(`${this.#url}/${path}`, { ...request, signal: AbortSignal.timeout(PATIENCE_MS) });
  }
}

async function bodyOf(response: Response, status: number): Promise<Buffer> {
  const body = Buffer.from(await response.arrayBuffer());
  if (response.status !== status) throw new Error(`${response.url} answered ${response.status}: ${body.toString()}`);
  return body;
}

function describe(mediaType: string, bytes: Buffer): object {
  return { mediaType, digest: digestOf(bytes), size: bytes.length };
}

function digestOf(bytes: Buffer): string {
  return `sha256:${sha256Of(bytes)}`;
}
