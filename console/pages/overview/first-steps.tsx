import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { canSomewhere } from '../../api/rights.ts';
import { HowToAddMachine } from '../../shared/machine-table.tsx';
import { Command } from '../../ui/command.tsx';
import { Empty } from '../../ui/page.tsx';
import { Problem } from '../../ui/problem.tsx';
import type { Situation } from './use-situation.ts';

/** What a new cluster, or a new team, needs to get started. */
export function FirstSteps({ hasJobs, load: { runners }, pools }: Situation): VNode | null {
  const hasNoMachine = runners?.busiest.length === 0 && pools.length === 0;
  if (hasJobs && !hasNoMachine) return null;
  return (
    <div class="columns">
      {!hasJobs && (
        <Empty title="Submit a first job">
          <p>A job is a command that the cluster runs on one of its machines.</p>
          <Command text="quorate run -- echo hello" />
          {canSomewhere('jobs:write') && <LazySubmitJob />}
        </Empty>
      )}
      {runners !== null && (
        <Empty title={hasNoMachine ? 'Add a machine: there is none to run jobs' : 'Add a machine'}>
          <HowToAddMachine />
        </Empty>
      )}
    </div>
  );
}

/** Only an empty cluster needs its code in the first view. */
function LazySubmitJob(): VNode {
  const [button, setButton] = useState<VNode | null>(null);
  useEffect(() => {
    import('../../shared/submit-job.tsx').then(
      ({ SubmitJob }) => setButton(<SubmitJob />),
      (error: unknown) => setButton(<Problem error={error} />),
    );
  }, []);
  return <div aria-busy={button === null}>{button}</div>;
}
