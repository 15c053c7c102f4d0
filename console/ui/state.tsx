import type { VNode } from 'preact';
import { inWords } from '../../src/api/wording/format.ts';

/** The category of a state, which selects its colour and icon. It is also the name of a CSS class. */
export type Tone = 'good' | 'bad' | 'warn' | 'active' | 'waiting' | 'off';

/** The names of the states that have each tone, separated by spaces. */
const STATES: Readonly<Record<Tone, string>> = {
  good: 'succeeded success passed ready alive active allowed cached',
  bad: 'failed incomplete notRun timedOut lost expired unreachable refused error',
  warn: 'allowedToFail flaky quarantined interrupted paused draining preempted manual blocked deleting stopping',
  active: 'running assigned starting open',
  waiting: 'queued waiting pending created scheduled requested',
  off: 'cancelled canceled skipped',
};

const TONES = new Map(
  Object.entries(STATES).flatMap(([tone, names]) => names.split(' ').map((name) => [name, tone as Tone] as const)),
);

/** Each tone has a shape of its own, so that no state is shown by colour alone. */
const SHAPES: Readonly<Record<Tone, string>> = {
  good: 'M2.5 8.5l3.5 3.5 7.5-8',
  bad: 'M3.5 3.5l9 9m0-9l-9 9',
  warn: 'M8 2.5l6 11H2z',
  active: 'M4.5 3l8 5-8 5z',
  waiting: 'M8 2.5a5.5 5.5 0 100 11 5.5 5.5 0 000-11M8 5v3h2',
  off: 'M3 8h10',
};

export function toneOf(state: string): Tone {
  return TONES.get(state) ?? 'off';
}

interface StateProps {
  readonly state: string;
  readonly tone?: Tone;
  /** Whether only the icon is visible. Screen readers still get the word. */
  readonly isCompact?: boolean;
}

export function State({ state, tone = toneOf(state), isCompact = false }: StateProps): VNode {
  return (
    <span class={`state ${tone}`} title={isCompact ? inWords(state) : undefined}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <path d={SHAPES[tone]} />
      </svg>
      <span class={isCompact ? 'visually-hidden' : undefined}>{inWords(state)}</span>
    </span>
  );
}
