import { pino } from 'pino';
import { expect, it } from 'vitest';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { compareSettings } from '../../../../node/server/cluster/setting-comparison.ts';

const lease = (value: string) => ({ settings: { '--runner-lease': value } });

it('warns on the members that differ from most others, until they no longer do', () => {
  const warnings = new NodeWarnings(pino({ level: 'silent' }));
  const after = (...others: Parameters<typeof compareSettings>[2]) => {
    compareSettings(warnings, lease('2m').settings, others);
    return warnings.list().map(({ detail }) => detail.split(':')[0]);
  };
  expect(after(lease('10s'), lease('5s'))).toEqual(['--runner-lease is 2m here and 10s or 5s on other members']);
  expect(after(lease('10s'), lease('2m'))).toEqual([]);
  expect(after(lease('10s'), {})).toHaveLength(1);
  expect(after({})).toEqual([]);
});
