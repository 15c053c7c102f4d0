import type { Logger } from 'pino';
import { z } from 'zod';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { MemberAddress } from './link/member-addresses.ts';

export interface SpotSource {
  readonly provider: keyof typeof PROVIDERS;
  /** The origin of the metadata service. */
  readonly url: string;
}

interface Answer {
  readonly status: number;
  readonly text: string;
}

type Ask = (path: string, headers: Readonly<Record<string, string>>, method?: 'PUT') => Promise<Answer>;

const POLL_MS = 5_000;
const ANSWER_MS = 4_000;
/**
 * The number of failures in a row that causes a warning. Azure starts its service for events only at the first request.
 */
const FAILURES_BEFORE_WARNING = 3;
const ANSWER_BYTES_MAX = 256 * 1024;

const azureEvents = z.object({ Events: z.array(z.object({ EventType: z.string(), Resources: z.array(z.string()) })) });

/** For each provider, a function that asks whether it has announced the end of this machine. */
const PROVIDERS = {
  async aws(ask: Ask): Promise<boolean> {
    const token = expectText(await ask('/latest/api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' }, 'PUT'));
    const answer = await ask('/latest/meta-data/spot/instance-action', { 'x-aws-ec2-metadata-token': token });
    return (
      answer.status !== 404 && z.object({ action: z.string() }).parse(JSON.parse(expectText(answer))).action !== ''
    );
  },
  async gcp(ask: Ask): Promise<boolean> {
    const answer = await ask('/computeMetadata/v1/instance/preempted', { 'metadata-flavor': 'Google' });
    return z.enum(['TRUE', 'FALSE']).parse(expectText(answer)) === 'TRUE';
  },
  async azure(ask: Ask): Promise<boolean> {
    const headers = { metadata: 'true' };
    const answer = await ask('/metadata/scheduledevents?api-version=2020-07-01', headers);
    const ends = azureEvents
      .parse(JSON.parse(expectText(answer)))
      .Events.filter(({ EventType }) => EventType === 'Preempt' || EventType === 'Terminate');
    if (ends.length === 0) return false;
    // The events cover all machines in a scale set, so they are filtered by this machine's name.
    const name = expectText(await ask('/metadata/instance/compute/name?api-version=2021-02-01&format=text', headers));
    return ends.some(({ Resources }) => Resources.includes(name));
  },
};

/** Resolves with true once the provider announces the end of this machine, and with false when the signal aborts. */
export async function awaitSpotNotice(
  { provider, url }: SpotSource,
  {
    logger,
    signal,
    pollMs = POLL_MS,
  }: { readonly logger: Logger; readonly signal: AbortSignal; readonly pollMs?: number },
): Promise<boolean> {
  // No proxy is used, because it would get the answer for its own machine.
  const service = new MemberAddress(url, { env: {} });
  const ask: Ask = async (path, headers, method) => {
    const limited = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)]);
    const answer = await service.send(path, { method: method ?? 'GET', headers, signal: limited });
    return { status: answer.status, text: (await answer.bytes(ANSWER_BYTES_MAX)).toString().trim() };
  };
  try {
    for (let failures = 0; !signal.aborted; await sleepOrAbort(pollMs, { signal })) {
      try {
        if (await PROVIDERS[provider](ask)) return true;
        failures = 0;
      } catch (err) {
        failures += 1;
        if (failures === FAILURES_BEFORE_WARNING) logger.warn({ err, provider }, 'spot notices cannot be read');
      }
    }
    return false;
  } finally {
    service.agent.destroy();
  }
}

function expectText({ status, text }: Answer): string {
  if (status !== 200) throw new Error(`the metadata service answered with ${status}`);
  return text;
}
