import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * The texts that `apply` stores, each with its wording below the level of `rewordedTexts`. The patterns are anchored,
 * so that they never match what a user wrote inside another text.
 */
const EARLIER_WORDINGS: readonly (readonly [current: RegExp, earlier: string])[] = [
  [/^the runner process was restarted$/, 'the runner process was started anew'],
  [
    /^the job was on (\d+) runners that were lost, and may have caused that /,
    'it was on $1 runners that were lost, and may be what ends them ',
  ],
  [/^this cluster requires a token$/, 'this cluster asks for a token'],
  [/^the id is already in use$/, 'the id is taken'],
  [/^the cluster has not been created yet$/, 'the cluster is not made yet'],
  [
    /^(this needs the scope \S+ in the project default), which applies when none is specified$/,
    '$1, which is meant when none is named',
  ],
  [
    /^(none of the \d+ runners) has enough: the job requests (\S+), and the largest has (\S+)$/,
    '$1 has as much: it asks for $2, the most that one has is $3',
  ],
  [
    /^(none of the \d+ runners) meets all requirements of the job together$/,
    '$1 has all that it asks for, though some have each part of it',
  ],
  [/^the job requests (.+) may use at most (\S+)$/, 'it asks for $1 may use $2 at most'],
  [/^(parent: the job \S+ is final) or does not exist$/, '$1, or there is none'],
  [
    /^(group: the group \S+ is \w+) and accepts no more jobs: create another group, /,
    '$1 and takes no more jobs: make another group, ',
  ],
  [
    /^(project: the group \S+) belongs to the project (.+) and the job to (.+): specify the project of the group$/,
    '$1 is of the project $2, the job of $3: name the project of the group',
  ],
];

/**
 * Returns a text in the wording of the cluster's level. Members of different versions must compute the same state, so
 * a text that `apply` stores, such as the reason of an attempt, can change only with a new level.
 */
export function storedText(state: Pick<ClusterState, 'cluster'>, text: string): string {
  if (clusterHas(state, 'rewordedTexts')) return text;
  return EARLIER_WORDINGS.reduce((result, [current, earlier]) => result.replace(current, earlier), text);
}
