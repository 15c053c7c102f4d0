import type { CaseReport, Conclusion, Report } from '../../../../src/testing/report.ts';
import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import type { Test } from '../../../../src/testing/test.ts';
import type { RunResults } from '../dispatch/dispatch-tests.ts';
import { IGNORED_FAILURE } from '../frameworks/common/ignored-failures.ts';
import type { ScriptRun } from './script-run.ts';

type Cases = Pick<Report, 'cases' | 'batches'>;
type Run = Pick<ScriptRun, 'divided' | 'hasPassed' | 'hasNoTests' | 'hasTerminated' | 'mayHaveBrokenWorker'>;

/** The tests of one divided start. */
interface Part {
  readonly scheduler: Scheduler;
  readonly label: string;
  /** Whether the script has passed although these tests have failed or it has ended them, as with `|| true`. */
  readonly isIgnored: boolean;
}

/** The results of a script and those of its divided starts, as one report. */
export class ScriptResults implements RunResults {
  readonly #script: Scheduler;
  readonly #runs: ReadonlyMap<string, Run>;

  /**
   * @param script the scheduler whose only test is the script
   * @param runs the runs of the script, by their pools
   */
  constructor(script: Scheduler, runs: ReadonlyMap<string, Run>) {
    this.#script = script;
    this.#runs = runs;
  }

  report(): Report {
    const own = this.#script.report();
    const parts = this.#parts().map((part) => asPartOfScript(part, part.scheduler.report()));
    const tests = [...own.tests.filter(({ pool }) => !this.#isDivided(pool)), ...parts.flatMap((part) => part.tests)];
    return { ...this.#join(parts, own), tests };
  }

  decided(): Cases {
    const parts = this.#parts().map((part) => asPartOfScript(part, part.scheduler.decided()));
    return this.#join(parts, this.#script.decided());
  }

  open(): number {
    return this.#parts().reduce((sum, { scheduler }) => sum + scheduler.open(), 0) || this.#script.open();
  }

  conclusion(): Conclusion {
    const counted = this.#parts().filter(({ isIgnored }) => !isIgnored);
    const all = [this.#script, ...counted.map(({ scheduler }) => scheduler)].map((one) => one.conclusion());
    if (all.includes('failed')) return 'failed';
    return all.includes('incomplete') ? 'incomplete' : 'passed';
  }

  fail(...args: Parameters<Scheduler['fail']>): void {
    this.#script.fail(...args);
  }

  unconfirmedQuarantines(): readonly Test[] {
    return [this.#script, ...this.#parts().map(({ scheduler }) => scheduler)].flatMap((one) =>
      one.unconfirmedQuarantines(),
    );
  }

  #parts(): readonly Part[] {
    return [...this.#runs.values()].flatMap((run) =>
      run.divided.flatMap((divided) => {
        const { scheduler, label } = divided;
        if (scheduler === null) return [];
        const isIgnored = run.hasPassed && (scheduler.conclusion() === 'failed' || run.hasTerminated(divided));
        return { scheduler, label: label.text, isIgnored };
      }),
    );
  }

  #isDivided(pool: string): boolean {
    return (this.#runs.get(pool)?.divided.length ?? 0) > 0;
  }

  #join(parts: readonly Cases[], own: Cases): Cases {
    const cases: CaseReport[] = [];
    const batches: Cases['batches'][number][] = [];
    for (const part of [...parts, this.#withoutRedundant(own)]) {
      const offset = batches.length;
      for (const one of part.cases)
        cases.push({ ...one, attempts: one.attempts.map((it) => ({ ...it, batch: it.batch + offset })) });
      for (const batch of part.batches) batches.push(batch);
    }
    return { cases, batches };
  }

  /** Removes the script's own case if its divided tests say everything, or if it fails only for the lack of tests. */
  #withoutRedundant({ cases, batches }: Cases): Cases {
    const isRedundant = ({ test, name, pool, verdict }: CaseReport): boolean => {
      if (name !== test) return false;
      const run = this.#runs.get(pool);
      const hasPassed = verdict === 'passed' || (verdict === 'flaky' && run?.mayHaveBrokenWorker === true);
      if (run?.divided.length) return hasPassed && !run.divided.every((one) => run.hasTerminated(one));
      return verdict === 'failed' && [...this.#runs.values()].every(({ hasNoTests }) => hasNoTests);
    };
    const kept = cases.filter((one) => !isRedundant(one));
    return { cases: kept, batches: kept.length > 0 ? batches : [] };
  }
}

function asPartOfScript<Given extends Cases>({ label, isIgnored }: Part, report: Given): Given {
  // An error outside of the tests has no suite that would show which start it belongs to, so it gets the label.
  const cases = report.cases.map((one) => (one.test === null ? { ...one, suite: label.trimEnd() } : one));
  const excused = (one: CaseReport): CaseReport => ({
    ...one,
    verdict: 'skipped',
    attempts: one.attempts.map((attempt) => ({ ...attempt, status: 'skipped', message: IGNORED_FAILURE })),
  });
  if (!isIgnored) return { ...report, cases };
  // The script alone would not have run the tests that are left after a failure either.
  const begun = cases.filter(({ verdict }) => verdict !== 'notRun');
  return { ...report, cases: begun.map((one) => (one.verdict === 'failed' ? excused(one) : one)) };
}
