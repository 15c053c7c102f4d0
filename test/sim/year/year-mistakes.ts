import { breaking, type ExplainedMistake, type Mistake, mistake } from '../mistakes.ts';

const KINDS = 'src/space/kinds.ts';
const KIND_OF_IMAGE = 'if (space === IMAGE_SPACE && replaced !== true) return null;';
const RETENTION = 'node/blobs/bucket/bucket-retention.ts';
const OUTPUTS = 'src/jobs/outputs-retention.ts';

/** How version 0.4 failed with age. `scripts/sim --year --mutants` shows that the simulated year finds each. */
export const YEAR_MISTAKES: readonly Mistake[] = [
  mistake(
    'finished pipelines protect their sources',
    KINDS,
    KIND_OF_IMAGE,
    `${KIND_OF_IMAGE} if (space === PIPELINE_SPACE) return null;`,
  ),
  {
    name: 'names run out',
    mutations: [
      { file: 'src/base/limits.ts', find: 'contentNames: 1_000_000,', replace: 'contentNames: 100_000,' },
      { file: 'node/server/blobs/name-release.ts', find: 'const FULL_PART = 0.9;', replace: 'const FULL_PART = 2;' },
      { file: 'layers/gitlab/state/pipeline-commands.ts', find: 'changes.put(state.names, plan, null);', replace: ';' },
    ],
  },
  mistake('history is limited to two days', 'src/base/limits.ts', ' pipelines: 200_000,', ' pipelines: 10_000,'),
  mistake('replaced images stay for ever', KINDS, KIND_OF_IMAGE, 'if (space === IMAGE_SPACE) return null;'),
  mistake(
    'artifacts are protected only once the next job is submitted',
    'layers/gitlab/member/pipeline-needs.ts',
    'isFinal(job) ? needsOfOutputs(job) : []',
    '[]',
  ),
  mistake(
    'the build cache is evicted before any artifact',
    'node/blobs/local/survey.ts',
    "else if (!isKept && kind !== 'buildCache') age = 'expired';",
    "else if (!isKept) age = 'expired';",
  ),
  mistake('expire_in is ignored', OUTPUTS, 'Math.min(wantedMs, plan.retentionMs)', 'plan.retentionMs'),
  mistake('the outputs of actions are not in the build cache', OUTPUTS, 'if (shared !== undefined) return 0;', ''),
  mistake('a warning comes only at the limit', 'src/state/admission/limit-uses.ts', 'refuses: 0.8,', 'refuses: 1,'),
];

/** `scripts/sim --year --bucket --mutants` shows that the simulated year finds each. */
export const YEAR_BUCKET_MISTAKES: readonly ExplainedMistake[] = [
  ...breaking('history lasts 30 days', {
    name: 'needed blobs expire in the bucket',
    mutations: [
      { file: 'src/space/verdict.ts', find: "need === 'needed' || need === 'overShare'", replace: 'false' },
      { file: RETENTION, find: "needed.has(name, size) ? 'needed' : otherNeed", replace: "'none'" },
    ],
  }),
  ...breaking(
    'content stays for its retention',
    mistake(
      'blobs expire without a week of rest',
      'src/space/verdict.ts',
      'now < keeping.lastUse + bucketIdleMs',
      'now < keeping.lastUse',
    ),
  ),
  ...breaking(
    'the bucket keeps to its space',
    mistake('the bucket ignores its space', RETENTION, 'if (excess <= 0) return;', 'return;'),
  ),
  ...breaking(
    'unused objects are deleted',
    mistake(
      'old segments and checkpoints stay',
      'node/blobs/bucket/inventory.ts',
      'unused.concat(ofJournal.unused)',
      'unused',
    ),
  ),
];
