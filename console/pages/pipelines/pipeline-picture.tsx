import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { PipelineJobView } from '../../../src/api/views/pipeline-view.ts';
import type { Bar, BarSpan } from '../../pictures/bar.ts';
import type { Timeline } from '../../pictures/timeline.tsx';
import { pathTo } from '../../routing/location.ts';
import { useJobBars } from '../../shared/use-job-bars.ts';
import { Loaded } from '../../ui/problem.tsx';
import { needsOf, type Plan, stateOf } from './plan.ts';

interface PipelinePictureProps {
  readonly id: string;
  readonly plan: Plan;
  readonly picture: typeof Timeline;
}

/** The plan has all jobs with their needs, and the group has the attempts of those that were submitted. */
export function PipelinePicture({ id, plan, picture: Picture }: PipelinePictureProps): VNode {
  const submitted = useJobBars({ group: id });
  const bars = useMemo(() => {
    const spans = new Map(submitted.value?.map((bar) => [bar.id, bar.spans]));
    const needs = needsOf(plan);
    return plan.items.map((item): Bar => ({
      id: item.name,
      label: item.name,
      state: stateOf(item),
      needs: needs.get(item.name) ?? [],
      spans: spans.get(item.job ?? '') ?? ownSpans(item),
      ...(item.job !== null && { href: pathTo(['jobs', item.job]) }),
    }));
  }, [plan, submitted.value]);
  return <Loaded query={submitted}>{() => <Picture bars={bars} />}</Loaded>;
}

function ownSpans({ startedAt, finishedAt, status }: PipelineJobView): readonly BarSpan[] {
  if (startedAt === null || (finishedAt === null && status !== 'running')) return [];
  return [{ kind: 'running', from: Date.parse(startedAt), to: finishedAt === null ? null : Date.parse(finishedAt) }];
}
