import type { VNode } from 'preact';
import type { TestCaseView, TestRunView } from '../../../src/api/views/generated-layer-types.ts';
import { formatNumber, inWords } from '../../../src/api/wording/format.ts';
import { pathTo } from '../../routing/location.ts';
import { State, type Tone, toneOf } from '../../ui/state.tsx';

type Verdict = TestCaseView['verdict'];

export interface RunProps {
  readonly run: TestRunView;
}

/** The verdicts that need attention. */
export const PROBLEM_VERDICTS: readonly Verdict[] = ['failed', 'notRun', 'flaky', 'quarantined'];
export const VERDICTS: readonly Verdict[] = [...PROBLEM_VERDICTS, 'passed', 'skipped'];

/** Returns whether a run ended without a verdict. Its passed cases then say nothing about the suite. */
export function isCutShort({ state }: TestRunView): boolean {
  return state !== 'running' && state !== 'passed' && state !== 'failed';
}

/** Returns the tone of a verdict. Passed cases look neutral if the run ended without a verdict. */
export function verdictTone(run: TestRunView, verdict: Verdict): Tone {
  return verdict === 'passed' && isCutShort(run) ? 'off' : toneOf(verdict);
}

/** The number of cases with one verdict, and how it is shown. */
interface Share {
  /** The verdict, or null for the tests that have none yet. */
  readonly verdict: Verdict | null;
  readonly count: number;
  readonly text: string;
  readonly tone: Tone;
}

function sharesOf(run: TestRunView): readonly Share[] {
  const share = (verdict: Verdict | null, count: number, words: string, tone: Tone): Share[] =>
    count === 0 ? [] : [{ verdict, count, text: `${formatNumber(count)} ${words}`, tone }];
  return [
    ...VERDICTS.flatMap((verdict) => share(verdict, run.counts[verdict], inWords(verdict), verdictTone(run, verdict))),
    ...share(null, run.openTests ?? 0, run.state === 'running' ? 'to go' : 'without a result', 'waiting'),
  ];
}

export function countsInWords(run: TestRunView): string {
  return sharesOf(run)
    .map(({ text }) => text)
    .join(', ');
}

/** Draws the shares of the verdicts as a bar. Screen readers skip it, because it repeats the counts beside it. */
export function VerdictBar({ run }: RunProps): VNode {
  return (
    <span class="verdict-bar" aria-hidden="true">
      {sharesOf(run).map(({ verdict, count, tone }) => (
        <span key={verdict} class={verdict === null ? undefined : tone} style={{ flexGrow: count }} />
      ))}
    </span>
  );
}

export function VerdictCounts({ run }: RunProps): VNode {
  const shares = sharesOf(run);
  return (
    <div class="panel section">
      <div class="verdict-counts">
        {shares.map(({ verdict, text, tone }) =>
          verdict === null ? (
            <State state={text} tone={tone} />
          ) : (
            <a href={pathTo(['tests', run.id], { tab: 'cases', verdict })}>
              <State state={text} tone={tone} />
            </a>
          ),
        )}
        {shares.length === 0 && (run.state === 'running' ? 'The tests are being listed.' : 'No case was recorded.')}
      </div>
      <VerdictBar run={run} />
    </div>
  );
}
