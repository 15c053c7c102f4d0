import { expect, test } from 'vitest';
import { provenResult, type ResultVote, undisputedResult } from '../../../node/blobs/results/result-vote.ts';
import type { NodeId } from '../../../src/base/ids.ts';

/**
 * Decides a ballot with one character for each holder: a letter is a result, `-` is none, `!` is none at a member that
 * drops results, and `?` is no answer.
 */
function outcomeOf(answers: string, requiredCopies: number): string | null {
  const holders = Array.from(answers, (_, at) => String(at) as NodeId);
  const votes = new Map<NodeId, ResultVote>();
  for (const [at, id] of holders.entries()) {
    const answer = answers.charAt(at);
    const bytes = /[a-z]/.test(answer) ? Buffer.from(answer) : null;
    if (answer !== '?') votes.set(id, { bytes, isNearlyFull: answer === '!' });
  }
  const ballot = { holders, requiredCopies, votes };
  const bytes = provenResult(ballot) ?? undisputedResult(ballot);
  return bytes === null ? null : Buffer.from(bytes).toString();
}

test.each([
  ['the only member has it', 'x', 1, 'x'],
  ['two of three have replaced it', 'xyy', 2, 'y'],
  ['one of two reachable members was away', 'xy?', 2, null],
  ['a member is down, and the others agree', 'xx?', 2, 'x'],
  ['no other member answers', 'x??', 2, null],
  ['the others have joined since it was stored', 'x--', 2, 'x'],
  ['two have joined since two silent ones may have replaced it', 'x??--', 2, null],
  ['one has rejoined without its data, and the other is down', 'x-?', 2, null],
  ['the others may have dropped its replacement', 'x!!', 2, null],
  ['one member may have dropped its replacement, and one is down', 'x!?', 2, null],
  ['a minority of five may have acknowledged a replacement', 'xxxyy', 2, null],
  ['one of five was away', 'xyyyy', 2, 'y'],
  ['two of five are down', 'xxx??', 2, 'x'],
  ['a write needs only the member that disagrees', 'xxy', 1, null],
  ['a cluster has shrunk to two members that disagree', 'xy', 2, null],
])('a vote where %s', (_, answers, requiredCopies, outcome) => {
  expect(outcomeOf(answers, requiredCopies)).toBe(outcome);
});
