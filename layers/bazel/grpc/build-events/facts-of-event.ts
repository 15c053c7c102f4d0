import { fromBinary } from '@bufbuild/protobuf';
import { shorten } from '../../../../src/base/text.ts';
import type { InvocationFacts } from '../../rules/invocation.ts';
import {
  type BuildEvent,
  BuildEventSchema,
  type BuildMetrics,
  type BuildStarted,
  type BuildToolLogs,
} from '../protocol/gen/build_event_stream/build_event_stream_pb.js';

/**
 * Returns the facts about a build that one of Bazel's events contains. Most events contain none.
 * @param bytes the encoded message `BuildEvent`
 */
export function factsOfEvent(bytes: Uint8Array): InvocationFacts {
  const event = fromBinary(BuildEventSchema, bytes, { readUnknownFields: false });
  const { payload } = event;
  switch (payload.case) {
    case 'started':
      return startOf(event, payload.value);
    case 'workspaceStatus': {
      const user = payload.value.item.find(({ key }) => key === 'BUILD_USER')?.value ?? '';
      return user === '' ? {} : { user: shorten(user) };
    }
    case 'finished':
      return { finishedAt: Number(payload.value.finishTimeMillis), exitCode: payload.value.exitCode?.code ?? 0 };
    case 'buildMetrics':
      return countsOf(payload.value);
    case 'buildToolLogs':
      return hitsIn(payload.value);
    default:
      return {};
  }
}

/**
 * Returns the facts in the first event of a build. The target patterns are in the ids of the events that it announces.
 */
function startOf(
  { children }: BuildEvent,
  { command, buildToolVersion, startTimeMillis }: BuildStarted,
): InvocationFacts {
  const patterns = children.flatMap(({ id }) => (id.case === 'pattern' ? id.value.pattern : []));
  return {
    command: shorten([command, ...patterns].join(' ')),
    tool: shorten(`bazel ${buildToolVersion}`.trim()),
    startedAt: Number(startTimeMillis),
  };
}

/** The number of processes of a build that ended in one way, such as `remote cache hit`. */
interface RunnerCount {
  readonly name: string;
  readonly count: number;
}

function countsOf({ actionSummary }: BuildMetrics): InvocationFacts {
  if (actionSummary === undefined) return {};
  const actions = Number(actionSummary.actionsExecuted);
  // Earlier versions of Bazel do not report runner counts here.
  if (actionSummary.runnerCount.length === 0) return { actions };
  return { actions, cacheHits: hitsAmong(actions, actionSummary.runnerCount) };
}

/** Returns the cache hits in a line such as `12,006 processes: 12,004 remote cache hit, 1 internal, 1 remote.` */
function hitsIn({ log }: BuildToolLogs): InvocationFacts {
  const stats = log.find(({ name }) => name === 'process stats')?.file;
  if (stats?.case !== 'contents') return {};
  const parts = new TextDecoder().decode(stats.value).matchAll(/\b(\d[\d,]{0,14}) ([a-z][a-z -]*)/g);
  const [total, ...counts] = parts.map(([, count = '', name = '']) => ({
    name,
    count: Number(count.replaceAll(',', '')),
  }));
  return { cacheHits: hitsAmong(total?.count ?? 0, counts) };
}

/**
 * Returns how many of the executed `actions` were cache hits. An `action cache hit` is left out: it is an action whose
 * outputs were up to date, and which was not executed. The other hits count processes. An action such as a test may
 * have several processes, so the result is limited to the number of actions that are not internal.
 */
function hitsAmong(actions: number, counts: readonly RunnerCount[]): number {
  const sumOf = (names: RegExp): number =>
    counts.reduce((sum, { name, count }) => sum + (names.test(name) ? count : 0), 0);
  return Math.max(0, Math.min(sumOf(/^(?!action ).*cache hit/), actions - sumOf(/^internal$/)));
}
