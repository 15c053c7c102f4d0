import { historyCutText } from '../../../../src/api/views/storage-view.ts';
import { type FillingLimit, LIMIT_GUIDE, type LimitGuide } from '../../../../src/base/limit-guide.ts';
import { type LimitUse, needsWarning, usedPart } from '../../../../src/state/index.ts';
import type { NodeWarningCode } from '../../../platform/node-warnings.ts';

export interface LimitWarning {
  readonly code: NodeWarningCode;
  readonly limit: FillingLimit;
  /** The text of the warning, or null if there is no reason to warn. */
  readonly detail: string | null;
}

/**
 * Returns one member's warning for each limit. Only the leader warns of the limits of the cluster and of projects, so
 * that the status shows them once. No text names a project, because the right to read the status does not include that.
 */
export function limitWarnings(uses: readonly LimitUse[], role: 'leader' | 'follower'): readonly LimitWarning[] {
  const nearlyFull = Map.groupBy(uses.filter(needsWarning), ({ limit }) => limit);
  return (Object.keys(LIMIT_GUIDE) as FillingLimit[]).map((limit) => {
    const guide = LIMIT_GUIDE[limit];
    const found = role === 'leader' || guide.of === 'member' ? nearlyFull.get(limit) : undefined;
    const detail = found === undefined ? null : `${describe(guide, found)} (${limit}): see quorate storage show`;
    return { code: codeOf(guide), limit, detail };
  });
}

function codeOf({ of, effect }: LimitGuide): NodeWarningCode {
  if (effect === 'cutsHistory') return 'historyCut';
  return of === 'project' ? 'projectNearlyFull' : 'limitNearlyFull';
}

/** Returns the text of a warning. Each change of the text is logged, so the use is given in steps of ten percent. */
function describe({ what, of, effect }: LimitGuide, uses: readonly LimitUse[]): string {
  if (effect === 'cutsHistory') return historyCutText(what);
  const least = uses.reduce((part, use) => Math.min(part, usedPart(use)), 1);
  const amount = least === 1 ? 'all' : `at least ${10 * Math.floor(10 * least)} %`;
  if (uses.length > 1) return `${uses.length} projects have used ${amount} of their limits on ${what}`;
  const subject = { cluster: 'the cluster', member: 'this member', project: 'a project' }[of];
  return `${subject} has used ${amount} of its limit on ${what}`;
}
