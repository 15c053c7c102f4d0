import { type Mistake, mistake } from '../mistakes.ts';

const DURABILITY = 'node/blobs/cluster/durability.ts';
const REMOTE_BLOBS = 'node/blobs/cluster/remote-blobs.ts';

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
    'node/blobs/cluster/repair.ts',
    'left += (await this.#review(batch)).length;',
    'await this.#review(batch);',
  ),
  mistake(
    'an eviction of a blob that has become needed meanwhile',
    'node/blobs/local/eviction.ts',
    ' || needed.has(name, size) ||',
    ' ||',
  ),
];
