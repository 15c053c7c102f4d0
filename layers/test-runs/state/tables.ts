import { holderOf } from '../../../src/base/shares.ts';
import { compareText } from '../../../src/base/text.ts';
import { LIST_INDEXES, type IndexRules, Table } from '../../../src/state/layer.ts';
import { dueTimeOf, type TestRunRecord } from '../rules/test-run.ts';

declare module '../../../src/state/tables/layer-types.ts' {
  interface LayerTables {
    readonly testRuns: TestRunTables;
  }
  interface LayerEvents {
    /** A change of a test run. `run` is null if it was removed. */
    readonly testRuns: { readonly kind: 'testRun'; readonly id: string; readonly run: TestRunRecord | null };
  }
}

const TEST_RUN_INDEXES = {
  ...LIST_INDEXES,
  key: { termOf: ({ key }) => key },
  suite: { termOf: ({ suite }) => suite },
  branch: { termOf: ({ branch }) => branch },
  state: { termOf: ({ state }) => state },
  job: { termOf: ({ job }) => job?.id ?? null },
  pipeline: { termOf: ({ pipeline }) => pipeline },
  group: { termOf: ({ group }) => group },
  /** The runs in the order in which they give way. */
  leaving: { termOf: ({ project }) => holderOf(project), compare: compareTestRuns },
} satisfies IndexRules<TestRunRecord>;

export class TestRunTables {
  /** The test runs by their ids. When a running one is due, `clock` marks it as lost instead of removing it. */
  readonly testRuns = new Table<'testRun', string, TestRunRecord>('testRun', {
    counts: [{ limit: 'recordedTestRuns', projectOf: ({ project }) => project }],
    event: (id, run) => ({ kind: 'testRun', id, run }),
    expiresAt: dueTimeOf,
    isHistory: true,
  }).withIndexes(TEST_RUN_INDEXES);
  /** The ids of the open test runs of each job, by the id of the job. They end with its attempt. */
  readonly openTestRuns = new Table<'openTestRuns', string, { readonly ids: readonly string[] }>('openTestRuns');
}

/** Orders runs by when they give way: the least recently changed first, and running ones last. */
export function compareTestRuns(a: TestRunRecord, b: TestRunRecord): number {
  const order = Number(a.state === 'running') - Number(b.state === 'running') || a.changedAt - b.changedAt;
  return order || compareText(a.id, b.id);
}
