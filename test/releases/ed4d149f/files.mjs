// A program that uses what version 0.4.0 added to `quorate/files`.
import { pathToFileURL } from 'node:url';
import { expect, library, run } from '../harness/library-program.mjs';

const { QuorateClient } = await import(pathToFileURL(process.argv[3]).href);
const client = new QuorateClient();

const job = await client.jobs.submit({ command: ['true'], outputs: ['out'], notBefore: '2090-01-01T00:00:00Z' });
const failure = await library.downloadOutputs(client, job.id, `early-${run}`).catch((error) => error);
expect('downloadOutputs before the end of the job', 'wrongState', failure?.code);
