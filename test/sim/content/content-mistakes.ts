import { breaking, type ExplainedMistake, type Mistake, mistake } from '../mistakes.ts';

const DURABILITY = 'node/blobs/cluster/blob-durability.ts';
const REMOTE_BLOBS = 'node/blobs/cluster/remote-blobs.ts';
const REPAIR = 'node/blobs/cluster/blob-repair.ts';
const HOUSEKEEPING = 'node/blobs/bucket/housekeeping.ts';
const VERDICT = 'src/space/verdict.ts';
const INVENTORY = 'node/blobs/bucket/inventory.ts';
const DELETION = 'round < now - bucketUploadMs';

/** The two ways in which version 0.3 lost content. */
export const CUT_OFF_ACKNOWLEDGES = mistake(
  'a member that is cut off acknowledges with one copy',
  DURABILITY,
  'if (copies >= required) return;',
  'if (copies >= required || (!holders.selfLeaves && holders.reachable().length === 0)) return;',
);
export const LEAVER_ACKNOWLEDGES = mistake(
  'a leaving member acknowledges without copies elsewhere',
  DURABILITY,
  'if (copies >= required) return;',
  'if (copies >= required || holders.selfLeaves) return;',
);

/** Only the seeds with a bucket can show these. */
export const BUCKET_MISTAKES: readonly ExplainedMistake[] = [
  ...breaking(
    'acknowledged content is never absent',
    mistake(
      'bucket: a blob leaves the disks before all catalogs can have it',
      VERDICT,
      "if (!isSettled) return stays('unsettled');",
      '',
    ),
    mistake('bucket: a member that does not know it yet reports absence', REMOTE_BLOBS, 'answer?.hasBucket', 'false'),
  ),
  ...breaking(
    'acknowledged content keeps its copies',
    mistake(
      'bucket: a blob that it does not cover is evicted',
      VERDICT,
      'if (uncovered !== null) return stays(uncovered);',
      '',
    ),
    mistake(
      'bucket: a condemned blob has no grace',
      VERDICT,
      'now < condemnedAt + limits.bucketGraceMs',
      'now < condemnedAt',
    ),
    mistake(
      'bucket: a condemned blob that a job needs is not saved',
      'node/blobs/bucket/bucket-retention.ts',
      "needed.has(name, size) ? 'needed' : otherNeed",
      "'none'",
    ),
    mistake('bucket: a surplus copy is removed with its retention', VERDICT, 'else if (hasBucket)', 'else if (false)'),
  ),
  ...breaking(
    'the objects of the catalog exist',
    mistake('bucket: an object of an open round is deleted', VERDICT, DELETION, 'true'),
  ),
  ...breaking(
    'the bucket levels off',
    mistake('bucket: unused objects are not deleted', VERDICT, DELETION, 'false'),
    mistake('bucket: sparse packs are not rewritten', HOUSEKEEPING, 'idsOf(inventory, isSparse)', '[]'),
    mistake('bucket: the journal is not shortened', HOUSEKEEPING, 'if (!isLong) return;', 'return;'),
  ),
  ...breaking(
    'no last copy is removed without evidence',
    mistake(
      "bucket: a copy is removed on the catalog's word",
      'node/blobs/bucket/disk-cache.ts',
      "found[at] ?? 'none'",
      "'seen'",
    ),
  ),
  ...breaking(
    'every loss is reported',
    mistake('bucket: objects are compared only by name', INVENTORY, '(size === null || size < end)', 'size === null'),
  ),
  ...breaking("a second writer's objects stay", {
    name: 'bucket: a pause stops no deletion',
    mutations: [
      { file: 'node/blobs/bucket/collector.ts', find: '(await marks.compare()).length > 0', replace: 'false' },
      { file: HOUSEKEEPING, find: '(await marks.compare()).length > 0', replace: 'false' },
    ],
  }),
  ...breaking(
    'the cluster heals',
    mistake(
      'bucket: a lost journal is not rebuilt',
      'node/blobs/bucket/journal-rescue.ts',
      'await this.#rebuild();',
      '',
    ),
  ),
  ...breaking(
    'no wrong bytes are served',
    mistake(
      'bucket: the blobs of a pack are not verified',
      'node/blobs/bucket/bucket-reader.ts',
      'await areIntact(blobs)',
      'blobs.map(() => true)',
    ),
  ),
];

/** What the simulation of content must find: `scripts/sim --content --mutants` shows that it does. */
export const CONTENT_MISTAKES: readonly Mistake[] = [
  CUT_OFF_ACKNOWLEDGES,
  LEAVER_ACKNOWLEDGES,
  mistake(
    'one copy counts as present',
    'node/blobs/cluster/cluster-store.ts',
    'copies: isFound ? own : 0',
    'copies: isFound ? required : 0',
  ),
  mistake('unreachable counts as absent', REMOTE_BLOBS, 'isAgreed && !holders.mayBeElsewhere(asked)', 'isAgreed'),
  mistake('a blob that moves escapes the search', REMOTE_BLOBS, "answers[at]?.found[0] === 'here'", 'false'),
  mistake(
    'a hand-over that ends although copies have failed',
    REPAIR,
    'left += (await this.#review(batch)).length;',
    'await this.#review(batch);',
  ),
  mistake(
    'an eviction of a blob that has become needed meanwhile',
    'node/blobs/local/eviction.ts',
    "needed.has(name, size) ? 'needed' : 'none'",
    "'none'",
  ),
  ...BUCKET_MISTAKES,
];
