import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { PipelineJobView, PipelineView } from '../../../src/api/views/generated-layer-types.ts';
import { formatNumber, formatQuantity } from '../../../src/api/wording/format.ts';
import { pathTo } from '../../routing/location.ts';
import { RunTime } from '../../shared/job-table.tsx';
import { State, toneOf } from '../../ui/state.tsx';
import { JobAction } from './pipeline-actions.tsx';
import { type ShownPlan, shownStatus, stagesOf, shownJobState } from './plan.ts';

const FIRST_JOBS = 12;
const MORE_JOBS = 100;
const URGENT = new Set(['failed', 'manual', 'running']);

interface StagesProps {
  readonly pipeline: PipelineView;
  readonly plan: ShownPlan;
  /** The trigger job whose child pipeline is shown. Without one, the pipeline itself is shown. */
  readonly trigger?: PipelineJobView;
}

export function Stages({ pipeline, plan, trigger }: StagesProps): VNode {
  return (
    <ol class="stages">
      {stagesOf(plan, trigger).map(([name, jobs]) => {
        const status = trigger === undefined ? plan.stages.find((stage) => stage.name === name)?.status : undefined;
        return (
          <li key={name}>
            <header>
              {status !== undefined && <State state={shownStatus(status)} isCompact />}
              <span class="card-name strong">{name}</span>
              <small>{formatQuantity(jobs.length, 'job')}</small>
            </header>
            <Jobs pipeline={pipeline} plan={plan} jobs={jobs} />
          </li>
        );
      })}
    </ol>
  );
}

function Jobs({ pipeline, plan, jobs }: StagesProps & { readonly jobs: readonly PipelineJobView[] }): VNode {
  const [most, setMost] = useState(FIRST_JOBS);
  const isUrgent = (job: PipelineJobView): number => Number(URGENT.has(shownJobState(job)));
  const shown = new Set(jobs.toSorted((a, b) => isUrgent(b) - isUrgent(a)).slice(0, most));
  return (
    <>
      {jobs
        .filter((job) => shown.has(job))
        .map((job) => (
          <Card key={job.name} pipeline={pipeline} plan={plan} job={job} />
        ))}
      {jobs.length > most && (
        <button type="button" class="quiet" onClick={() => setMost(most + MORE_JOBS)}>
          Show {formatNumber(Math.min(MORE_JOBS, jobs.length - most))} more
        </button>
      )}
    </>
  );
}

function Card({ pipeline, plan, job }: StagesProps & { readonly job: PipelineJobView }): VNode {
  const { path, kind, status, allowFailure, attempts, lastAttempt } = job;
  const isAllowed = status === 'failed' && allowFailure;
  const tone = isAllowed ? 'warn' : toneOf(shownJobState(job));
  let note: string | false = kind === 'trigger' && 'trigger';
  if (isAllowed) note = 'allowed to fail';
  else if (attempts > 1) note = `attempt ${attempts}`;
  else if (job.reuse?.state === 'hit') note = 'reused';
  const name = { class: 'card-name', title: job.name, children: path.at(-1) };
  // A trigger job is only a placeholder for its child pipeline, so its duration is not shown.
  const hasTime = kind === 'script' && lastAttempt !== undefined;
  return (
    <div class={`card ${tone}`}>
      <State state={shownJobState(job)} tone={tone} isCompact />
      {job.job === null ? <span {...name} /> : <a {...name} href={pathTo(['jobs', job.job])} />}
      {note !== false && <span class="tag">{note}</span>}
      <JobAction pipeline={pipeline} job={job} outdatedBy={plan.outdatedBy} />
      <small>{hasTime ? <RunTime attempt={lastAttempt} /> : shownJobState(job)}</small>
    </div>
  );
}
