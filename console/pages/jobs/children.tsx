import type { VNode } from 'preact';
import { pathTo } from '../../routing/location.ts';
import { JobTree } from '../../shared/job-tree.tsx';
import { JobsTimeline } from '../../shared/jobs-timeline.tsx';
import { useJobs } from '../../shared/use-jobs.ts';
import { Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';

export function Children({ id }: { readonly id: string }): VNode {
  return (
    <>
      <JobTree id={id} />
      <Loaded query={useJobs({ parent: id, limit: 1 })}>
        {({ items }) =>
          items.length > 0 && (
            <Section title="Timeline" actions={<a href={pathTo(['jobs'], { parent: id })}>List its children</a>}>
              <JobsTimeline filter={{ parent: id }} />
            </Section>
          )
        }
      </Loaded>
    </>
  );
}
