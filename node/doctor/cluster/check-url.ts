import { readiness } from '../../../src/api/views/cluster-view.ts';
import { formatShortDuration } from '../../../src/api/wording/format.ts';
import { failureOf } from '../../../src/client/http/network-failure.ts';
import { validityOf } from '../../platform/net/tls-config.ts';
import { CLOCK_WRONG_FROM_MS, KEY_REFUSED } from '../../server/maintenance.ts';
import { type AddressOptions, MemberAddress } from '../../worker/remote/index.ts';
import {
  asRoot,
  type Finding,
  okFinding,
  problemFinding,
  type SuggestedRepair,
  repair,
  skippedFinding,
  warningFinding,
  shellWord,
} from '../report/finding.ts';
import { ANSWER_MS } from '../report/reach.ts';
import { REJOIN_REPAIR } from '../report/warning-repairs.ts';

const ANSWER_BYTES_MAX = 64 * 1024;
/** The resolution of the header `Date`, which has whole seconds. */
const DATE_STEP_MS = 1_000;

export interface UrlOptions extends Omit<AddressOptions, 'urls'> {
  /** The command to suggest if the node's certificate is not trusted, such as `export NODE_EXTRA_CA_CERTS=FILE`. */
  readonly trust: string;
}

export interface UrlResult {
  readonly url: string;
  readonly state: 'ready' | 'notReady' | 'failed';
  readonly findings: readonly Finding[];
}

/** Asks a node whether it is ready, without a token. The answer also shows its clock and its certificate. */
export async function checkUrl(url: string, options: UrlOptions): Promise<UrlResult> {
  const failed = (finding: Finding): UrlResult => ({ url, state: 'failed', findings: [finding] });
  const sentAt = Date.now();
  let answer: Answer;
  try {
    answer = await ask(url, '/readyz', options);
  } catch (error) {
    return failed(failureFinding(url, error, options));
  }
  const ready = readiness.safeParse(answer.body).data;
  if (ready === undefined) return failed(refusalFinding(url, answer));
  const remedy = ready.missing.includes(KEY_REFUSED)
    ? REJOIN_REPAIR
    : repair('check that node on its machine', 'quorate doctor --data FOLDER');
  const findings = [
    ready.ready
      ? okFinding('address', `${url} is ready`)
      : problemFinding('address', `${url} is not ready: ${ready.missing.join('; ')}`, remedy),
    ...clockFindings(url, answer.date, sentAt),
    ...certificateFindings(url, answer.certificate),
  ];
  return { url, state: ready.ready ? 'ready' : 'notReady', findings };
}

interface Answer {
  readonly status: number;
  /** The parsed body, or null if it is not JSON. */
  readonly body: unknown;
  readonly date: number;
  readonly certificate: string | undefined;
}

/**
 * Checks that the cluster knows the token of a pool, without using it up. Every endpoint except the one that admits
 * workers refuses such a token, and the refusal says whether the cluster knows it.
 * @param url the address of a node that answers
 */
export async function checkPoolToken(url: string, token: string, options: UrlOptions): Promise<Finding> {
  const { status, body } = await ask(url, '/v1/tokens/self', options, { authorization: `Bearer ${token}` });
  const detail = detailOf(body) ?? `status ${status}`;
  if (status === 403 && detail.includes('token of a pool')) {
    return okFinding(
      'token',
      'the cluster knows the token of the pool; its expiry and uses count only when a worker starts',
    );
  }
  if (status !== 200 && status !== 401) return skippedFinding('token', `${url} could not check it: ${detail}`);
  const remedy = repair('create one, with an admin token', 'quorate token create --worker --pool POOL');
  return problemFinding('token', status === 200 ? 'the token is for clients, not for a pool' : detail, remedy);
}

async function ask(url: string, path: string, options: UrlOptions, sent: Record<string, string> = {}): Promise<Answer> {
  const address = new MemberAddress(url, options);
  const signal = AbortSignal.timeout(ANSWER_MS);
  try {
    const answer = await address.send(path, { headers: sent, signal });
    const { status, headers, certificate } = answer;
    // Another program may answer at this address, so a body that is unreadable or not JSON counts as null.
    const body: unknown = await answer
      .bytes(ANSWER_BYTES_MAX)
      .then((bytes) => JSON.parse(bytes.toString()) as unknown)
      .catch(() => null);
    return { status, body, date: Date.parse(headers['date'] ?? ''), certificate };
  } catch (error) {
    // The underlying system error is thrown, because its code decides which repair is suggested.
    throw (error as Error).cause ?? error;
  } finally {
    address.agent.destroy();
  }
}

function failureFinding(url: string, error: unknown, { trust }: UrlOptions): Finding {
  const { reason } = failureOf(error);
  const { hostname, host } = new URL(url);
  const repairs: readonly (readonly [RegExp, SuggestedRepair])[] = [
    [/does not trust/, repair('trust the authority that signed it', trust)],
    [/not valid for this host/, repair('use a name that the certificate has', `openssl s_client -connect ${host}`)],
    [/certificate/, repair('renew it on the machine of that node', 'quorate doctor --data FOLDER')],
    [/not serve HTTPS/, repair('use http://', `export QUORATE_URL=${shellWord(url.replace('https:', 'http:'))}`)],
    [/host not found|name resolution/, repair('correct the name, or add it to DNS', `getent hosts ${hostname}`)],
  ];
  const how = 'start that node on an address that this machine reaches, and open its port in the firewall';
  const remedy = repairs.find(([pattern]) => pattern.test(reason))?.[1];
  const check = reason.includes('certificate') ? 'certificate' : 'address';
  return problemFinding(check, `${url}: ${reason}`, remedy ?? repair(how, 'quorate up … --http ADDRESS:PORT'));
}

function detailOf(body: unknown): string | null {
  return typeof body === 'object' && body !== null && 'detail' in body ? String(body.detail) : null;
}

function refusalFinding(url: string, { status, body }: Answer): Finding {
  const detail = detailOf(body);
  const { hostname } = new URL(url);
  const refusal = `${url} refuses requests: ${detail}`;
  if (detail?.includes('the Host header') === true) {
    return problemFinding(
      'address',
      refusal,
      repair('let the node accept this name', `quorate up … --allow-host ${hostname}`),
    );
  }
  if (detail?.includes('https://') === true) {
    const command = `export QUORATE_URL=${shellWord(url.replace('http:', 'https:'))}`;
    return problemFinding('address', refusal, repair('use HTTPS', command));
  }
  const remedy = repair('use the HTTP address of a node', 'export QUORATE_URL=http://HOST:8750');
  return problemFinding('address', `${url} answers with ${status}, but not as a node of Quorate does`, remedy);
}

/**
 * Reports a large difference between the clocks of the node and of this machine. The node read its clock at some time
 * between `sentAt` and now, and that whole range is accepted, so a slow answer is not mistaken for a wrong clock.
 */
function clockFindings(url: string, date: number, sentAt: number): readonly Finding[] {
  if (Number.isNaN(date)) return [];
  const ahead = date - Date.now();
  const behind = sentAt - (date + DATE_STEP_MS);
  const difference = Math.max(ahead, behind);
  if (difference < CLOCK_WRONG_FROM_MS) return [];
  const detail = `the clock of ${url} is ${formatShortDuration(difference)} ${ahead > 0 ? 'ahead of' : 'behind'} this machine's`;
  return [problemFinding('clock', detail, repair('turn on NTP on both machines', asRoot('timedatectl set-ntp true')))];
}

function certificateFindings(url: string, certificate: string | undefined): readonly Finding[] {
  if (certificate === undefined) return [];
  const validity = validityOf(certificate, Date.now());
  if (validity.kind === 'valid') return [okFinding('certificate', `that of ${url} is valid and trusted`)];
  const remedy = repair('renew it on the machine of that node', 'quorate doctor --data FOLDER');
  return [warningFinding('certificate', `that of ${url} ${validity.reason}`, remedy)];
}
