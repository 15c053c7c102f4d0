import { formatDuration } from '../../../src/base/units.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import type { NodeConfig } from '../config/config.ts';
import type { MemberPosition } from '../p2p/dispatch-messages.ts';

/** The values of the settings that should be the same on all members, by their flags. */
export type SharedSettings = Readonly<Record<string, string>>;

export function sharedSettings({
  timing,
  blobs,
  traces,
}: Pick<NodeConfig, 'timing' | 'blobs' | 'traces'>): SharedSettings {
  return {
    '--runner-lease': formatDuration(timing.leaseMs),
    '--runner-lost-after': formatDuration(timing.lostAfterMs),
    '--election': formatDuration(timing.electionMs),
    '--heartbeat': formatDuration(timing.heartbeatMs),
    '--blob-copies': String(blobs.copies),
    OTEL_EXPORTER_OTLP_ENDPOINT: traces === null ? 'unused' : 'used',
  };
}

/** Warns about each setting in which this node differs from others, unless most members agree with this node. */
export function compareSettings(
  warnings: Pick<NodeWarnings, 'set'>,
  own: SharedSettings,
  others: readonly Pick<MemberPosition, 'settings'>[],
): void {
  for (const [flag, value] of Object.entries(own)) {
    const values = [value, ...others.flatMap(({ settings }) => settings?.[flag] ?? [])];
    const different = values.filter((other) => other !== value);
    const elsewhere = [...new Set(different)].toSorted().join(' or ');
    const detail = `${flag} is ${value} here and ${elsewhere} on other members: use the same value on all`;
    warnings.set('settingDiffers', 2 * different.length >= values.length ? detail : null, flag);
  }
}
