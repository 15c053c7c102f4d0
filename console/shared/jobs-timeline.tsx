import type { VNode } from 'preact';
import { formatNumber } from '../../src/api/wording/format.ts';
import { Timeline, TimelinePreview } from '../pictures/timeline.tsx';
import { Loaded } from '../ui/problem.tsx';
import { type BarFilter, JOB_BARS_MAX, useJobBars } from './use-job-bars.ts';

interface JobsTimelineProps {
  readonly filter: BarFilter;
  /** Another picture of the same bars, such as `Graph`. */
  readonly picture?: typeof Timeline;
}

export function JobsTimeline({ filter, picture: Picture = Timeline }: JobsTimelineProps): VNode {
  const query = useJobBars(filter);
  if (query.preview !== undefined && Picture === Timeline) return <TimelinePreview bars={query.preview} />;
  return (
    <Loaded query={query}>
      {(bars) => (
        <>
          {bars.length >= JOB_BARS_MAX && (
            <p class="muted">Only the newest {formatNumber(bars.length)} jobs are shown.</p>
          )}
          <Picture bars={bars} />
        </>
      )}
    </Loaded>
  );
}
