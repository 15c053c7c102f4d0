import { parseArgs } from 'node:util';
import { describe, expect, it } from 'vitest';
import { jobPrincipal } from '../../../src/access/auth.ts';
import { type Grant, ROLES } from '../../../src/access/grants.ts';
import type { FinalJob, LiveJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { explainJobState } from '../../../src/scheduling/explain.ts';
import { schedule, scheduleRound } from '../../../src/scheduling/place.ts';
import { decodeRecord, encodeRecord } from '../../../src/state/codec.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { isLive } from '../../../src/state/tables/state.ts';
import { fencedBlocks } from '../../support/shell-blocks.ts';
import {
  amounts,
  assign,
  bearer,
  cancel,
  createSchedule,
  createToken,
  ended,
  I1,
  jobId,
  R1,
  register,
  setProject,
  setQueue,
  submit,
  TestReplica,
} from '../builders.ts';

const random = () => 0;
const GIB = 2 ** 30;

/** The settings and tokens of the manual. It throws for an option that it does not know. */
function commandsOfRecipe(): Command[] {
  const block = fencedBlocks('docs/operations/tokens.md').find(({ text }) => text.includes('> team-b.token'));
  const one = { type: 'string' } as const;
  const many = { type: 'string', multiple: true } as const;
  const options = { name: one, role: one, project: many, queue: many, 'max-queued': one, 'max-storage': one };
  return [...(block?.text ?? '').matchAll(/^quorate (project set|token create) ([^>\n]*)/gm)].map(([, kind, rest]) => {
    const args = (rest ?? '').replaceAll("'", '').trim().split(' ');
    const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
    if (kind === 'project set')
      return setProject(positionals[0]!, { limits: { queued: Number(values['max-queued']) } });
    const scopes = ROLES[values.role as keyof typeof ROLES];
    return tokenWith(values.name!, {
      projects: values.project!,
      scopes,
      ...(values.queue && { queues: values.queue }),
    });
  });
}

function tokenWith(name: string, grant: Grant): Command {
  return { ...createToken(name, []), grants: [grant] } as Command;
}

/** A machine with eight processors, set up as the manual says. */
class TwoTeams extends TestReplica {
  #submitted = 0;

  constructor(level = 3) {
    super();
    this.system(
      { kind: 'createCluster', clusterId: 'cluster', auth: 'loopbackOpen' },
      { kind: 'raiseLevel', level },
      register(R1, I1, amounts({ cpuMilli: 8000, memoryBytes: 8 * GIB }), { 'isolation.sandbox': 'yes' }),
    );
    expect(this.local(...commandsOfRecipe()).map(({ ok }) => ok)).toEqual([true, true, true, true]);
  }

  jobs(count: number, spec: (n: number) => Partial<JobSpec>): Command[] {
    return Array.from({ length: count }, (_, n) => submit((this.#submitted += 1), { spec: spec(n) }));
  }

  submitAs(project: string, count: number, spec: Partial<JobSpec> = {}) {
    return this.propose(
      bearer(project),
      this.jobs(count, () => ({ project, ...spec })),
    );
  }

  /** @returns the numbers of the jobs that were started, in their order */
  place(): number[] {
    const commands = schedule(this.state, { limit: 1000, random });
    expect(this.system(...commands).filter(({ ok }) => !ok)).toEqual([]);
    return commands.map(({ job }) => numberOf(job));
  }

  live(): LiveJob[] {
    return [...this.state.jobs.values()].filter(isLive);
  }

  /** Live attempts of team-a and of team-b. */
  running(): number[] {
    return ['team-a', 'team-b'].map((team) => this.state.projectUse.accounts.get(team)?.use.running ?? 0);
  }
}

function numberOf(job: string): number {
  return Number(job.slice(-12));
}

describe('the two teams of the manual', () => {
  const URGENT = { project: 'team-a', priority: 100 };

  it.each<[string, (cluster: TwoTeams) => unknown]>([
    ['the highest priority', (cluster) => cluster.submitAs('team-a', 30, URGENT)],
    [
      'many projects',
      (cluster) =>
        cluster.propose(
          bearer('team-a'),
          cluster.jobs(30, (n) => ({ ...URGENT, project: `team-a/${n}` })),
        ),
    ],
    [
      'many tokens',
      (cluster) => {
        for (const [n, job] of cluster.jobs(30, () => URGENT).entries()) {
          cluster.local(tokenWith(`a${n}`, { projects: ['team-a'], scopes: ROLES.submitter }));
          cluster.propose(bearer(`a${n}`), [job]);
        }
      },
    ],
    [
      'a queue that has a share of its own',
      (cluster) => {
        cluster.local(setQueue('release', { weight: 10 }));
        cluster.submitAs('team-a', 30, { queue: 'release' });
        cluster.submitAs('team-a', 30);
      },
    ],
    [
      'children of a job',
      (cluster) => {
        cluster.submitAs('team-a', 1);
        cluster.place();
        const children = cluster.jobs(30, () => ({ parent: jobId(1), priority: 100 }));
        cluster.propose(jobPrincipal({ id: jobId(1), attempt: 1 }), children);
      },
    ],
    [
      'a schedule',
      (cluster) => {
        const settings = { overlap: 'allowAll' as const, spec: { command: ['true'], ...URGENT } };
        const firings = Array.from({ length: 30 }, (_, n): Command => ({
          kind: 'triggerSchedule',
          name: 's',
          job: jobId(1000 + n),
        }));
        cluster.propose(bearer('team-a'), [createSchedule('s', settings), ...firings]);
      },
    ],
    [
      'retries',
      (cluster) => {
        cluster.submitAs('team-a', 30, URGENT);
        for (let n = 1; n <= 30; n += 1) {
          cluster.local(cancel(n));
          cluster.local({ kind: 'retry', job: jobId(n), record: cluster.job(n) as FinalJob, outcomes: [] });
        }
      },
    ],
    [
      'the highest priority, after a restart',
      (cluster) => {
        cluster.submitAs('team-a', 30, URGENT);
        cluster.reload((record) => {
          if (record.table !== 'job' || record.value === null) return record;
          return { ...record, value: decodeRecord('job', encodeRecord('job', record.value)) };
        });
      },
    ],
  ])('get half of the processors each although one uses %s', (_, submitFirst) => {
    const cluster = new TwoTeams();
    submitFirst(cluster);
    cluster.submitAs('team-b', 30);
    for (let round = 0; round < 3; round += 1) {
      cluster.place();
      expect(cluster.running()).toEqual([4, 4]);
      cluster.system(...cluster.live().map(({ id }) => ended(numberOf(id), 1)));
    }
  });

  it('take turns if the jobs of one need the whole machine', () => {
    const cluster = new TwoTeams();
    cluster.submitAs('team-a', 5, { priority: 100, resources: { cpu: 8 } });
    cluster.submitAs('team-b', 40);
    const turns = Array.from({ length: 4 }, () => {
      cluster.place();
      const running = cluster.running();
      cluster.system(...cluster.live().map(({ id }) => ended(numberOf(id), 1)));
      return running;
    });
    expect(turns.toSorted((x, y) => x[0]! - y[0]!)).toEqual([
      [0, 8],
      [0, 8],
      [1, 0],
      [1, 0],
    ]);
  });

  it('get half of the memory each although one requests no processors', () => {
    const cluster = new TwoTeams();
    cluster.submitAs('team-a', 30, { priority: 100, resources: { cpu: 0, memory: GIB } });
    cluster.submitAs('team-b', 30, { resources: { memory: GIB } });
    cluster.place();
    expect(cluster.running()).toEqual([4, 4]);
  });

  it('order their own jobs by priority', () => {
    const cluster = new TwoTeams();
    for (const priority of [49, 50, 51, 100, 0, 99]) cluster.submitAs('team-a', 1, { priority });
    cluster.local(...cluster.jobs(1, () => ({ project: 'team-a', priority: 51 })));
    expect(cluster.state.queue.oldest(100)?.id).toBe(jobId(1));
    expect(cluster.place()).toEqual([7, 4, 6, 3, 2, 1, 5]);
  });

  it('preempt their own jobs, and not those of the other', () => {
    const cluster = new TwoTeams();
    cluster.local(setQueue('default', { preemption: 'requeue' }));
    cluster.submitAs('team-a', 1);
    cluster.submitAs('team-b', 7);
    cluster.place();
    cluster.submitAs('team-a', 2, { priority: 100 });
    const placement = { runner: R1, incarnation: I1 };
    const stop = (n: number) =>
      ({ kind: 'preempt', job: jobId(9), attempt: 1, placement, victims: [{ job: jobId(n), attempt: 1 }] }) as const;
    expect(explainJobState(cluster.state, jobId(9))).toMatchObject({ lower: { preemptible: 1 } });
    expect(scheduleRound(cluster.state, { limit: 10, random }).commands).toEqual([stop(1)]);
    expect(cluster.system(stop(2), stop(1)).map(({ ok }) => ok)).toEqual([false, true]);
  });

  it('are passed by a token that was granted a higher priority', () => {
    const cluster = new TwoTeams();
    cluster.local(tokenWith('release', { projects: ['release'], scopes: ROLES.submitter, priority: 60 }));
    cluster.submitAs('team-a', 10, { priority: 100 });
    cluster.submitAs('release', 8, { priority: 60 });
    expect(cluster.place()).toEqual([11, 12, 13, 14, 15, 16, 17, 18]);
  });

  it('cannot create a token whose priority counts against the other', () => {
    const cluster = new TwoTeams();
    const grant = { projects: ['team-a'], scopes: ROLES.submitter };
    cluster.local({ ...createToken('lead', ['tokens:write']), grants: [grant] } as Command);
    const tokens = [{}, { priority: 50 }, { priority: 51 }].map((more, n) => tokenWith(`t${n}`, { ...grant, ...more }));
    expect(cluster.propose(bearer('lead'), tokens).map(({ ok }) => ok)).toEqual([true, true, false]);
  });

  it('compete by priority at level 2, as members of version 0.2 compute it', () => {
    const cluster = new TwoTeams(2);
    cluster.submitAs('team-b', 10);
    cluster.submitAs('team-a', 10, { priority: 100 });
    cluster.place();
    expect(cluster.running()).toEqual([8, 0]);
  });
});

describe('jobs that request little or nothing', () => {
  const held = expect.objectContaining({ ok: false, code: 'conflict' });

  it.each<[string, Command, JobSpec['resources'], number]>([
    ['processors of a project', setProject('team-a', { limits: { cpuMilli: 2000 } }), { cpu: 0 }, 20],
    ['processors of a project', setProject('team-a', { limits: { cpuMilli: 2000 } }), { cpu: 0.001 }, 20],
    ['processors of a project', setProject('team-a', { limits: { cpuMilli: 2000 } }), { cpu: 0, memory: 1 }, 20],
    ['less than one of them counts as', setProject('team-a', { limits: { cpuMilli: 50 } }), { cpu: 0.01 }, 1],
    ['no processors', setProject('team-a', { limits: { cpuMilli: 0 } }), { cpu: 0 }, 0],
    ['memory of a project', setProject('team-a', { limits: { memoryBytes: GIB } }), { cpu: 0.1 }, 16],
    ['processors of a queue', setQueue('default', { limits: { cpuMilli: 500 } }), { cpu: 0 }, 5],
    ['processors of each project', setQueue('default', { projectLimits: { cpuMilli: 300 } }), { cpu: 0 }, 3],
    ['the processors of the cluster', setProject('team-a', {}), { cpu: 0 }, 80],
  ])('stay within a limit of %s (%#)', (_, limit, resources, most) => {
    const cluster = new TwoTeams();
    cluster.local(limit);
    cluster.submitAs('team-a', most + 2, { resources });
    expect(cluster.place()).toHaveLength(most);
    expect(cluster.system(assign(most + 1, 1))).toEqual([held]);
    expect(explainJobState(cluster.state, jobId(most + 1))).toMatchObject({ fitting: 0, reasons: [{ kind: 'limit' }] });
    if (most === 0) return;
    cluster.system(ended(1, 1));
    expect(cluster.place()).toEqual([most + 1]);
  });

  it('leave the whole limit to their children', () => {
    const cluster = new TwoTeams();
    cluster.local(setProject('team-a', { limits: { cpuMilli: 1000 } }));
    cluster.submitAs('team-a', 10, { resources: { cpu: 0 } });
    cluster.place();
    cluster.submitAs('team-a', 2, { parent: jobId(1) });
    expect(cluster.place()).toEqual([11]);
  });

  it('count for the share of their team', () => {
    const cluster = new TwoTeams();
    cluster.submitAs('team-a', 40, { resources: { cpu: 0 } });
    cluster.place();
    cluster.submitAs('team-a', 10);
    cluster.submitAs('team-b', 10);
    cluster.place();
    expect(cluster.running()).toEqual([40 + 2, 6]);
  });

  it('pass limits at level 2, as members of version 0.2 compute it', () => {
    const cluster = new TwoTeams(2);
    cluster.local(setProject('team-a', { limits: { cpuMilli: 100, memoryBytes: 1 } }));
    cluster.submitAs('team-a', 90, { resources: { cpu: 0 } });
    expect(cluster.place()).toHaveLength(90);
  });
});
