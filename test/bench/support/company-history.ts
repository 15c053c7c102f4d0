import { hash } from 'node:crypto';
import { v7 as uuidv7 } from 'uuid';
import { NO_PROGRESS } from '../../../layers/test-runs/rules/test-run.ts';
import type { GroupId, JobId, TokenId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { IMAGE_SPACE, nameKey, PIPELINE_SPACE, TEST_RUN_SPACE } from '../../../src/content/content-name.ts';
import { createGroup } from '../../../src/jobs/group.ts';
import type { StateRecord } from '../../../src/state/member.ts';

const TEAMS = 30;
const BRANCHES = 500;
const BASE_LAYERS = 7;
const OWNER = 'token:ci';

/**
 * The records that one finished pipeline of the manual's company leaves in memory: the pipeline with its group and
 * sources, two test runs with their results, and an image with eight layers and a tag.
 */
export function pipelineHistory(number: number): readonly StateRecord[] {
  const id = uuidv7() as GroupId;
  const project = `team-${number % TEAMS}/app`;
  const at = Date.now();
  const commit = hash('sha1', `commit ${number}`);
  const ref = `branch-${number % BRANCHES}`;
  const sources = digestOf(`sources ${number}`);
  const record = digestOf(`plan ${number}`);
  const named = (space: string, name: string, digest: string, more = {}): StateRecord => {
    const content = { digest, content: 'tree', parts: [], bytes: 1e6, attributes: {} } as const;
    const times = { ttlMs: LIMITS.pipelineTtlMs, createdAt: at, changedAt: at, usedAt: at };
    const value = { space, project, name, owner: OWNER, ...content, ...times, ...more };
    return { table: 'contentName', key: nameKey(value), value };
  };
  const testRun = (suite: string): readonly StateRecord[] => {
    const run = uuidv7();
    const results = { digest: digestOf(`${suite} ${number}`), bytes: 1e5, reports: ['junit.xml', 'report.html'] };
    const origin = { project, key: `${commit} ${suite}`, suite, branch: ref, command: 'npm test', framework: 'vitest' };
    const links = { job: { id: uuidv7() as JobId, attempt: 1 }, pipeline: id, owner: OWNER };
    const progress = { ...NO_PROGRESS, results, state: 'passed', isOpen: false, sequence: 3 } as const;
    const times = { createdAt: at, changedAt: at, finishedAt: at, keptUntil: at + LIMITS.pipelineTtlMs };
    return [
      { table: 'testRun', key: run, value: { id: run, ...origin, ...links, ...progress, ...times, cancelledBy: null } },
      named(TEST_RUN_SPACE, run, results.digest),
    ];
  };
  const spec = { name: 'app', project, labels: { pipeline: record }, maxRunning: null, onFailure: 'continue' } as const;
  const group = { ...createGroup(id, spec, OWNER, { at, index: 1 }), pipeline: true, state: 'finished' } as const;
  const pipeline = {
    id,
    project,
    name: 'app',
    number: Math.floor(number / TEAMS) + 1,
    title: `Change number ${number}`,
    commit,
    ref,
    source: 'push',
    origin: hash('sha256', `${project} ${ref}`),
    record,
    sources: [sources],
    job: null,
    secrets: [],
    createdBy: OWNER,
    owner: { id: OWNER, kind: 'token', token: 'ci' as TokenId },
    status: 'success',
    counts: { success: 10 },
    problem: null,
    createdAt: at,
    finishedAt: at,
    epoch: 0,
    asOf: 1,
    index: 1,
  } as const;
  const manifest = digestOf(`manifest ${number}`);
  const base = Array.from({ length: BASE_LAYERS }, (_, layer) => digestOf(`${project} ${layer}`));
  const parts = [...base, digestOf(`layer ${number}`)];
  const image = { content: 'blob', parts, sizes: [1000, ...parts.map(() => 2e7)] };
  return [
    { table: 'group', key: id, value: { ...group, finishedAt: at } },
    { table: 'pipeline', key: id, value: pipeline },
    named(PIPELINE_SPACE, sources, sources),
    ...testRun('unit'),
    ...testRun('integration'),
    named(IMAGE_SPACE, `app@${manifest}`, manifest, image),
    named(IMAGE_SPACE, `app:${commit}`, manifest, image),
  ];
}

function digestOf(seed: string): string {
  return `sha256:${hash('sha256', seed)}`;
}
