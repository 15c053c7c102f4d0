import { networkInterfaces } from 'node:os';
import type { Logger } from 'pino';
import { z } from 'zod';
import type { WorkerCredential } from '../../../../src/access/worker-credential.ts';
import { retry } from '../../../../src/async/retry.ts';
import { Backoff } from '../../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { ANSWER_BYTES_MAX, answerError, ProxyRefusal } from './answer-error.ts';
import type { MemberAddress, MemberAddresses } from './member-addresses.ts';
import { RECONNECT_BACKOFF } from './dialer.ts';

export interface AdmissionRequest {
  readonly poolToken: string;
  readonly credential: WorkerCredential;
  /** The worker's name for users. */
  readonly name: string;
  /** How long the admission is retried. */
  readonly unreachableMs: number;
  readonly signal: AbortSignal;
}

const ANSWER_MS = 15_000;
/**
 * The number of members that must refuse before a refusal is final. A member may not yet know a token that was created
 * a moment ago, and another member may have a later version.
 */
const REFUSALS_MAX = 3;

const admitted = z.object({ pool: z.string() });

/**
 * Makes the worker's own credential valid, and returns its pool. It is safe to repeat.
 * @throws Rejection from the cluster; Fault `peerUnreachable`; the reason of the signal
 */
export function admit(
  { addresses, logger }: { readonly addresses: MemberAddresses; readonly logger: Logger },
  admission: AdmissionRequest,
): Promise<string> {
  const until = performance.now() + admission.unreachableMs;
  const backoff = new Backoff(Math.random, RECONNECT_BACKOFF);
  let refusals = 0;
  let logged = '';
  const delayMs = (error: unknown): number | null => {
    if (!(error instanceof Fault || error instanceof Rejection)) return null;
    if (error instanceof Rejection && ++refusals >= Math.min(REFUSALS_MAX, addresses.count)) return null;
    if (performance.now() > until) return null;
    if (error.message !== logged && !admission.signal.aborted) {
      logged = error.message;
      logger.warn({ reason: logged }, 'the worker is not admitted yet');
    }
    addresses.failed(addresses.current);
    return backoff.nextDelayMs();
  };
  return retry(() => ask(addresses.current, admission), { delayMs, signal: admission.signal });
}

async function ask(address: MemberAddress, { poolToken, credential, name, signal }: AdmissionRequest): Promise<string> {
  const answer = await address.send('/v1/workers', {
    method: 'POST',
    headers: { authorization: `Bearer ${poolToken}`, 'content-type': 'application/json' },
    body: Buffer.from(JSON.stringify({ id: credential.id, hash: credential.hash, name, addresses: ownAddresses() })),
    signal: AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)]),
  });
  if (answer.status !== 200) {
    const error = await answerError(answer);
    if (error.code !== 'notFound') throw error;
    throw new Rejection('needsUpgrade', `${answer.url.host} does not accept workers: check the URL, or upgrade it`);
  }
  const text = (await answer.bytes(ANSWER_BYTES_MAX)).toString();
  try {
    return admitted.parse(JSON.parse(text)).pool;
  } catch {
    throw new ProxyRefusal(answer);
  }
}

/** Returns the addresses of this machine, by which a pool whose engine stores no names recognises it. */
function ownAddresses(): readonly string[] {
  try {
    const all = Object.values(networkInterfaces()).flatMap((ofInterface) => ofInterface ?? []);
    const routed = all.filter(({ internal, address }) => !internal && !address.startsWith('fe80:'));
    return routed.slice(0, LIMITS.machineAddresses).map(({ address }) => address);
  } catch {
    // Some sandboxes forbid listing the network interfaces.
    return [];
  }
}
