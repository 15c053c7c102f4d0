import { describe, expect, it } from 'vitest';
import * as builds from '../../../../layers/bazel/member/build-traces.ts';
import * as pipelines from '../../../../layers/gitlab/member/pipeline-traces.ts';
import type { TraceSpan } from '../../../../node/server/traces/span.ts';
import { ownEntries } from '../../../../node/server/traces/start-traces.ts';
import type { Sampler } from '../../../../node/server/traces/trace-settings.ts';
import { Tracer } from '../../../../node/server/traces/tracer.ts';
import type { Role } from '../../../../raft/types.ts';
import type { FinalJob, LiveJob } from '../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { parseTraceparent } from '../../../../src/jobs/traceparent.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  assign,
  assignSuccessor,
  cancel,
  ending,
  FAILED,
  groupId,
  I1,
  jobId,
  noteInvocation,
  START,
  TestReplica,
} from '../../../src/builders.ts';
import { createPipeline, notePipeline } from '../../../src/pipeline-builders.ts';

const CALLER = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16) };
const HEADER = `00-${CALLER.traceId}-${CALLER.spanId}-01`;
const INPUTS = { inputs: { rootDigest: `sha256:${'0'.repeat(64)}` } };

/** Times are milliseconds after `START`. */
function setUp(sampler: Sampler = { ratio: 1, followsParent: true }, level = 3) {
  const replica = Object.assign(TestReplica.withRunner(), { isLeader: true });
  replica.system({ kind: 'raiseLevel', level });
  const spans: TraceSpan[] = [];
  const tracer = new Tracer(
    { replica, layers: [builds, pipelines], isOwn: () => replica.isLeader, add: (span) => spans.push(span) },
    sampler,
  );
  const apply = (by: 'local' | 'system', at: number, command: Command): void => {
    replica.at = START + at;
    expect(replica[by](command)).toMatchObject([{ ok: true }]);
    tracer.changed(replica.last.events, replica.index);
  };
  return {
    replica,
    tracer,
    spans,
    apply,
    submit(n: number, some: Partial<JobSpec> = {}, header?: string): void {
      const spec = { command: ['secret'], env: { A: 'secret' }, name: `job ${n}`, ...some };
      const command = { kind: 'submit', id: jobId(n), spec, placement: null, idempotency: null } as const;
      apply('local', replica.at - START, { ...command, ...tracer.originOf(spec, header) });
    },
    end(n: number, [startedAt, endedAt, at]: readonly [number | null, number, number], end = ending()): void {
      const { attempt } = (replica.job(n) as LiveJob).current;
      const times = { startedAt: startedAt === null ? null : START + startedAt, endedAt: START + endedAt };
      apply('system', at, { kind: 'ended', job: jobId(n), attempt, incarnation: I1, ...times, end });
    },
    lines: () =>
      spans.map(({ name, start, end, error }) => `${name} ${start - START}-${end - START}${error ? ` ${error}` : ''}`),
    named: (name: string) => spans.find((span) => span.name === name)!,
  };
}

describe('a job', () => {
  it('has the parts of each attempt below its own span, without its command and environment', () => {
    const { submit, apply, end, lines, spans, named } = setUp();
    submit(1, { ...INPUTS, outputs: ['out'], labels: { team: 'a' }, retry: { max: 1, backoff: { initial: '0s' } } });
    apply('system', 10, assign(1, 1));
    end(1, [20, 30, 40], FAILED);
    apply('system', 50, assign(1, 2));
    end(1, [60, 70, 80]);
    expect(lines()).toEqual([
      'waiting 0-10',
      'fetching inputs 10-20',
      'running 20-30 failed',
      'storing outputs 30-40',
      'waiting 30-50',
      'fetching inputs 50-60',
      'running 60-70',
      'storing outputs 70-80',
      'job 1 0-80',
    ]);
    const { traceId, spanId } = named('job 1');
    expect(named('job 1')).toMatchObject({ parentSpanId: null, attributes: { 'quorate.label.team': 'a' } });
    for (const part of spans.slice(0, -1)) expect(part).toMatchObject({ traceId, parentSpanId: spanId });
    expect(new Set(spans.map((span) => span.spanId)).size).toBe(9);
    expect(JSON.stringify(spans)).not.toContain('secret');
  });

  it('has the ids that other versions derive', () => {
    const { submit, apply, tracer, replica } = setUp();
    submit(1);
    apply('system', 0, assign(1, 1));
    expect(tracer.traceparentOf(replica.job(1) as LiveJob)).toMatchInlineSnapshot(
      `"00-42e0b6aa9d8518530baa32bcdc9ba7f6-7577adde61543a2b-01"`,
    );
  });

  it('shows where it failed before it started', () => {
    const { submit, apply, end, lines } = setUp();
    submit(1, INPUTS);
    apply('system', 10, assign(1, 1));
    end(1, [null, 20, 20], ending({ outcome: 'failed', exitCode: null, reason: 'missing' }));
    expect(lines()).toEqual(['waiting 0-10', 'fetching inputs 10-20 missing', 'job 1 0-20 missing']);
  });

  it('waits, and fetches nothing, while it is behind another job at its runner', () => {
    const { submit, apply, end, lines } = setUp();
    submit(1);
    submit(2, INPUTS);
    apply('system', 1, assign(1, 1));
    apply('system', 2, assignSuccessor(2, 1));
    end(1, [5, 50, 55]);
    end(2, [60, 70, 70]);
    expect(lines().slice(3)).toEqual(['waiting 0-50', 'fetching inputs 50-60', 'running 60-70', 'job 2 0-70']);
  });

  it('repeats no attempt when its runner hands it back', () => {
    const { submit, apply, end, lines, replica } = setUp();
    submit(1);
    submit(2, { retry: { max: 1, backoff: { initial: '0s' } } });
    apply('system', 1, assign(2, 1));
    end(2, [2, 3, 3], FAILED);
    apply('system', 4, assign(1, 1));
    apply('system', 5, assignSuccessor(2, 1, 2));
    apply('system', 6, { kind: 'handBack', job: jobId(2), index: replica.job(2).index });
    apply('local', 7, cancel(2));
    expect(lines()).toEqual(['waiting 0-2', 'running 2-3 failed', 'waiting 3-7', 'job 2 0-7']);
  });

  it('gets a new span in the trace of its submitter when a client retries it', () => {
    const { submit, apply, lines, spans, replica } = setUp();
    submit(1, {}, HEADER);
    apply('local', 10, cancel(1));
    const record = replica.job(1) as FinalJob;
    apply('local', 20, { kind: 'retry', job: jobId(1), record });
    apply('local', 30, cancel(1));
    expect(lines()).toEqual(['waiting 0-10', 'job 1 0-10', 'waiting 20-30', 'job 1 20-30']);
    expect(new Set(spans.map((span) => span.spanId)).size).toBe(4);
    expect(spans.at(-1)).toMatchObject({ traceId: CALLER.traceId, parentSpanId: CALLER.spanId });
  });

  it('is below the running span of its parent, also if that ends first', () => {
    const { submit, apply, end, named, tracer, replica } = setUp();
    submit(1);
    apply('system', 0, assign(1, 1));
    const given = parseTraceparent(tracer.traceparentOf(replica.job(1) as LiveJob));
    submit(2, { parent: jobId(1), detach: true });
    submit(3, { parent: jobId(1) }, HEADER);
    apply('local', 1, cancel(3));
    end(1, [1, 2, 3]);
    apply('local', 4, cancel(2));
    const { traceId, spanId } = named('running');
    expect(given).toEqual({ traceId, spanId, isSampled: true });
    expect(named('job 2')).toMatchObject({ traceId, parentSpanId: spanId });
    expect(named('job 3')).toMatchObject({ traceId: CALLER.traceId, links: [{ traceId, spanId }] });
  });

  it.each([HEADER.toUpperCase(), `${HEADER}-more`, HEADER.replaceAll('a', '0'), `ff${HEADER.slice(2)}`])(
    'ignores the header %s',
    (header) => {
      expect(setUp().tracer.originOf({ command: ['true'] }, header)).toEqual({});
    },
  );

  it('keeps no span of its submitter below level 3', () => {
    const { tracer, replica } = setUp(undefined, 2);
    const spec = { command: ['true'] };
    expect(tracer.originOf(spec, HEADER)).toEqual({});
    const command = { kind: 'submit', id: jobId(1), spec, placement: null, idempotency: null } as const;
    expect(replica.local({ ...command, traceparent: HEADER })).toMatchObject([{ ok: false }]);
  });
});

describe('sampling', () => {
  it.each([
    [0, true, '01', 2],
    [1, true, '00', 0],
    [1, false, '00', 2],
    [0.6, false, '01', 0],
    [0.7, false, '00', 2],
  ])('with the ratio %d, following parents: %s, and the flags %s', (ratio, followsParent, flags, count) => {
    const { submit, apply, spans } = setUp({ ratio, followsParent });
    submit(1, {}, HEADER.slice(0, -2) + flags);
    apply('local', 1, cancel(1));
    expect(spans).toHaveLength(count);
  });
});

it('a pipeline has one span, with its jobs below it', () => {
  const { submit, apply, replica, named, lines, tracer } = setUp();
  apply('local', 0, createPipeline(1));
  submit(1, { group: groupId(1) });
  apply('local', 5, cancel(1));
  apply('system', 10, notePipeline(replica, 1, { status: 'failed' }));
  tracer.restored();
  tracer.changed(replica.last.events, replica.index);
  expect(lines()).toEqual(['waiting 0-5', 'job 1 0-5', 'pipeline 0-10 failed']);
  expect(named('job 1')).toMatchObject({ traceId: named('pipeline').traceId, parentSpanId: named('pipeline').spanId });
});

it('a job of a pipeline that names a build is below its pipeline', () => {
  const { submit, apply, replica, named } = setUp();
  apply('local', 0, createPipeline(1));
  submit(1, { group: groupId(1), labels: { invocation: 'build' } });
  apply('local', 5, cancel(1));
  apply('system', 10, notePipeline(replica, 1, { status: 'failed' }));
  expect(named('job 1').parentSpanId).toBe(named('pipeline').spanId);
});

it('a build has one span when it reports its end or is idle, also under a new leader', () => {
  const { submit, apply, replica, named, lines, tracer } = setUp();
  replica.isLeader = false;
  submit(1, { labels: { invocation: 'idle' } });
  apply('local', 5, cancel(1));
  replica.isLeader = true;
  submit(2, { labels: { invocation: 'reported' } });
  apply('local', 10, cancel(2));
  tracer.review(START + 10);
  apply('local', 20, noteInvocation('reported', 0, 1, { startedAt: START + 1, finishedAt: START + 15, exitCode: 3 }));
  tracer.review(START + 20);
  tracer.review(START + 20 + builds.BUILD_IDLE_MS);
  expect(lines()).toEqual(['waiting 5-10', 'job 2 5-10', 'build 1-15 exit code 3', 'build 0-5']);
  expect(named('job 2')).toMatchObject({ traceId: named('build').traceId, parentSpanId: named('build').spanId });
});

it('a member exports the entries of the terms that it led, also after it has stepped down', () => {
  const consensus = { role: 'follower' as Role, term: 1, termAt: (index: number) => index };
  const isOwn = ownEntries({ consensus });
  expect(isOwn(1)).toBe(false);
  Object.assign(consensus, { role: 'leader', term: 2 });
  expect([1, 2].map(isOwn)).toEqual([false, true]);
  Object.assign(consensus, { role: 'follower', term: 3 });
  expect([2, 3].map(isOwn)).toEqual([true, false]);
});
