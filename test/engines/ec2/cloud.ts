import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { assert } from '../../../src/base/errors.ts';
import { quote } from '../../../src/base/text.ts';
import { freeAddress } from '../../support/free-address.ts';
import { type Ec2Answer, FaultyEc2 } from '../../support/pools/faulty-ec2.ts';
import { waitUntil } from '../../support/wait-until.ts';

export const REGION = 'eu-west-1';
export const ROLE_KEY_ID = 'ASIAOFTHEROLE';
/** moto reads only the region and the service from it. */
const AUTHORIZATION = `AWS4-HMAC-SHA256 Credential=test/20260101/${REGION}/ec2/aws4_request, SignedHeaders=host, Signature=0`;

/** moto behind the proxy, until the test ends. */
export class TestCloud {
  readonly ec2 = new FaultyEc2((form) => this.#forward(form));
  endpoint = '';
  /** Gives members the credentials of a role. */
  metadataUrl = '';
  subnets: readonly string[] = [];
  image = '';
  securityGroup = '';
  /** The instances whose user data has called `poweroff`. */
  readonly poweredOff = new Set<string>();
  /** Values of requests that moto knows under another name. */
  readonly aliases = new Map<string, string>();
  readonly #noticed = new Set<string>();
  readonly #booted = new Map<string, { readonly process: ChildProcess; readonly log: string }>();
  #moto = '';

  static async start(): Promise<TestCloud> {
    const isAlone = Object.keys(networkInterfaces()).every((name) => name === 'lo');
    assert(isAlone, 'this test runs in a network namespace of its own: use scripts/test-engine');
    const cloud = new TestCloud();
    const address = await freeAddress();
    const moto = spawn('moto_server', ['-H', '127.0.0.1', '-p', address.split(':').at(-1) ?? ''], { stdio: 'ignore' });
    onTestFinished(() => void moto.kill('SIGKILL'));
    await once(moto, 'spawn');
    cloud.#moto = `http://${address}`;
    const subnets = await waitUntil('moto', () => cloud.#ask('DescribeSubnets').catch(() => null), {
      timeoutMs: 120_000,
    });
    cloud.subnets = textsOf('subnetId', subnets).slice(0, 2);
    cloud.image = textsOf('imageId', await cloud.#ask('DescribeImages'))[0] ?? '';
    cloud.securityGroup = textsOf('groupId', await cloud.#ask('DescribeSecurityGroups'))[0] ?? '';
    cloud.endpoint = await cloud.ec2.listen();
    cloud.metadataUrl = await cloud.#serveMetadata('member');
    return cloud;
  }

  /** The members of the test find no other credentials than those of the role. */
  giveRole(home: string): void {
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    vi.stubEnv('HOME', home);
    vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', this.metadataUrl);
  }

  /** From now on, each new instance runs its user data, with `program` as `quorate`. It needs root. */
  bootInstances(folder: string, program: string): void {
    this.ec2.onLaunch = (id, form) => void this.#boot(id, form, join(folder, id), program);
    onTestFinished(() => this.#booted.forEach(({ process }) => process.kill('SIGKILL')));
  }

  announceReclaim(id: string): void {
    this.#noticed.add(id);
  }

  async terminate(id: string): Promise<void> {
    await this.#ask('TerminateInstances', { 'InstanceId.1': id });
  }

  /** The ids of the instances that moto has not terminated. */
  async alive(): Promise<readonly string[]> {
    const states = { 'Filter.1.Name': 'instance-state-name', 'Filter.1.Value.1': 'running' };
    return textsOf('instanceId', await this.#ask('DescribeInstances', states));
  }

  async createLaunchTemplate(name: string): Promise<void> {
    const data = { 'LaunchTemplateData.ImageId': this.image, 'LaunchTemplateData.InstanceType': 'm5.large' };
    await this.#ask('CreateLaunchTemplate', { LaunchTemplateName: name, ...data });
  }

  logs(): string {
    return [...this.#booted].map(([id, { log }]) => `--- ${id}\n${readFileSync(log, 'utf8').slice(-2000)}`).join('\n');
  }

  async #boot(id: string, form: URLSearchParams, folder: string, program: string): Promise<void> {
    mkdirSync(folder);
    const script = (name: string, text: string): void => writeFileSync(join(folder, name), text, { mode: 0o700 });
    script('user-data', Buffer.from(form.get('UserData') ?? '', 'base64').toString());
    script('poweroff', `#!/bin/sh\n: >${quote(folder)}/off\n`);
    script('systemd-run', '#!/bin/sh\nexit 1\n');
    const spot = `aws=${await this.#serveMetadata(id)}`;
    const replaceAddress = `for word; do shift; [ "$word" != aws ] || word=${spot}; set -- "$@" "$word"; done`;
    script('quorate', `#!/bin/sh\n${replaceAddress}\nexec ${quote(program)} "$@"\n`);
    const log = join(folder, 'log');
    const output = openSync(log, 'a');
    const init = 'mount -t tmpfs disk /var/lib && exec ./user-data';
    const child = spawn('unshare', ['--pid', '--fork', '--kill-child', '--mount-proc', 'sh', '-c', init], {
      cwd: folder,
      env: { PATH: `${folder}:${process.env['PATH']}`, HOME: folder, TMPDIR: folder },
      stdio: ['ignore', output, output],
    });
    this.#booted.set(id, { process: child, log });
    await once(child, 'exit');
    if (!existsSync(join(folder, 'off'))) return;
    this.poweredOff.add(id);
    if (form.get('InstanceInitiatedShutdownBehavior') === 'terminate') await this.terminate(id);
  }

  /** Like IMDSv2, it answers only requests with a token. */
  #serveMetadata(id: string): Promise<string> {
    const role = {
      AccessKeyId: ROLE_KEY_ID,
      SecretAccessKey: 'key',
      Token: 'session',
      Expiration: '2100-01-01T00:00:00Z',
    };
    return serve(({ method, url = '', headers }, response) => {
      if (method === 'PUT') response.end('imds-token');
      else if (headers['x-aws-ec2-metadata-token'] !== 'imds-token') response.writeHead(401).end();
      else if (url.endsWith('/security-credentials/')) response.end('role');
      else if (url.endsWith('/security-credentials/role')) response.end(JSON.stringify(role));
      else if (url.endsWith('/spot/instance-action') && this.#noticed.has(id)) response.end('{"action":"terminate"}');
      else response.writeHead(404).end();
    });
  }

  async #ask(Action: string, parameters: Readonly<Record<string, string>> = {}): Promise<string> {
    const { status, body } = await this.#forward(new URLSearchParams({ Action, Version: '2016-11-15', ...parameters }));
    assert(status === 200, `moto accepts ${Action}`);
    return body;
  }

  async #forward(form: URLSearchParams): Promise<Ec2Answer> {
    const body = new URLSearchParams(form);
    for (const [name, value] of form) body.set(name, this.aliases.get(value) ?? value);
    const answer = await fetch(this.#moto, { method: 'POST', headers: { authorization: AUTHORIZATION }, body });
    if (answer.ok && form.get('Action') === 'TerminateInstances') {
      this.#booted.get(form.get('InstanceId.1') ?? '')?.process.kill('SIGKILL');
    }
    return { status: answer.status, body: await answer.text() };
  }
}

/** @returns the URL of a server, until the test ends */
export async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function textsOf(element: string, xml: string): string[] {
  return [...new Set([...xml.matchAll(new RegExp(`<${element}>([^<]+)`, 'g'))].map(([, text = '']) => text))];
}
