import { hash } from 'node:crypto';
import { v7 as uuidv7 } from 'uuid';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import type { EndedAttempt, FinalState, Job } from '../../../src/jobs/job.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';

/** The oldest jobs have properties that no other one has. */
const RARE_JOBS = 20;
const TEAMS = 30;
const RUNNERS = 200;
const TARGETS = 5000;
const ACTIONS_OF_BUILD = 500;
const FAILS_EVERY = 23;

/** A job of a company's history before and after it ran. Actions of builds and jobs of pipelines take turns. */
export function historyJob(number: number): { readonly queued: Job; readonly final: Job } {
  const at = Date.now();
  const isRare = number < RARE_JOBS;
  const spec = isRare ? rareSpec(number) : number % 2 === 0 ? actionSpec(number) : pipelineSpec(number);
  const id = uuidv7() as JobId;
  const base = { id, spec, plan: planOf(spec), submittedBy: 'admin', submittedAt: at, sequence: number, index: 1 };
  const state: FinalState = isRare ? 'lost' : number % FAILS_EVERY === 0 ? 'failed' : 'succeeded';
  const attempt: EndedAttempt = {
    attempt: 1,
    runner: (isRare ? 'wanted' : `w-${digestOf(number % RUNNERS).slice(0, 20)}`) as NodeId,
    incarnation: 'first' as Incarnation,
    state: 'ended',
    assignedAt: at,
    startedAt: at,
    endedAt: at,
    outcome: state,
    exitCode: 0,
    signal: null,
    reason: null,
    usage: { cpuUserMs: 900, cpuSystemMs: 100, maxRssBytes: 1e8 },
    outputs: { rootDigest: `sha256:${digestOf(`outputs ${number}`)}`, entries: 2, bytes: 50_000 },
  };
  return {
    queued: { ...base, past: [], state: 'queued', queuedAt: at },
    final: { ...base, past: [attempt], state, finalAt: at, reason: null },
  };
}

function rareSpec(number: number): JobSpec {
  const labels = { release: 'first', tool: 'bazel' };
  return { command: ['true'], name: 'wanted', labels, ...(number % 2 === 0 && { project: 'small/app' }) };
}

function actionSpec(number: number): JobSpec {
  const build = Math.floor(number / ACTIONS_OF_BUILD);
  const target = `//lib/part${number % TARGETS}:all`;
  const digest = digestOf(number);
  return {
    project: `team-${build % TEAMS}`,
    queue: 'builds',
    name: `CppCompile ${target}`,
    command: ['gcc', '-O2', '-Wall', '-Ilib', '-c', `lib/file${number}.c`, '-o', `out/file${number}.o`],
    env: { PATH: '/bin:/usr/bin', PWD: '/proc/self/cwd' },
    inputs: { rootDigest: `sha256:${digestOf(digest)}` },
    outputs: [`out/file${number}.o`],
    labels: { action: digest, invocation: digestOf(build).slice(0, 32), target, mnemonic: 'CppCompile', tool: 'bazel' },
  };
}

function pipelineSpec(number: number): JobSpec {
  const commit = digestOf(Math.floor(number / 20));
  const variables = Array.from({ length: 20 }, (_, at) => [`CI_VARIABLE_${at}`, commit.slice(at, at + 24)] as const);
  return {
    project: `team-${Math.floor(number / 20) % TEAMS}/app`,
    name: `test ${number % 20}`,
    command: ['sh', '-c', 'npm ci && npm test'],
    env: Object.fromEntries(variables),
    labels: { stage: 'test', job: `test-${number % 20}` },
  };
}

function digestOf(seed: number | string): string {
  return hash('sha256', String(seed));
}
