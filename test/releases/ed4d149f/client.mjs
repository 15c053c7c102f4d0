// A program that uses what version 0.4.0 added to `quorate/client`.
import { hash } from 'node:crypto';
import { expect, library, run } from '../harness/library-program.mjs';

const client = new library.QuorateClient();
const textOf = async (chunks) => Buffer.concat(await Array.fromAsync(await chunks)).toString();

// Uploads that report their progress, and downloads that continue
const text = `a blob of ${run}`;
const sha256 = hash('sha256', text);
const sent = [];
await client.blobs.put(sha256, new Blob([text]), { onSent: (bytes) => sent.push(bytes) });
expect('blobs.put with onSent', text.length, sent.at(-1));
expect('blobs.get with an offset', run, await textOf(client.blobs.get(sha256, { offset: text.indexOf(run) })));

// The pipeline that programs.py has run
const { items } = await client.pipelines.list({ project: 'current', number: 1 });
expect('pipelines.list by number', [{ number: 1, title: 'first' }], items);
