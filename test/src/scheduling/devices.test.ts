import { describe, expect, it } from 'vitest';
import { toExplanationView } from '../../../src/api/views/explanation-view.ts';
import { toJobView } from '../../../src/api/views/job-view.ts';
import { describeExplanation } from '../../../src/api/wording/describe-explanation.ts';
import { FEATURES } from '../../../src/base/features.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { ASSIGNED_LABEL, deviceLabels, keptLabelName } from '../../../src/resources/devices.ts';
import { explainJobState } from '../../../src/scheduling/explain.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { placeOne, scheduleRound } from '../../../src/scheduling/place.ts';
import { COMPARE_ALL_UP_TO } from '../../../src/scheduling/rank.ts';
import { capacityFor } from '../../../src/state/admission/capacity-for.ts';
import type { Command } from '../../../src/state/proposal.ts';
import {
  amounts,
  assign,
  assignSuccessor,
  ended,
  ending,
  I1,
  jobId,
  R1,
  R2,
  register,
  setQueue,
  started,
  submit,
  TestReplica,
} from '../builders.ts';

const LEVEL = FEATURES.assignedDevices;
const MIXED = { a: '34', b: '30', c: '34' };
const OLD = ['os-version == 30'];
const STOPPED = ending({ outcome: 'cancelled', exitCode: null, signal: 'SIGTERM' });
const random = () => 0;

/** @param versions of the devices, by their serials */
function machine(runner: NodeId, versions: Record<string, string>, more: Record<string, string> = {}): Command {
  const devices = Object.entries(versions).map(([serial, version]) => ({
    kind: 'android',
    labels: { 'os-version': version, serial },
    env: {},
  }));
  const labels = {
    ...deviceLabels(devices),
    [ASSIGNED_LABEL]: 'yes',
    'isolation.process': 'yes',
    'isolation.sandbox': 'yes',
    ...more,
  };
  return register(runner, I1, amounts({ cpuMilli: 8000, custom: { android: 1000 * devices.length } }), labels);
}

function cluster(level: number, ...runners: Command[]): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level }, ...runners);
  return replica;
}

function wants(android: number, constraints: string[] = [], more: Partial<JobSpec> = {}): Partial<JobSpec> {
  return { resources: { custom: { android } }, constraints, ...more };
}

/** Submits jobs from this number on, and runs a round in which `apply` must accept every decision. */
function place(replica: TestReplica, first = 0, ...specs: Partial<JobSpec>[]): void {
  for (const [at, spec] of specs.entries()) replica.local(submit(first + at, { spec }));
  const { commands } = scheduleRound(replica.state, { limit: 100, random });
  if (commands.length > 0) expect(replica.system(...commands).filter(({ ok }) => !ok)).toEqual([]);
}

function serialsOf(replica: TestReplica, job: number): string | undefined {
  return toJobView(replica.job(job))
    .attempts.at(-1)
    ?.devices?.map(({ labels }) => labels['serial'])
    .join();
}

function why(replica: TestReplica, job: number): string {
  return describeExplanation(toExplanationView(replica.state, replica.job(job))!).join('\n');
}

describe('constraints on the labels of devices', () => {
  it('select one or several devices of a mixed machine, which the view still names after the end', () => {
    const replica = cluster(LEVEL, machine(R1, MIXED));
    place(replica, 1, wants(1, OLD), wants(2, ['os-version != 30']));
    expect(serialsOf(replica, 2)).toBe('a,c');
    replica.system(ended(1, 1));
    expect(toJobView(replica.job(1)).attempts[0]?.devices).toEqual([
      { kind: 'android', labels: { 'os-version': '30', serial: 'b' } },
    ]);
  });

  it('make a job wait for its device without holding up others, also after a restart', () => {
    const replica = cluster(LEVEL, machine(R1, MIXED));
    place(replica, 1, wants(1, OLD), wants(1, OLD), wants(1));
    replica.reload();
    expect([1, 2, 3].map((job) => serialsOf(replica, job))).toEqual(['b', undefined, 'a']);
    expect(why(replica, 2)).toContain(
      'it requests 1 android with os-version == 30, and the ready runners that suit it have none free',
    );
    expect(replica.system(assign(2, 1), assignSuccessor(2, 3))).toMatchObject([
      { code: 'conflict' },
      { code: 'conflict' },
    ]);
    expect(followOn(replica.state, R1, [jobId(3)], { random, ahead: 'many' })).toEqual([]);
    replica.system(ended(1, 1), ...followOn(replica.state, R1, [jobId(1)], { random, ahead: 'many' }));
    expect(serialsOf(replica, 2)).toBe('b');
  });

  it('find the only machine with a free device among many', () => {
    const plain = Array.from({ length: 4 * COMPARE_ALL_UP_TO }, (_, at) =>
      register(`plain-${at}` as NodeId, I1, amounts({ cpuMilli: 8000 })),
    );
    const replica = cluster(LEVEL, ...plain, machine(R1, MIXED), machine(R2, { d: '34', e: '30' }));
    replica.local(submit(1, { spec: wants(1, OLD), placement: { runner: R1, incarnation: I1 } }));
    expect(serialsOf(replica, 1)).toBe('b');
    expect(placeOne(replica.state, replica.job(1).plan, random)?.runner).toBe(R2);
    place(replica, 2, wants(1, OLD));
    expect(serialsOf(replica, 2)).toBe('e');
  });

  it('are explained if no device, or too few, meet them', () => {
    const replica = cluster(LEVEL, machine(R1, MIXED));
    const specs = [wants(1, ['os-version == 21']), wants(2, OLD), wants(1, [...OLD, 'serial == a'])];
    const refusals = specs.flatMap((spec) => replica.local(submit(9, { spec: { ...spec, infeasible: 'refuse' } })));
    expect(refusals).toMatchObject([
      { message: expect.stringContaining('meets os-version == 21') },
      { message: expect.stringContaining('devices with os-version == 30: the job requests 2, and the largest has 1') },
      {
        message: expect.stringContaining(
          'with os-version == 30 and serial == a: the job requests 1, and the largest has 0',
        ),
      },
    ]);
    place(replica, 1, ...specs.map((spec) => ({ ...spec, infeasible: 'wait' as const })));
    expect(why(replica, 1)).toContain('it requests 1 android with os-version == 21, and no runner has any');
    expect(why(replica, 2)).toContain('it requests 2 android with os-version == 30, and no runner has more than 1');
    expect(why(replica, 3)).toContain('1 android with os-version == 30 and serial == a, and no runner has any');
  });

  it('concern the machine if it has the label, or if the job requests no device', () => {
    const replica = cluster(LEVEL, machine(R1, MIXED, { serial: 'rack-7' }));
    place(replica, 1, wants(1, ['serial == b']), wants(1, ['serial == rack-7']), { constraints: OLD });
    expect([...replica.state.jobs.values()].filter(({ state }) => state === 'assigned').map(({ id }) => id)).toEqual([
      jobId(2),
    ]);
  });

  it('limit the capacity that a test run sees', () => {
    const { state } = cluster(LEVEL, machine(R1, MIXED));
    const caller = {
      kind: 'token',
      id: 'token:ci',
      token: null,
      scopes: ['jobs:write'],
      grants: [],
      until: null,
    } as const;
    expect(capacityFor(state, caller, { command: ['sh'], ...wants(1, OLD) })).toMatchObject({
      platforms: [{ jobs: 1, devices: [{ serial: 'b' }] }],
    });
  });

  it('preempt only the holder of the device that is needed', () => {
    const replica = cluster(LEVEL, machine(R1, MIXED));
    replica.local(setQueue('batch', { preemption: 'requeue' }));
    const low = wants(1, [], { queue: 'batch', priority: 10 });
    place(replica, 1, low, low);
    place(replica, 3, wants(1, ['serial == a']));
    expect([1, 2].map((job) => 'preempt' in replica.job(job))).toEqual([true, false]);
    replica.system(ended(1, 1, STOPPED));
    place(replica);
    expect([3, 1].map((job) => serialsOf(replica, job))).toEqual(['a', 'c']);
  });

  it('give a nested job no device of its parent, and name that deadlock', () => {
    const replica = cluster(LEVEL, machine(R1, MIXED));
    place(replica, 1, wants(1, OLD));
    replica.system(started(1, 1));
    place(replica, 2, wants(1, OLD, { parent: jobId(1) }));
    expect(explainJobState(replica.state, jobId(2))?.deadlock).toContain('a device that suits it');
  });
});

describe('a device that would refuse a job', () => {
  const kept = { [keptLabelName('android', 0)]: 'shop' };
  const isolated = (project: string) => wants(1, [], { project, isolation: 'sandbox' });

  it('is left to the project whose files it has', () => {
    const replica = cluster(LEVEL, machine(R1, { a: '34', b: '34' }, kept));
    place(replica, 1, isolated('bank'), isolated('bank'));
    expect(serialsOf(replica, 1)).toBe('b');
    expect(why(replica, 2)).toContain('1 android without apps or files of another project');
    expect(why(replica, 2)).not.toContain('shop');
    place(replica, 3, isolated('shop'));
    expect(serialsOf(replica, 3)).toBe('a');
  });

  it('still serves a plain process, while an isolated job goes to another machine', () => {
    const replica = cluster(LEVEL, machine(R1, { a: '34' }, kept), machine(R2, { d: '34' }));
    place(replica, 1, isolated('bank'), wants(1, [], { project: 'bank' }));
    expect([1, 2].map((job) => serialsOf(replica, job))).toEqual(['d', 'a']);
  });

  it('comes last for a job that its runner has returned', () => {
    const replica = cluster(LEVEL, machine(R1, MIXED));
    place(replica, 1, wants(1));
    replica.system(ended(1, 1, ending({ outcome: 'lost', exitCode: null, causedBy: 'preparation' })));
    replica.pass(60_000);
    place(replica);
    expect(serialsOf(replica, 1)).toBe('b');
  });
});

describe('during an upgrade', () => {
  it.each([
    ['below the level', LEVEL - 1, 'yes'],
    ['on an older worker', LEVEL, 'no'],
  ])('devices are only counted %s', (_, level, accepts) => {
    const replica = cluster(level, machine(R1, MIXED, { [ASSIGNED_LABEL]: accepts }));
    place(replica, 1, wants(1), wants(1, OLD, { infeasible: 'wait' }));
    expect([1, 2].map((job) => replica.job(job).state)).toEqual(['assigned', 'queued']);
    expect(serialsOf(replica, 1)).toBeUndefined();
  });

  it('no job selects a device while an earlier attempt holds an unknown one', () => {
    const replica = cluster(LEVEL - 1, machine(R1, MIXED));
    place(replica, 1, wants(1));
    replica.system({ kind: 'raiseLevel', level: LEVEL }, machine(R1, MIXED));
    place(replica, 2, wants(1, OLD), wants(1));
    expect([2, 3].map((job) => replica.job(job).state)).toEqual(['queued', 'assigned']);
    replica.system(ended(1, 1), ended(3, 1));
    place(replica);
    expect(serialsOf(replica, 2)).toBe('b');
  });
});
