import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createNodeKey, encodeNodeKey, nodeIdOf } from '../../node/platform/libp2p/identity.ts';
import type { BlobName } from '../../src/content/cas/digest.ts';
import type { NodeId } from '../../src/base/ids.ts';

/** Plain data, since it crosses a process boundary. */
export interface DistributePlan {
  readonly self: NodeId;
  /** Both base64. */
  readonly key: string;
  readonly clusterKey: string;
  readonly folder: string;
  readonly fetch: 'inPieces' | 'fromOneNode';
  readonly bytesPerSecond: number;
}

interface Address {
  readonly id: NodeId;
  readonly addresses: readonly string[];
}

export type DistributeOrder =
  | { readonly kind: 'join'; readonly members: readonly Address[] }
  | { readonly kind: 'put'; readonly name: BlobName; readonly bytes: number }
  | { readonly kind: 'read'; readonly name: BlobName }
  | { readonly kind: 'sent' };

export type DistributeAnswer =
  | { readonly kind: 'up'; readonly addresses: readonly string[] }
  | { readonly kind: 'done'; readonly bytes: number }
  | { readonly kind: 'failed'; readonly error: string };

const MIB = 1024 * 1024;

/** The bytes of the blob; every MiB is different. */
export async function* blocksOf(bytes: number): AsyncGenerator<Buffer, void> {
  for (let at = 0; at < bytes; at += MIB) {
    const block = Buffer.alloc(Math.min(MIB, bytes - at), `${at} `);
    yield block;
  }
}

/** The parent's side of the process of one blob store. */
export class DistributeMember implements Address {
  readonly id: NodeId;
  readonly addresses: readonly string[];
  readonly #child: ChildProcess;

  static async start(plan: Omit<DistributePlan, 'self' | 'key'>): Promise<DistributeMember> {
    const key = await createNodeKey();
    const self = nodeIdOf(key);
    const text = JSON.stringify({ ...plan, self, key: Buffer.from(encodeNodeKey(key)).toString('base64') });
    const child = fork(join(import.meta.dirname, 'distribute-process.ts'), [text]);
    const answer = await answerOf(child);
    if (answer.kind !== 'up') throw new Error('the process of a blob store did not start');
    return new DistributeMember(child, self, answer.addresses);
  }

  private constructor(child: ChildProcess, id: NodeId, addresses: readonly string[]) {
    this.#child = child;
    this.id = id;
    this.addresses = addresses;
  }

  /** @returns the number of bytes that the answer contains */
  async order(order: DistributeOrder): Promise<number> {
    this.#child.send(order);
    const answer = await answerOf(this.#child);
    if (answer.kind !== 'done') throw new Error(answer.kind === 'failed' ? answer.error : `unexpected: ${answer.kind}`);
    return answer.bytes;
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}

async function answerOf(child: ChildProcess): Promise<DistributeAnswer> {
  const ended = new AbortController();
  const onExit = (code: number | null): void => ended.abort(new Error(`a blob store's process ended with ${code}`));
  child.once('exit', onExit);
  try {
    const [answer] = (await once(child, 'message', { signal: ended.signal })) as [DistributeAnswer];
    return answer;
  } finally {
    child.off('exit', onExit);
  }
}
