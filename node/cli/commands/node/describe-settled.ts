import { quote } from '../../../../src/base/quote.ts';
import { CACHE_SPACE, IMAGE_SPACE } from '../../../../src/content/content-name.ts';
import { formatCount } from '../../../client/format.ts';
import type { Settled } from '../../../server/recovery/settle-state.ts';

/** Paragraphs about what a restore lacks and what waits for the operator. None if there is nothing to say. */
export function describeSettled({ lost, detached }: Settled): readonly string[] {
  const { [IMAGE_SPACE]: images = 0, [CACHE_SPACE]: caches = 0, ...others } = lost.names;
  const otherNames = Object.values(others).reduce((sum, count) => sum + count, 0);
  const lacking = [
    ...counted(images, (n) => `${formatCount(n, 'tag or manifest', 'tags and manifests')} of images: removed`),
    ...counted(caches, (n) => `${formatCount(n, 'cache')}: removed`),
    ...counted(otherNames, (n) => `${formatCount(n, 'other name')}, such as test history: removed`),
    ...counted(lost.outputs, (n) => `the outputs of ${formatCount(n, 'attempt')}`),
    ...counted(lost.logs, (n) => `the logs of ${formatCount(n, 'attempt')}`),
    ...counted(lost.testRuns, (n) => `the results of ${formatCount(n, 'test run')}`),
    ...counted(lost.builds, (n) => `the events of ${formatCount(n, 'build')}`),
    ...counted(lost.pipelines, (n) => `the plans of ${formatCount(n, 'pipeline')}: cancelled unless finished`),
    ...counted(lost.endedJobs, (n) => `the inputs of ${formatCount(n, 'unfinished job')}: ended`),
    ...lost.pausedSchedules.map((name) => `the inputs of the schedule ${name}: paused`),
  ];
  const commands = [
    ...detached.pools.map((name) => `quorate pool resume ${name}`),
    ...detached.gitlabConnections.map((name) => `quorate gitlab connect --name ${name} --url URL --token TOKEN …`),
    ...(detached.backupTarget === null ? [] : [`quorate backup schedule set ${quote(detached.backupTarget)} …`]),
  ];
  return [
    ...list('The backup lacks this content, which no longer counts against its projects:', lacking),
    ...list('Once the original cluster has stopped, take over what it used in other systems:', commands),
  ];
}

function counted(count: number, line: (count: number) => string): readonly string[] {
  return count === 0 ? [] : [line(count)];
}

function list(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [[heading, ...lines].join('\n  ')];
}
