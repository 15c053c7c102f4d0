import { z } from 'zod';
import type { PulledFolder, PushedFile } from '../settings/android-settings.ts';
import { flag, text } from './fields.ts';

const GROUPS = {
  DEVICE: ['device'],
  POOL: ['pool'],
  DEVICE_AND_POOL: ['pool', 'device'],
  TEST_RUN: [],
} as const satisfies Record<string, PulledFolder['groupedBy']>;

const pathRoot = z.enum(['EXTERNAL_STORAGE', 'APP_DATA', 'LOCAL_TMP']);
const NOT_A_FOLDER = 'must be a folder below its pathRoot, because it is emptied before each batch';

const pulled = z
  .strictObject({
    relativePath: text.refine(isBelowRoot, NOT_A_FOLDER),
    pathRoot: pathRoot.default('EXTERNAL_STORAGE'),
    aggregationMode: z.enum(Object.keys(GROUPS) as (keyof typeof GROUPS)[]).default('DEVICE'),
  })
  .transform((one): PulledFolder => ({
    path: namesIn(one.relativePath).join('/'),
    root: one.pathRoot,
    groupedBy: GROUPS[one.aggregationMode],
  }));

/**
 * A file to push. Unlike all other paths, Marathon looks for this one in the current folder. Marathon cannot push to
 * the data of an app, so that root is refused here too.
 */
const pushed = z
  .strictObject({ path: text.min(1, 'must be a path'), pathRoot: pathRoot.exclude(['APP_DATA']).default('LOCAL_TMP') })
  .transform((one): PushedFile => ({ path: one.path, root: one.pathRoot }));

/** The section `fileSyncConfiguration`. */
export const fileSyncSchema = z.strictObject({ pull: z.array(pulled).default([]), push: z.array(pushed).default([]) });

/** The section `allureConfiguration`, as the folders that it adds to those of `pull`. */
export const allureSchema = z
  .strictObject({
    enabled: flag.default(false),
    relativeResultsDirectory: text.default('/files/allure-results'),
    pathRoot: pathRoot.default('APP_DATA'),
  })
  .refine((one) => !one.enabled || isBelowRoot(one.relativeResultsDirectory), {
    path: ['relativeResultsDirectory'],
    error: NOT_A_FOLDER,
  })
  .transform((one): readonly PulledFolder[] =>
    one.enabled ? [{ path: namesIn(one.relativeResultsDirectory).join('/'), root: one.pathRoot, groupedBy: [] }] : [],
  );

/** Splits a path into its names. A slash at the beginning does not make the path absolute. */
function namesIn(path: string): readonly string[] {
  return path.split('/').filter((name) => name !== '' && name !== '.');
}

function isBelowRoot(path: string): boolean {
  return namesIn(path).length > 0 && !namesIn(path).includes('..') && !/\p{Cc}/u.test(path);
}
