import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { assert } from '../../../src/base/errors.ts';
import { quote } from '../../../src/base/text.ts';
import { makeCertificate } from '../certificate.ts';
import { TestCluster } from '../nodes/cluster.ts';
import { QUORATE } from '../nodes/program.ts';
import { fencedBlocks } from '../shell-blocks.ts';

const HOST = 'quorate.example.com';

/** The first example in the guide of a cloud. Its `url` leads to a load balancer on this machine. It needs root. */
export class CloudGuide {
  /** `quorate` as instances run it: it resolves and trusts the guide's host. */
  readonly program: string;
  readonly #page: string;
  readonly #folder: string;

  constructor(driver: 'ec2' | 'fleeting', folder: string) {
    const isAlone = Object.keys(networkInterfaces()).every((name) => name === 'lo');
    assert(isAlone, 'this test runs in a network namespace of its own: use scripts/test-engine');
    this.#page = `docs/operations/pools/${driver}.md`;
    this.#folder = folder;
    this.program = join(folder, 'quorate');
    writeFileSync(join(folder, 'hosts'), `127.0.0.1 localhost ${HOST}\n`);
    const inside = 'mount --bind "$0/hosts" /etc/hosts && NODE_EXTRA_CA_CERTS=$0/cert.pem exec "$@"';
    const command = ['unshare', '--mount', 'sh', '-c', inside, folder, QUORATE].map(quote).join(' ');
    writeFileSync(this.program, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o700 });
  }

  block(language: 'json' | 'yaml' | 'sh'): string {
    return fencedBlocks(this.#page).find(({ info }) => info.startsWith(language))?.text ?? '';
  }

  /** Starts a member, writes the pool's file and runs the commands. @returns their output */
  async follow(config: string, poolFile: string): Promise<string> {
    const cwd = this.#folder;
    writeFileSync(join(cwd, 'config.json'), config);
    writeFileSync(join(cwd, poolFile), this.block('yaml'));
    const cluster = await TestCluster.start({ size: 1, flags: ['--no-runner', '--config', join(cwd, 'config.json')] });
    onTestFinished(() => cluster.close());
    const [url = ''] = await cluster.urls();
    const { hostname, port } = new URL(url);
    const { certificate: cert, key } = makeCertificate(cwd, { hosts: [HOST] });
    const balancer = createServer({ cert, key }, (from) => pipeline(from, connect(+port, hostname), from, () => {}));
    await once(balancer.listen(443, '127.0.0.1'), 'listening');
    onTestFinished(() => void balancer.close());

    const PATH = `${dirname(QUORATE)}:${process.env['PATH']}`;
    const env = { PATH, HOME: cwd, QUORATE_URL: url, QUORATE_TOKEN: await cluster.adminToken() };
    return (await promisify(execFile)('sh', ['-ec', this.block('sh')], { cwd, env, timeout: 180_000 })).stdout;
  }
}
