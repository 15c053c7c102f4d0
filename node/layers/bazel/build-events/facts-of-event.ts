import { fromBinary } from '@bufbuild/protobuf';
import { shorten } from '../../../../src/base/shorten.ts';
import type { InvocationFacts } from '../../../../src/invocations/invocation.ts';
import {
  type BuildEvent,
  BuildEventSchema,
  type BuildMetrics,
  type BuildStarted,
  type BuildToolLogs,
} from '../protocol/gen/build_event_stream/build_event_stream_pb.js';

/** The facts about a build in one of Bazel's events; most events contain none. @param bytes the message `BuildEvent` */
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

/** The target patterns are in the ids of the events that the first one announces. */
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

const IS_HIT = /cache hit/;

function countsOf({ actionSummary }: BuildMetrics): InvocationFacts {
  if (actionSummary === undefined) return {};
  const actions = Number(actionSummary.actionsExecuted);
  const hits = actionSummary.runnerCount.filter(({ name }) => IS_HIT.test(name));
  // Earlier versions of Bazel do not report runner counts here.
  if (actionSummary.runnerCount.length === 0) return { actions };
  return { actions, cacheHits: hits.reduce((sum, { count }) => sum + count, 0) };
}

/** Parses lines such as `6 processes: 4 remote cache hit, 1 internal, 1 remote.` */
function hitsIn({ log }: BuildToolLogs): InvocationFacts {
  const stats = log.find(({ name }) => name === 'process stats')?.file;
  if (stats?.case !== 'contents') return {};
  const text = new TextDecoder().decode(stats.value);
  const hits = [...text.matchAll(/(\d+) [a-z]+ cache hit/g)].map(([, count]) => Number(count));
  return { cacheHits: hits.reduce((sum, count) => sum + count, 0) };
}
