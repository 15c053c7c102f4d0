import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

const INSTANCE_ID = /<instanceId>(i-\w+)/;

export interface Ec2Answer {
  readonly status: number;
  readonly body: string;
}

export type Ec2Backend = (form: URLSearchParams, headers: IncomingHttpHeaders) => Promise<Ec2Answer> | Ec2Answer;

/** `lost` and `hang` carry out the request, and send no answer. An answer replaces the request. */
export type Ec2Fault = 'lost' | 'hang' | Ec2Answer;

export function ec2Error(status: number, code: string, message = 'as planned'): Ec2Answer {
  const error = `<Error><Code>${code}</Code><Message>${message}</Message></Error>`;
  return { status, body: `<?xml version="1.0" encoding="UTF-8"?>\n<Response><Errors>${error}</Errors></Response>` };
}

/**
 * Adds to a backend what EC2 has and mocks lack: client tokens for each zone, which a lack of capacity binds too, the
 * default rate of RunInstances, shortages, disrupted zones, late lists and failures.
 */
export class FaultyEc2 {
  readonly requests: { readonly form: URLSearchParams; readonly headers: IncomingHttpHeaders }[] = [];
  readonly launched: { readonly id: string; readonly form: URLSearchParams }[] = [];
  /** For the next requests of each action. */
  readonly faults = {
    RunInstances: [] as Ec2Fault[],
    DescribeInstances: [] as Ec2Fault[],
    TerminateInstances: [] as Ec2Fault[],
  };
  isShort: (type: string | null, subnet: string | null) => boolean = () => false;
  isListed: (id: string) => boolean = () => true;
  onLaunch: (id: string, form: URLSearchParams) => void = () => {};
  /** The subnet of a zone that is disrupted. */
  disrupted: string | undefined;
  now: () => number = () => performance.now();
  #bucket = { left: 5, at: 0 };
  readonly #backend: Ec2Backend;
  readonly #tokens = new Map<string, { readonly request: string; readonly answer?: Promise<Ec2Answer> }>();

  constructor(backend: Ec2Backend) {
    this.#backend = backend;
  }

  /** @returns its URL, until the test ends */
  async listen(): Promise<string> {
    const server = createServer(
      (request, response) => void this.#serve(request, response).catch(() => response.destroy()),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const form = new URLSearchParams(await text(request));
    this.requests.push({ form, headers: request.headers });
    const fault = this.faults[form.get('Action') as keyof FaultyEc2['faults']].shift();
    const { status, body } = typeof fault === 'object' ? fault : await this.#answer(form, request.headers);
    if (fault === 'lost') response.destroy();
    else if (fault !== 'hang') response.writeHead(status).end(body);
  }

  async #answer(form: URLSearchParams, headers: IncomingHttpHeaders): Promise<Ec2Answer> {
    if (form.get('Action') === 'RunInstances' && !this.#admits()) return ec2Error(503, 'RequestLimitExceeded');
    const refusal = form.get('Action') === 'DescribeInstances' ? this.#refuseList(form) : null;
    if (refusal !== null) return refusal;
    if (form.get('Action') === 'RunInstances' && !form.has('DryRun')) return this.#run(form, headers);
    const { status, body } = await this.#backend(form, headers);
    return { status, body: form.get('Action') === 'DescribeInstances' ? this.#withoutLate(body) : body };
  }

  #admits(): boolean {
    const at = this.now();
    const left = Math.min(5, this.#bucket.left + (2 * (at - this.#bucket.at)) / 1000);
    this.#bucket = { left: left >= 1 ? left - 1 : left, at };
    return left >= 1;
  }

  #refuseList(list: URLSearchParams): Ec2Answer | null {
    const ids = [...list].flatMap(([name, id]) => (name.startsWith('InstanceId.') ? [id] : []));
    if (ids.length > 0 && list.has('MaxResults')) return ec2Error(400, 'InvalidParameterCombination');
    if (!ids.every(this.isListed)) return ec2Error(400, 'InvalidInstanceID.NotFound');
    const isHit = this.launched.some(({ id, form }) => ids.includes(id) && form.get('SubnetId') === this.disrupted);
    return this.disrupted !== undefined && (ids.length === 0 || isHit) ? ec2Error(503, 'Unavailable') : null;
  }

  /** The outermost items are reservations, each with one instance. */
  #withoutLate(list: string): string {
    const pieces = [''];
    let depth = 0;
    for (const part of list.split(/(<\/?item>)/)) {
      if (part === '<item>' && depth++ === 0) pieces.push('');
      pieces[pieces.length - 1] += part;
      if (part === '</item>' && --depth === 0) pieces.push('');
    }
    const isShown = (id: string | undefined): boolean => id === undefined || this.isListed(id);
    return pieces.filter((piece) => isShown(INSTANCE_ID.exec(piece)?.[1])).join('');
  }

  async #run(form: URLSearchParams, headers: IncomingHttpHeaders): Promise<Ec2Answer> {
    const key = `${form.get('SubnetId')} ${form.get('ClientToken')}`;
    const earlier = this.#tokens.get(key);
    if (earlier !== undefined && earlier.request !== form.toString())
      return ec2Error(400, 'IdempotentParameterMismatch');
    if (earlier?.answer !== undefined) return earlier.answer;
    this.#tokens.set(key, { request: form.toString() });
    if (this.isShort(form.get('InstanceType'), form.get('SubnetId')))
      return ec2Error(500, 'InsufficientInstanceCapacity');
    const answer = Promise.resolve(this.#backend(form, headers));
    this.#tokens.set(key, { request: form.toString(), answer });
    const id = INSTANCE_ID.exec((await answer).body)?.[1];
    if (id === undefined) {
      this.#tokens.delete(key);
    } else {
      this.launched.push({ id, form });
      this.onLaunch(id, form);
    }
    return answer;
  }
}
