import { fork } from 'node:child_process';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { repeat } from '../../support/timing.ts';
import type { MeasureRound, Setting, Workload } from '../workload.ts';
import { startEtcd } from './etcd.ts';

const ONE_BY_ONE = 1000;
const TOGETHER = 12_000;
const START_MS = 60_000;
/** A job that never starts, so that only its submission is measured. */
const JOB = JSON.stringify({ command: ['true'], notBefore: '2099-01-01T00:00:00Z' });

/** Durable writes at a follower of three. The clients are the usual ones of Node: node:http and grpc-js. */
export const submissions: Workload = {
  name: 'submissions',
  warmUp: true,
  figures: [
    {
      key: 'p50',
      title: 'a submission at a follower of three, p50',
      unit: 'ms',
      targets: [
        ['etcd', '≤ 2 ×'],
        ['lower bound', ''],
      ],
    },
    {
      key: 'rate',
      title: 'submissions there by 128 clients',
      unit: '/s',
      targets: [
        ['etcd', '≥ 1 ×'],
        ['lower bound', ''],
      ],
    },
  ],
  async quorate(setting) {
    const cluster = await setting.startCluster(3);
    const [follower = cluster.node(1)] = await cluster.followers();
    return measurePosts(setting, follower.api.http.url, await cluster.adminToken());
  },
  peers: {
    async etcd(setting) {
      const put = await startEtcd(setting);
      return typeof put === 'string' ? put : measureWrites(setting, put);
    },
    async 'lower bound'(setting) {
      const leader = await startBound(setting, 'a');
      const [follower] = await Promise.all([startBound(setting, 'b', leader), startBound(setting, 'c', leader)]);
      return measurePosts(setting, `http://127.0.0.1:${follower}`, 'unchecked');
    },
  },
};

/** @returns its port */
async function startBound({ folder, resources }: Setting, name: string, ...leaderPort: string[]): Promise<string> {
  const child = fork(join(import.meta.dirname, '../../bounds/replicate-writes.ts'), [
    join(folder, name),
    ...leaderPort,
  ]);
  resources.defer(() => void child.kill());
  const [port] = (await once(child, 'message', { signal: AbortSignal.timeout(START_MS) })) as [number];
  return String(port);
}

function measurePosts(setting: Setting, origin: string, token: string): MeasureRound {
  const url = new URL('/v1/jobs', origin);
  const agent = setting.resources.adopt(new Agent({ keepAlive: true }), (open) => open.destroy());
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return measureWrites(setting, () => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    request(url, { method: 'POST', agent, headers }, (response) => {
      if (response.statusCode !== 201) reject(new Error(`a submission got the status ${response.statusCode}`));
      response.resume().once('end', resolve);
    })
      .once('error', reject)
      .end(JOB);
    return promise;
  });
}

function measureWrites({ scaled }: Setting, write: (number: number) => Promise<void>): MeasureRound {
  return async () => ({
    p50: (await repeat({ count: ONE_BY_ONE, clients: 1 }, write)).p50Ms,
    rate: (await repeat({ count: scaled(TOGETHER), clients: 128 }, write)).perSecond,
  });
}
