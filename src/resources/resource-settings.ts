import { z } from 'zod';
import { identifier, textWithoutNul, variableName } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { type Device, deviceId } from './devices.ts';

const ENV = 'env.';
const DEVICE =
  'must be a kind, labels and at least one variable, such as android,abi=x86_64,env.ANDROID_SERIAL=emulator-5554';
const AMOUNT = 'must be a positive number, such as 4';

const device = textWithoutNul
  .max(LIMITS.deviceLength, `must have at most ${LIMITS.deviceLength} characters (deviceLength)`)
  .transform((given, context) => {
    const parsed = parseDevice(given);
    if (parsed === null) context.addIssue(`${DEVICE}, not ${given}`);
    return parsed ?? z.NEVER;
  });

/** The schema of a machine's declared devices. Each is written as `KIND,LABEL=VALUE,env.VARIABLE=VALUE`. */
export const devices = z
  .array(device)
  .max(LIMITS.devices, `must be at most ${LIMITS.devices} devices (devices)`)
  .refine((all) => new Set(all.map(deviceId)).size === all.length, {
    error: 'must have different variables for each device',
    when: ({ issues }) => issues.length === 0,
  });

/** The schema of a machine's custom resources that are plain amounts, without devices behind them. */
export const resources = z
  .record(identifier, z.coerce.number<string | number>(AMOUNT).positive(AMOUNT).max(1_000_000_000))
  .refine(
    (all) => Object.keys(all).length <= LIMITS.customResources,
    `must be at most ${LIMITS.customResources} kinds (customResources)`,
  );

function parseDevice(given: string): Device | null {
  const [kind = '', ...pairs] = given.split(',').map((part) => part.trim());
  const labels: Record<string, string> = {};
  const env: Record<string, string> = {};
  for (const pair of pairs) {
    const [, key = '', value = ''] = /^([^=\s]+)\s*=\s*(.+)$/.exec(pair) ?? [];
    const isVariable = key.startsWith(ENV);
    const into = isVariable ? env : labels;
    const name = isVariable ? key.slice(ENV.length) : key;
    const rule = isVariable ? variableName : identifier;
    if (!rule.safeParse(name).success || Object.hasOwn(into, name)) return null;
    into[name] = value;
  }
  return identifier.safeParse(kind).success && Object.keys(env).length > 0 ? { kind, labels, env } : null;
}
