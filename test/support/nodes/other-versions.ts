import { execFile } from 'node:child_process';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { makeMutant, type Mutation } from '../mutant.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');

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
  await using next = await makeMutant(NEXT_VERSION, ['raft', 'src', 'node', 'scripts', 'package.json']);
  for (const [path, text] of Object.entries(NEW_FILES)) await writeFile(join(next.folder, path), text);
  await run(process.execPath, [join(next.folder, 'scripts/bundle-program.ts'), folder], { cwd: next.folder });
  return join(folder, 'scripts/quorate');
}

const NEXT_VERSION: readonly Mutation[] = [
  { file: 'package.json', find: '"version": "0.2.0"', replace: '"version": "0.3.0"' },
  {
    file: 'src/state/tables/cluster-level.ts',
    find: "  { level: 2, version: '0.2.0' },\n",
    replace: "  { level: 2, version: '0.2.0' },\n  { level: 3, version: '0.3.0' },\n",
  },
  {
    file: 'src/jobs/spec.ts',
    find: '  baseEnv: z.enum(',
    replace: '  greeting: z.string().optional(),\n  baseEnv: z.enum(',
  },
  { file: 'src/jobs/spec-level.ts', find: '  network: 2,\n', replace: '  network: 2,\n  greeting: 3,\n' },
  {
    file: 'node/runner/launch/job-environment.ts',
    find: 'QUORATE_JOB_ID: job,',
    replace: 'QUORATE_JOB_ID: job, GREETING: spec.greeting ?? "none",',
  },
  {
    file: 'src/state/tables/tables.ts',
    find: '  /** Key: the project, a blank and the name. */\n',
    replace:
      "  readonly notes = new Table<'note', string, { readonly text: string }>('note', 'z');\n  /** Secrets. */\n",
  },
  {
    file: 'src/state/commands/table.ts',
    find: "export { submit } from './submit.ts';\n",
    replace: "export { submit } from './submit.ts';\nexport { setNote } from './set-note.ts';\n",
  },
  {
    file: 'src/api/endpoints/table.ts',
    find: "import * as outputs from './outputs.ts';\n",
    replace: "import * as notes from './notes.ts';\nimport * as outputs from './outputs.ts';\n",
  },
  { file: 'src/api/endpoints/table.ts', find: '  outputs,\n  blobs,\n', replace: '  notes,\n  outputs,\n  blobs,\n' },
];

const NEW_FILES: Readonly<Record<string, string>> = {
  'src/state/commands/set-note.ts': `
import { isName } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { fieldsOf } from './definition.ts';
export const setNote = {
  kind: 'setNote',
  level: 3,
  isValid: fieldsOf({ name: isName, text: isName }),
  scope: 'jobs:write',
  system: 'mayNot',
  apply(changes, { name, text }) {
    changes.put(changes.state.notes, name, { text });
    return DONE;
  },
};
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
