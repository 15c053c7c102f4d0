import { hash } from 'node:crypto';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { BACKUP_FORMAT, INDEXES, MISSING, PACKS, STATES } from './layout.ts';

const ID_DIGITS = 16;
/** Matches the ID of a backup: the time of its state, and the beginning of its manifest's SHA-256. IDs sort by time. */
export const BACKUP_ID = /^\d{8}T\d{9}Z-[0-9a-f]{16}$/;

const count = z.int().nonnegative();
const sha256 = z.string().regex(/^[0-9a-f]{64}$/);
const manifestSchema = z.object({
  format: z.literal(BACKUP_FORMAT),
  clusterId: z.string(),
  /** The version of the program that wrote the state. */
  version: z.string(),
  madeAt: z.iso.datetime(),
  state: z.object({ sha256, bytes: count, index: count, records: count }),
  content: z.object({ blobs: count, bytes: count }),
  /** `used` is a bitmap, least significant bit first, of the blobs in the pack's index that belong to this backup. */
  packs: z.array(z.object({ id: sha256, used: z.base64() })),
  missing: z.object({ sha256, blobs: count }).nullable(),
  /** The number of attempts that had ended when the backup began, and whose logs were not archived. */
  missingLogs: count,
  /** The keys that decrypt the secrets of the state, encrypted with the passphrase. */
  keys: z.base64url().nullable(),
});

export type BackupManifest = z.output<typeof manifestSchema>;

export interface Backup extends BackupManifest {
  readonly id: string;
}

export function encodeManifest(manifest: BackupManifest): { readonly id: string; readonly bytes: Uint8Array } {
  const bytes = Buffer.from(`${JSON.stringify(manifest)}\n`);
  return { id: `${manifest.madeAt.replaceAll(/[-:.]/g, '')}-${checksumDigits(bytes)}`, bytes };
}

/** @throws Fault `corrupt`, Rejection `wrongVersion` */
export function decodeManifest(id: string, bytes: Uint8Array): Backup {
  if (!id.endsWith(`-${checksumDigits(bytes)}`))
    throw new Fault('corrupt', `the manifest of the backup ${id} has a wrong checksum`);
  return { ...readVersioned(manifestSchema, bytes, `the manifest of the backup ${id}`), id };
}

/**
 * Reads JSON whose field `format` says which programs understand it.
 * @throws Fault `corrupt`, Rejection `wrongVersion`
 */
export function readVersioned<Value>(schema: z.ZodType<Value>, bytes: Uint8Array, what: string): Value {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(bytes));
    const { format } = z.object({ format: count }).parse(value);
    if (format <= BACKUP_FORMAT) return schema.parse(value);
    const known = `this program supports up to ${BACKUP_FORMAT}: install the version that created it, or a newer one`;
    throw new Rejection('wrongVersion', `${what} has format ${format}, and ${known}`);
  } catch (error) {
    throw error instanceof Rejection ? error : new Fault('corrupt', `${what} cannot be read`, { cause: error });
  }
}

/** Returns the keys of all objects that the backup needs besides its manifest. */
export function neededObjects({ state, packs, missing }: BackupManifest): readonly string[] {
  return [
    `${STATES}${state.sha256}`,
    ...packs.flatMap(({ id }) => [`${INDEXES}${id}`, `${PACKS}${id}`]),
    ...(missing === null ? [] : [`${MISSING}${missing.sha256}`]),
  ];
}

function checksumDigits(bytes: Uint8Array): string {
  return hash('sha256', bytes).slice(0, ID_DIGITS);
}
