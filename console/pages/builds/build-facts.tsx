import type { VNode } from 'preact';
import type { InvocationView } from '../../../src/api/views/generated-layer-types.ts';
import { formatNumber, formatQuantity } from '../../../src/api/wording/format.ts';
import { Command } from '../../ui/command.tsx';
import { Meter } from '../../ui/page.tsx';
import { State } from '../../ui/state.tsx';

export interface BuildProps {
  readonly build: InvocationView;
}

/** The polling interval for builds, whose changes the event stream of the cluster does not report. */
export const POLL_MS = 2000;

export function buildPageTitle({ command, id }: InvocationView): string {
  return command === null ? `Build ${id}` : `bazel ${command}`;
}

export function BuildState({ build: { state } }: BuildProps): VNode {
  return state === 'ended' ? <State state="no result" tone="warn" /> : <State state={state} />;
}

export function CacheHits({ build: { actions, cacheHits } }: BuildProps): VNode | null {
  if (actions === null || cacheHits === null) return null;
  return (
    <Meter
      used={cacheHits}
      total={actions}
      text={`${formatNumber(cacheHits)} of ${formatQuantity(actions, 'action')}`}
    />
  );
}

export function BazelCommand(): VNode {
  return (
    <>
      <p>Bazel reports its builds with these flags. ADDRESS is the gRPC address of a node.</p>
      <Command text={`bazel test //... --bes_backend=grpc://ADDRESS --bes_results_url=${location.origin}/ui/builds/`} />
    </>
  );
}
