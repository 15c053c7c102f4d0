import { setTimeout as sleep } from 'node:timers/promises';
import type { ExplanationView } from '../../../src/api/views/explanation-view.ts';
import { describeExplanation } from '../../../src/api/wording/describe-explanation.ts';
import { abandonWaits, GiveUp } from '../wait-until.ts';
import { expectStatus, type NodeApi } from './node-api.ts';
import { readyNodes } from './node-process.ts';

declare module 'vitest' {
  interface TaskMeta {
    /** The test means to keep jobs that no runner can take. */
    hasStuckJobs?: true;
  }
}

/** A machine that has just started needs a few seconds to find out which isolations it offers. */
const STUCK = { checks: 6, everyMs: 2_500 };
const JOBS_PER_CHECK = 5;

/**
 * Ends a test that waits, in whichever way, for a job that no runner or pool of its cluster can ever run: it cancels
 * the job, abandons every `waitUntil`, and reports the answer of `explain`.
 */
export class StuckJobWatch {
  readonly #began = new Date().toISOString();
  readonly #ended = new AbortController();
  /** By job: in how many checks in a row it was stuck. */
  #checks = new Map<string, number>();
  #error: GiveUp | null = null;

  constructor(everyMs = STUCK.everyMs) {
    this.#watch(everyMs).catch(() => {});
  }

  /** @returns the report about the first job that was stuck */
  end(): GiveUp | null {
    this.#ended.abort();
    abandonWaits(null);
    return this.#error;
  }

  async #watch(everyMs: number): Promise<void> {
    const { signal } = this.#ended;
    for (;;) {
      await sleep(everyMs, undefined, { signal });
      // Tests stop, pause and cut off nodes.
      const answers = await Promise.allSettled([...readyNodes].map(async (node) => await this.#stuckAt(node.api)));
      signal.throwIfAborted();
      const stuck = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
      this.#checks = new Map(stuck.map(({ id }) => [id, (this.#checks.get(id) ?? 0) + 1]));
      for (const { id, api, description } of stuck.filter(({ id }) => this.#checks.get(id) === STUCK.checks)) {
        this.#error ??= new GiveUp(description);
        abandonWaits(this.#error);
        await api.cancel(id).catch(() => {});
      }
    }
  }

  async #stuckAt(api: NodeApi) {
    const { items } = await api.jobs(`state=queued&consistency=stale&limit=${JOBS_PER_CHECK}`);
    const stuck = [];
    for (const { id } of items.filter(({ submittedAt }) => submittedAt >= this.#began)) {
      const answer = expectStatus(await api.http.get(`/v1/jobs/${id}/explain?consistency=stale`), 200);
      const explanation = answer.json<ExplanationView>();
      if (!canNeverRun(explanation)) continue;
      const command = (await api.job(id)).spec.command.join(' ').slice(0, 100);
      const lines = [`job ${id} (${command}) can never run. Its explanation:`, ...describeExplanation(explanation)];
      stuck.push({ id, api, description: lines.join('\n') });
    }
    return stuck;
  }
}

/** A cluster without any runner is waiting for its first worker. */
function canNeverRun(explanation: ExplanationView): boolean {
  if (explanation.state !== 'queued') return false;
  const { runners, able, pools = [] } = explanation;
  return runners > 0 && able === 0 && pools.every(({ outlook }) => outlook === 'unsuitable');
}
