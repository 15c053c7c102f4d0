import { expect, it } from 'vitest';
import { hasRoomForJob } from '../../../../layers/gitlab/connector/room-for-job.ts';
import type { GitlabConnection } from '../../../../layers/gitlab/rules/connection.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { isolationLabel } from '../../../../src/jobs/isolation.ts';
import { scheduleRound } from '../../../../src/scheduling/place.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import { amounts, I1, jobId, R1, register, setQueue, START, submit, TestReplica } from '../../../src/builders.ts';
import { announceEngines, setPool } from '../../../src/machine-builders.ts';

const MACHINE = { cpu: 4, memory: '8GiB', isolation: ['process', 'sandbox'] };
const template = { isolation: 'sandbox', resources: { cpu: 1 } } as const;
const SERVERS = ['a', 'b'];

type Change = (replica: TestReplica) => unknown;

const pool =
  (some: object = {}): Change =>
  (replica) => {
    replica.local(setPool({ max: 2, machine: MACHINE, ...some }));
    replica.system({ kind: 'setPoolManager', pool: 'ci', node: R1 });
  };
const problem =
  (retryAt: number): Change =>
  ({ state: { pools } }) =>
    pools.set('ci', {
      ...pools.get('ci')!,
      problem: { kind: 'refused', message: 'no', since: 0, failures: 1, retryAt },
    });
const local =
  (...commands: Command[]): Change =>
  (replica) =>
    replica.local(...commands);
const others = (count: number, cpu: number): Change =>
  local(...Array.from({ length: count }, (_, n) => submit(100 + n, { spec: { resources: { cpu } } })));
const runner: Change = (replica) => replica.system(register(R1, I1, amounts(), { [isolationLabel('sandbox')]: 'yes' }));

/** How many jobs two servers with long queues get to hand out, if each job stays at this stage. */
function countTaken(changes: readonly Change[], stage: 'requested' | 'received' | 'submitted'): number {
  const replica = TestReplica.founded();
  const { state } = replica;
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL }, announceEngines(R1));
  for (const name of SERVERS)
    replica.local({ kind: 'setGitlabConnection', name, url: `http://${name}`, sealed: 'x', maxJobs: 50, template });
  for (const change of changes) change(replica);
  const asking: GitlabConnection[] = [];
  for (let id = 1; id <= 24; id += 1) {
    const connection = state.of(GitlabTables).gitlab.connections.get(SERVERS[id % 2]!)!;
    if (!hasRoomForJob(state, connection, { now: START, asking })) continue;
    const job = { connection: connection.name, id, sealed: 'x' };
    if (stage === 'requested') asking.push(connection);
    else replica.system({ kind: 'receiveGitlabJob', ...job, job: jobId(id) });
    if (stage !== 'submitted') continue;
    const spec = { ...template, command: ['true'] };
    expect(replica.system({ kind: 'submitGitlabJob', ...job, spec, secrets: [] })).toMatchObject([{ ok: true }]);
    replica.system(...scheduleRound(state, { limit: 8, random: () => 0 }).commands);
  }
  return asking.length + state.of(GitlabTables).gitlab.jobs.size;
}

it.each<[string, number, Change[]]>([
  ['a runner', 4, [runner]],
  ['a runner beside a job that fits nowhere', 4, [runner, others(1, 64)]],
  ['a runner for which another job waits', 0, [runner, others(2, 4)]],
  ['an empty pool', 8, [pool()]],
  ['a runner and a pool', 12, [runner, pool()]],
  ['machines for one job', 2, [pool({ jobsPerMachine: 1 })]],
  ['a pool without sandboxes', 0, [pool({ machine: { ...MACHINE, isolation: ['process'] } })]],
  ['a pool of other projects', 0, [pool({ projects: ['other'] })]],
  ['a paused pool', 0, [pool(), local({ kind: 'pausePool', name: 'ci', mode: 'pause' })]],
  ['a pool without a manager', 0, [local(setPool({ machine: MACHINE }))]],
  ['a pool with a problem', 0, [pool(), problem(START + 1)]],
  ['a pool that may try again', 1, [pool(), problem(START)]],
  ['a pool of which others need half', 4, [pool(), others(1, 4)]],
  ['a pool that larger jobs will fill', 0, [pool(), others(2, 4)]],
  ['a pool that smaller jobs will fill', 0, [pool(), others(20, 0.5)]],
  ['a pool beside a job that fits nowhere', 8, [pool(), others(1, 64)]],
  ['a paused queue', 0, [pool(), local(setQueue('default', { state: 'paused' }))]],
  ['a queue with a limit', 3, [pool(), local(setQueue('default', { limits: { running: 3 } }))]],
])('%s has room for %i jobs of all servers together', (_, count, changes) => {
  const stages = ['requested', 'received', 'submitted'] as const;
  expect(stages.map((stage) => countTaken(changes, stage))).toEqual([count, count, count]);
});
