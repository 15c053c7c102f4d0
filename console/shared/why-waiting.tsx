import type { VNode } from 'preact';
import type { JobView } from '../../src/api/views/job-view.ts';
import { describeExplanation, withShortIds } from '../../src/api/wording/describe-explanation.ts';
import { type WaitRemedy, remedyFor } from '../../src/api/wording/remedy.ts';
import { client } from '../api/client.ts';
import { useQuery } from '../api/use-query.ts';
import { can } from '../api/user.ts';
import { pathTo } from '../routing/location.ts';
import { Command, commandLine } from '../ui/command.tsx';
import { WithManualLinks } from '../ui/manual-links.tsx';
import { Loaded } from '../ui/problem.tsx';

/** The explanation is polled, because a job's place in the queue changes with every other job, too often to follow. */
const REFRESH_MS = 3000;
const AREAS = { job: 'jobs', queue: 'queues', project: 'projects', pool: 'pools', runner: 'machines' } as const;

/** Shows why a job has not started, and what would help. Shows nothing for a job that runs or has ended. */
export function WhyWaiting({ job }: { readonly job: Pick<JobView, 'id' | 'state'> }): VNode | null {
  return ['waiting', 'queued', 'assigned'].includes(job.state) ? <Explanation id={job.id} /> : null;
}

function Explanation({ id }: { readonly id: string }): VNode {
  const query = useQuery(['explain', id], (signal) => client.jobs.explain(id, { signal }), {
    on: ({ kind, subject }) => subject === id || kind === 'queue' || kind === 'pool',
    everyMs: REFRESH_MS,
  });
  return (
    <Loaded query={query}>
      {(explanation) => {
        const [summary = '', ...details] = describeExplanation(explanation).map(withShortIds);
        const remedy = remedyFor(explanation);
        return (
          <div class="notice waiting">
            <p class="strong">{capitalized(summary)}</p>
            {details.length > 0 && (
              <ul class="reasons">
                {details.map((line) => (
                  <li class={line.startsWith('    ') ? 'nested' : undefined}>{capitalized(line.trim())}</li>
                ))}
              </ul>
            )}
            {remedy !== null && <Help remedy={remedy} />}
          </div>
        );
      }}
    </Loaded>
  );
}

function Help({ remedy: { text, command, subject } }: { readonly remedy: WaitRemedy }): VNode {
  const isUseful = subject?.kind !== 'runner' || can('runners:read');
  return (
    <>
      <p>
        <span class="strong">What would help:</span> <WithManualLinks text={text} />.{' '}
        {subject !== undefined && <LinkTo {...subject} />}
      </p>
      {isUseful && command !== undefined && <Command text={commandLine(command)} />}
    </>
  );
}

/** Links to the page that a remedy concerns, unless the user may not see that page. */
function LinkTo({ kind, name }: NonNullable<WaitRemedy['subject']>): VNode | null {
  if (name === null) return can('runners:read') ? <a href={pathTo([AREAS[kind]])}>Open the {AREAS[kind]}</a> : null;
  if ((kind === 'queue' && !can('jobs:read')) || (kind === 'project' && !can('jobs:read', name))) return null;
  return <a href={pathTo([AREAS[kind], name])}>Open the {kind}</a>;
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
