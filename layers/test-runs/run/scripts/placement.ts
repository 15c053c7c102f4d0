/** The rules that decide where the tests of a start run: in the started process, in its place, or divided. */
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Script } from '../frameworks/common/framework.ts';
import { NotDivided } from '../frameworks/common/not-divided.ts';
import { type DividedStart, scopeOf } from './divided-start.ts';
import type { FrameworkStart } from './start.ts';

/** What the place of a start's tests depends on, besides the start itself. */
export interface ScriptSituation {
  readonly script: Script;
  /** Whether the user has accepted that the script's earlier steps run on each worker. */
  readonly hasConsent: boolean;
  readonly hasSeveralWorkers: boolean;
  /** The earlier starts whose tests have been listed. */
  readonly earlier: readonly DividedStart[];
}

export interface StartPlacement {
  readonly kind: 'divided' | 'inPlace';
  /** Why the tests are not divided, if a notice should say so. */
  readonly reason: string | null;
}

/**
 * @param earlierStarts how many starts of the script have got their tests listed or run by Quorate
 * @throws NotDivided if the tests must run in the very process that the script has started
 */
export function expectInterceptable(start: FrameworkStart, earlierStarts: number): void {
  const { folder, output, hasInput, wrapper } = start;
  if (folder === null) throw new NotDivided('it starts outside of the project');
  if (output === 'redirected')
    throw new NotDivided('the script may read its output; to divide it, pass only its command');
  if (hasInput) throw new NotDivided('the script gives it input');
  if (wrapper === 'attributes') throw new NotDivided('it has other rights, namespaces or limits than its script');
  if (wrapper !== null) throw new NotDivided(`it runs under ${wrapper}`);
  if (earlierStarts >= LIMITS.testStarts)
    throw new NotDivided(`a script has at most ${LIMITS.testStarts} divided starts (testStarts)`);
}

/**
 * Dividing repeats the earlier steps on other workers, and hides the tests' effects from the later ones. So if the script
 * has other steps, its tests run in their place on the first worker, unless the user has asked for workers or services.
 * @param unshared a folder that later steps may read, and that divided tests would not fill
 */
export function placeStart(start: FrameworkStart, situation: ScriptSituation, unshared?: string): StartPlacement {
  if (!situation.script.hasOtherSteps) return { kind: 'divided', reason: null };
  const reason =
    unshared === undefined
      ? reasonToStay(start, situation)
      : `a later step may read ${unshared}; to divide it, pass only its command`;
  return { kind: reason === null && situation.hasSeveralWorkers ? 'divided' : 'inPlace', reason };
}

function reasonToStay(start: FrameworkStart, situation: ScriptSituation): string | null {
  if (!situation.hasConsent)
    return 'the script has other steps; --workers N divides it, and runs the earlier steps on each worker';
  if (start.engine !== null) return `other workers would use ${start.engine} too; move that to --setup`;
  if (situation.script.rereadsFailures) return 'only one worker would know which tests jest has to repeat';
  if (!situation.hasSeveralWorkers) return null;
  const [left] = situation.earlier.flatMap((earlier) => earlier.findLeftFile(scopeOf(start)) ?? []);
  return left === undefined ? null : `it may need ${left}, which earlier tests write`;
}
