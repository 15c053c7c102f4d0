import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';
import { z } from 'zod';
import { checkInput } from '../../../../src/base/check-input.ts';

// Reads files of the Container Device Interface (CDI), which describe what a container needs to use a device.

const path = z.string().min(1);
const id = z.int().nonnegative();
const variables = z.array(z.string().regex(/^[^=]+=/, 'must be NAME=VALUE'));
const unsupported = z.null('is not supported').optional();

const deviceNode = z.strictObject({
  path,
  hostPath: z.string().nullish(),
  type: z.enum(['', 'b', 'c', 'u', 'p']).nullish(),
  major: id.nullish(),
  minor: id.nullish(),
  fileMode: id.nullish(),
  // Read and write are required, because narrower permissions cannot be enforced without a device controller.
  permissions: z
    .string()
    .refine((allowed) => allowed === '' || (allowed.includes('r') && allowed.includes('w')), 'must include r and w')
    .nullish(),
  uid: id.nullish(),
  gid: id.nullish(),
});
export type DeviceNode = z.output<typeof deviceNode>;

const mount = z.strictObject({
  hostPath: path,
  containerPath: path,
  type: z.string().nullish(),
  options: z.array(z.string()).nullish(),
});
export type DeviceMount = z.output<typeof mount>;

const hook = z.strictObject({
  hookName: z.enum(['prestart', 'createRuntime', 'createContainer', 'startContainer', 'poststart', 'poststop']),
  path,
  args: z.array(z.string()).optional(),
  env: variables.optional(),
  timeout: z.int().positive().optional(),
});

const edits = z.strictObject({
  env: variables.nullish(),
  deviceNodes: z.array(deviceNode).nullish(),
  mounts: z.array(mount).nullish(),
  hooks: z.array(hook).nullish(),
  additionalGids: z.array(id).nullish(),
  intelRdt: unsupported,
  netDevices: unsupported,
});
/** What a device adds to a container. */
export type CdiEdits = z.output<typeof edits>;

const annotations = z.unknown().optional();
const device = z.strictObject({
  name: z.union([z.string(), z.int()]).transform(String),
  annotations,
  containerEdits: edits,
});
const specification = z.strictObject({
  cdiVersion: z.string(),
  kind: z.string(),
  annotations,
  devices: z.array(device),
  containerEdits: edits.nullish(),
});
export type CdiSpecification = z.output<typeof specification>;

/**
 * Reads and validates a CDI file.
 * @returns null if the file describes devices other than GPUs
 * @throws a Rejection that names the field at fault, or the error of the system or of the YAML parser
 */
export function readGpuSpecification(file: string): CdiSpecification | null {
  // The parser is loaded lazily, because most machines have no CDI files.
  const yaml = createRequire(import.meta.url)('yaml') as typeof Yaml;
  // JSON is YAML, too. In version 1.1, a mode such as 0660 is octal.
  const content: unknown = yaml.parse(readFileSync(file, 'utf8'), { version: '1.1' });
  const { kind } = checkInput(z.object({ kind: z.string() }), content);
  return kind.endsWith('/gpu') ? checkInput(specification, content) : null;
}
