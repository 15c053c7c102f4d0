// A program that uses `quorate/files` of version 0.3.0.
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { pathToFileURL } from 'node:url';
import { expect, library, run } from '../harness/library-program.mjs';

const { downloadOutputs, uploadFolder } = library;
const { QuorateClient } = await import(pathToFileURL(process.argv[3]).href);
const client = new QuorateClient();
const { signal } = new AbortController();
const folder = `files-${run}`;

await mkdir(folder);
for (const [name, text] of Object.entries({ '.gitignore': 'ignored', ignored: '', kept: run }))
  await writeFile(`${folder}/${name}`, text);
const inputs = { rootDigest: await uploadFolder(client, folder, { ignore: 'git', signal }) };
const command = ['sh', '-c', 'ls; mkdir out; cp kept out'];
const { job, stdout } = await client.jobs.run({ command, inputs, outputs: ['out'] });
expect('uploadFolder', 'kept\n', stdout);
await downloadOutputs(client, job.id, `${folder}/results`, { attempt: 1, signal });
expect('downloadOutputs', run, await readFile(`${folder}/results/out/kept`, 'utf8'));
