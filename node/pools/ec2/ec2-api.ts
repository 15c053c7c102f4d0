import { AwsV4Signer } from 'aws4fetch';
import type { sleep } from '../../../src/async/sleep.ts';
import { Backoff, type BackoffLimits } from '../../../src/base/backoff.ts';
import { awsHost, elementAt, readXmlRoot, textAt, type XmlElement } from '../../platform/http/aws-protocol.ts';
import { EngineError } from '../driver.ts';
import { EngineHttp } from '../engine-http.ts';
import { hideSecrets } from '../engine-output.ts';
import type { FindCredentials } from './credentials.ts';

const API_VERSION = '2016-11-15';
const STALL_MS = 20_000;
const ANSWER_BYTES = 16 * 1024 * 1024;
const MESSAGE_LENGTH = 500;
const THROTTLED_RETRIES = 6;
const THROTTLED_PAUSES: BackoffLimits = { minMs: 500, maxMs: 8000 };

export type Ec2Parameters = Readonly<Record<string, string | undefined>>;

export interface Clock {
  readonly now: () => number;
  readonly sleep: typeof sleep;
}

interface Ec2ApiDependencies extends Clock {
  readonly findCredentials: FindCredentials;
}

/** A client of EC2's Query API in one region. It retries only requests that were throttled. */
export class Ec2Api {
  readonly #http = new EngineHttp({ stallMs: STALL_MS, answerBytes: ANSWER_BYTES });
  readonly #dependencies: Ec2ApiDependencies;
  readonly #region: string;
  readonly #url: URL;

  constructor(
    dependencies: Ec2ApiDependencies,
    { region, endpoint }: { region: string; endpoint: string | undefined },
  ) {
    this.#dependencies = dependencies;
    this.#region = region;
    this.#url = new URL(endpoint ?? `https://${awsHost('ec2', region)}`);
  }

  /**
   * Calls an action of the API, and returns the root element of the answer.
   * @throws EngineError, which is an `Ec2Error` if EC2 has named a code
   */
  async call(action: string, parameters: Ec2Parameters, signal: AbortSignal): Promise<XmlElement> {
    const backoff = new Backoff(Math.random, THROTTLED_PAUSES);
    for (;;) {
      try {
        return await this.#callOnce(action, parameters, signal);
      } catch (error) {
        if (!(error instanceof Ec2Error && error.isThrottled) || backoff.failures >= THROTTLED_RETRIES) throw error;
        await this.#dependencies.sleep(backoff.nextDelayMs(), { signal });
      }
    }
  }

  async #callOnce(action: string, parameters: Ec2Parameters, signal: AbortSignal): Promise<XmlElement> {
    const credentials = await this.#dependencies.findCredentials(signal);
    const form = new URLSearchParams({ Action: action, Version: API_VERSION });
    for (const [name, value] of Object.entries(parameters)) if (value !== undefined) form.set(name, value);
    const body = form.toString();
    const { headers } = await new AwsV4Signer({
      accessKeyId: credentials.accessKeyId,
      secretAccessKey: credentials.secretAccessKey,
      ...(credentials.sessionToken !== undefined && { sessionToken: credentials.sessionToken }),
      service: 'ec2',
      region: this.#region,
      method: 'POST',
      url: this.#url.href,
      headers: { 'content-type': 'application/x-www-form-urlencoded; charset=utf-8' },
      body,
    }).sign();
    const request = { method: 'POST', headers: Object.fromEntries(headers), body: Buffer.from(body), signal } as const;
    const { status, text } = await this.#http.send(this.#url, request);

    const root = readXmlRoot(text);
    if (status === 200 && root?.name === `${action}Response`) return root;
    const error = elementAt(root, 'Errors', 'Error') ?? elementAt(root, 'Error');
    const code = textAt(error, 'Code');
    if (code === undefined || !/^[\w.]{1,100}$/.test(code)) {
      throw new EngineError('unreachable', `${this.#url.host} answered ${action} with ${status}, but not as EC2 does`);
    }
    // EC2's error messages may quote the request, so its secrets are masked.
    const secrets = [credentials.sessionToken, parameters['UserData']].filter((secret) => secret !== undefined);
    throw new Ec2Error(status, code, hideSecrets(textAt(error, 'Message') ?? '', secrets).slice(0, MESSAGE_LENGTH));
  }
}

/**
 * The error codes after which another instance type or zone may still work. Quotas are among them, because they apply
 * to families of types.
 */
const SHORTAGES = new Set([
  'InsufficientInstanceCapacity',
  'InsufficientCapacity',
  'InsufficientHostCapacity',
  'InsufficientReservedInstanceCapacity',
  'InsufficientVolumeCapacity',
  'InsufficientFreeAddressesInSubnet',
  'ReservationCapacityExceeded',
  'UnfulfillableCapacity',
  'SpotMaxPriceTooLow',
  'InstanceLimitExceeded',
  'VcpuLimitExceeded',
  'MaxSpotInstanceCountExceeded',
  'VolumeLimitExceeded',
  'MaxIOPSLimitExceeded',
  'NetworkInterfaceLimitExceeded',
  // This code means that a zone does not offer the type.
  'Unsupported',
]);
const THROTTLES = new Set([
  'RequestLimitExceeded',
  'RequestResourceCountExceeded',
  'Throttling',
  'ThrottlingException',
]);

/** An error that EC2 itself has reported. */
export class Ec2Error extends EngineError {
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(kindOf(status, code), `${code}: ${message}`);
    this.code = code;
  }

  /** Whether EC2 throttled the request, which then had no effect and is worth repeating. */
  get isThrottled(): boolean {
    return THROTTLES.has(this.code);
  }
}

/** Classifies an error of EC2. The code takes precedence, because EC2 reports a lack of capacity with status 500. */
function kindOf(status: number, code: string): EngineError['kind'] {
  if (SHORTAGES.has(code) || THROTTLES.has(code)) return 'shortage';
  return status < 400 || status >= 500 || status === 408 ? 'unreachable' : 'refused';
}

export function hasCode(error: unknown, code: string): boolean {
  return error instanceof Ec2Error && error.code === code;
}
