import { execFile } from 'node:child_process';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import packageJson from '../../../package.json' with { type: 'json' };
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { makeMutant, type Mutation } from '../mutant.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');

export const NEXT_LEVEL = LATEST_LEVEL + 1;
const NEXT_VERSION = `${Number.parseInt(packageJson.version, 10) + 1}.0.0`;

/** Unpacks the bundled program of a release. @returns the command that starts it */
export async function unpackRelease(release: string, folder: string): Promise<string> {
  await mkdir(folder, { recursive: true });
  await run('tar', ['-xzf', join(ROOT, 'test/releases', release, 'program.tar.gz'), '-C', folder]);
  await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  return join(folder, 'scripts/quorate');
}

/**
 * Builds a version that is one level above the current sources: it has a field of the job spec, a log command, a table
 * of records and two endpoints that the current version does not know. @returns the command that starts it
 */
export async function buildNextVersion(folder: string): Promise<string> {
  await using next = await makeMutant(NEXT_CHANGES, [
    'raft',
    'src',
    'node',
    'layers',
    'console',
    'scripts',
    'package.json',
    'tsconfig.json',
  ]);
  for (const [path, text] of Object.entries(NEW_FILES)) await writeFile(join(next.folder, path), text);
  await run(process.execPath, [join(next.folder, 'scripts/bundle-program.ts'), folder], { cwd: next.folder });
  return join(folder, 'scripts/quorate');
}

/** Adds a line after one that is in the file exactly once. */
function addAfter(file: string, find: string, line: string): Mutation {
  return { file, find, replace: `${find}\n${line}` };
}

/** The changes that turn the current sources into those of the next version. */
export const NEXT_CHANGES: readonly Mutation[] = [
  { file: 'package.json', find: `"version": "${packageJson.version}"`, replace: `"version": "${NEXT_VERSION}"` },
  addAfter(
    'src/state/tables/cluster-level.ts',
    'const LEVELS: readonly ClusterLevel[] = [',
    `{ level: ${NEXT_LEVEL}, version: '${NEXT_VERSION}' },`,
  ),
  { file: 'src/jobs/spec.ts', find: '  baseEnv: z', replace: '  greeting: z.string().optional(),\n  baseEnv: z' },
  addAfter(
    'src/base/features.ts',
    'export const FEATURES = {',
    `'spec.greeting': ${NEXT_LEVEL}, notes: ${NEXT_LEVEL},`,
  ),
  addAfter('node/runner/launch/job-environment.ts', 'QUORATE_JOB_ID: job,', "GREETING: spec.greeting ?? 'none',"),
  addAfter(
    'src/state/tables/tables.ts',
    'export class Tables {',
    `readonly notes = new Table<'note', string, { readonly text: string }>('note');`,
  ),
  addAfter('src/state/tables/table-names.ts', 'const NAMED = {', "note: 'notes',"),
  addAfter('src/state/content/content-of.ts', '  audit: null,', 'note: null,'),
  addAfter(
    'src/state/commands/table.ts',
    "export { submit } from './submit.ts';",
    "export { setNote } from './set-note.ts';",
  ),
  addAfter(
    'src/api/endpoints/table.ts',
    "import * as outputs from './outputs.ts';",
    "import * as notes from './notes.ts';",
  ),
  addAfter('src/api/endpoints/table.ts', '  outputs,', 'notes,'),
];

const NEW_FILES: Readonly<Record<string, string>> = {
  'src/state/commands/set-note.ts': `
import { isName } from '../../base/checks.ts';
import { DONE } from '../tables/change-set.ts';
import { defineLogCommand } from './definition.ts';
export const setNote = defineLogCommand({
  kind: 'setNote',
  feature: 'notes',
  fields: { name: isName, text: isName },
  scope: 'jobs:write',
  system: 'mayNot',
  apply(changes, { name, text }) {
    changes.put(changes.state.notes, name, { text });
    return DONE;
  },
});
`,
  'src/api/endpoints/notes.ts': `
import { z } from 'zod';
import { endpoint, jsonBody } from './endpoint.ts';
import { nameParams, readQuery } from '../fields/fields.ts';
const note = { 200: { description: 'The note.', schema: z.object({ text: z.string().nullable() }) } };
const answer = (state, { params }) => ({ text: state.notes.get(params.name)?.text ?? null });
export const getNote = endpoint({
  method: 'GET', path: '/v1/notes/:name', scope: 'jobs:read', summary: 'Read a note',
  params: nameParams, query: readQuery, responses: note, answer,
});
export const setNote = endpoint({
  method: 'PUT', path: '/v1/notes/:name', scope: 'jobs:write', summary: 'Write a note',
  params: nameParams, body: jsonBody(z.strictObject({ text: z.string() })), responses: note, answer,
  command: ({ params, body }) => ({ kind: 'setNote', name: params.name, text: body.text }),
});
`,
};
