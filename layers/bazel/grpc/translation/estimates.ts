import { Rejection } from '../../../../src/base/errors.ts';
import { quoted } from '../../../../src/base/units.ts';
import type { Property } from './platform.ts';

// This module reads the properties with which BuildBuddy's users give an action its size and its pool. Their names are
// not case-sensitive.

const NAMES = ['estimatedcomputeunits', 'estimatedcpu', 'estimatedmemory', 'estimatedfreediskbytes', 'pool'] as const;
type EstimateName = (typeof NAMES)[number];

/** The memory of a compute unit, which also has one processor. */
const UNIT_MEMORY_BYTES = 2.5e9;
const CPU = /^(\d+(?:\.\d+)?|\.\d+)(m?)$/;
/** Matches a size. Its unit is binary even without an `i`. */
const SIZE = /^(\d+(?:\.\d+)?) ?(?:([kmgt])i?)?b?$/i;
const SIZE_PREFIXES = ['', 'k', 'm', 'g', 't'];

/** Returns whether `withEstimates` would replace a property. */
export function isEstimate({ name }: Property): boolean {
  return name !== 'pool' && NAMES.includes(name.toLowerCase() as EstimateName);
}

/**
 * Replaces BuildBuddy's properties by those of the cluster, unless the action has these too.
 * @throws Rejection `invalidRequest` for a value that is not valid
 */
export function withEstimates(properties: readonly Property[]): readonly Property[] {
  const find = (wanted: EstimateName): Property | undefined =>
    properties.find((one) => isEstimate(one) && one.name.toLowerCase() === wanted && one.value !== '');
  const units = parseCpu(find('estimatedcomputeunits'));
  const pool = find('pool')?.value;
  const values = {
    cpu: parseCpu(find('estimatedcpu')) || units,
    memory: parseBytes(find('estimatedmemory')) || Math.ceil(units * UNIT_MEMORY_BYTES),
    disk: parseBytes(find('estimatedfreediskbytes')),
    pool: pool !== 'default' && pool,
  };
  const own = properties.filter((property) => !isEstimate(property));
  const isSet = (wanted: string): boolean => own.some(({ name, value }) => name === wanted && value !== '');
  const added = Object.entries(values).filter(([name, value]) => value && !isSet(name));
  return [...own, ...added.map(([name, value]) => ({ name, value: String(value) }))];
}

function parseCpu(property: Property | undefined): number {
  if (property === undefined) return 0;
  const [, amount, unit] = matchValue(property, CPU, '2 or 0.5');
  return Number(amount) / (unit === 'm' ? 1000 : 1);
}

function parseBytes(property: Property | undefined): number {
  if (property === undefined) return 0;
  const [, amount, prefix = ''] = matchValue(property, SIZE, '4GB or 512M');
  return Math.ceil(Number(amount) * 1024 ** SIZE_PREFIXES.indexOf(prefix.toLowerCase()));
}

function matchValue({ name, value }: Property, pattern: RegExp, example: string): RegExpExecArray {
  const match = pattern.exec(value.trim());
  if (match !== null) return match;
  const message = `the platform property ${name} is ${quoted(value)}, but must be an amount such as ${example}`;
  throw new Rejection('invalidRequest', message, { field: 'platform' });
}
