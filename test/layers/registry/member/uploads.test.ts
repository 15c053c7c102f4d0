import { hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { responseTo } from '../../../node/server/http/serving.ts';
import { codesOf, digestOf, serveRegistry } from './serve-registry.ts';

const BYTES = 'the bytes of a layer';
const UPLOADS = '/v2/team/app/blobs/uploads/';

describe('a blob is pushed to the registry', () => {
  it('with one request', async () => {
    const { ask } = await serveRegistry();
    const digest = digestOf(BYTES);
    const pushed = await ask('POST', `${UPLOADS}?digest=${digest}`, { body: BYTES });
    expect(pushed.status).toBe(201);
    expect(pushed.headers).toMatchObject({
      location: `/v2/team/app/blobs/${digest}`,
      'docker-content-digest': digest,
      'content-length': '0',
    });
    expect((await ask('GET', String(pushed.headers.location))).text).toBe(BYTES);
  });

  it('with POST and PUT', async () => {
    const { ask } = await serveRegistry();
    const begun = await ask('POST', UPLOADS);
    expect(begun.status).toBe(202);
    expect(begun.headers['range']).toBe('0-0');
    const pushed = await ask('PUT', `${begun.headers.location}?digest=${digestOf(BYTES)}`, { body: BYTES });
    expect(pushed.status).toBe(201);
    expect(pushed.headers.location).toBe(`/v2/team/app/blobs/${digestOf(BYTES)}`);
    expect((await ask('GET', String(pushed.headers.location))).text).toBe(BYTES);
  });

  it('as a stream and in chunks, of which only the next one is accepted', async () => {
    const { ask } = await serveRegistry();
    const location = String((await ask('POST', UPLOADS)).headers.location);
    const streamed = await ask('PATCH', location, { body: BYTES.slice(0, 4) });
    expect(streamed.status).toBe(202);
    expect(streamed.headers['range']).toBe('0-3');
    expect(streamed.headers.location).toEqual(location);
    const chunk = (range: string, body: string) =>
      ask('PATCH', location, { headers: { 'content-range': range }, body });

    const early = await chunk('8-11', BYTES.slice(8, 12));
    expect(early.status).toBe(416);
    expect(codesOf(early)).toEqual(['BLOB_UPLOAD_INVALID']);
    expect(early.headers['range']).toBe('0-3');
    expect(codesOf(await chunk('4-8', BYTES.slice(4, 8)))).toEqual(['SIZE_INVALID']);
    expect(codesOf(await chunk('four', BYTES.slice(4, 8)))).toEqual(['BLOB_UPLOAD_INVALID']);
    expect((await chunk('4-7', BYTES.slice(4, 8))).headers['range']).toBe('0-7');
    const asked = await ask('GET', location);
    expect(asked.status).toBe(204);
    expect(asked.headers['range']).toBe('0-7');

    const finished = { headers: { 'content-range': `8-${BYTES.length - 1}` }, body: BYTES.slice(8) };
    expect((await ask('PUT', `${location}?digest=${digestOf(BYTES)}`, finished)).status).toBe(201);
  });

  it('and continued after the connection broke', async () => {
    const { ask, open } = await serveRegistry();
    const location = String((await ask('POST', UPLOADS)).headers.location);
    const broken = open('PATCH', location, { 'content-length': String(BYTES.length) });
    broken.on('error', () => {});
    broken.write(BYTES.slice(0, 5));
    await expect.poll(async () => (await ask('GET', location)).headers['range']).toBe('0-4');
    broken.destroy();
    const rest = { headers: { 'content-range': `5-${BYTES.length - 1}` }, body: BYTES.slice(5) };
    expect((await ask('PATCH', location, rest)).status).toBe(202);
    expect((await ask('PUT', `${location}?digest=${digestOf(BYTES)}`)).status).toBe(201);
  });

  it('and refused with another hash, after which nothing is left', async () => {
    const { ask, blobs, core } = await serveRegistry();
    const wrong = digestOf('other bytes');
    const single = await ask('POST', `${UPLOADS}?digest=${wrong}`, { body: BYTES });
    expect(single.status).toBe(400);
    expect(codesOf(single)).toEqual(['DIGEST_INVALID']);
    const { location } = (await ask('POST', UPLOADS)).headers;
    const put = await ask('PUT', `${location}?digest=${wrong}`, { body: BYTES });
    expect(put.status).toBe(400);
    expect(codesOf(put)).toEqual(['DIGEST_INVALID']);
    const again = await ask('PUT', `${location}?digest=${digestOf(BYTES)}`);
    expect(again.status).toBe(404);
    expect(codesOf(again)).toEqual(['BLOB_UPLOAD_UNKNOWN']);
    expect(blobs.stored.size).toBe(0);
    expect(blobs.open_.size).toBe(0);
    expect(core.replica.state.names.size).toBe(0);
  });

  it('unless the client cancels it', async () => {
    const { ask, blobs } = await serveRegistry();
    const { location } = (await ask('POST', UPLOADS)).headers;
    expect((await ask('DELETE', String(location))).status).toBe(204);
    expect(blobs.open_.size).toBe(0);
    for (const method of ['GET', 'PATCH', 'PUT', 'DELETE']) {
      const path = method === 'PUT' ? `${location}?digest=${digestOf(BYTES)}` : String(location);
      const answer = await ask(method, path);
      expect(answer.status, `for ${method}`).toBe(404);
      expect(codesOf(answer)).toEqual(['BLOB_UPLOAD_UNKNOWN']);
    }
  });

  it('by mounting it from another repository, or else begins an upload', async () => {
    const { ask, pushBlob } = await serveRegistry();
    const digest = await pushBlob('other', BYTES);
    const mounted = await ask('POST', `${UPLOADS}?mount=${digest}&from=other`);
    expect(mounted.status).toBe(201);
    expect(mounted.headers.location).toBe(`/v2/team/app/blobs/${digest}`);
    expect((await ask('HEAD', `/v2/team/app/blobs/${digest}`)).status).toBe(200);
    const missing = await ask('POST', `${UPLOADS}?mount=${digestOf('never pushed')}&from=other`);
    expect(missing.status).toBe(202);
    expect(missing.headers.location).toMatch(/^\/v2\/team\/app\/blobs\/uploads\/[0-9a-f-]{36}$/);
  });

  it('by several clients at the same time', async () => {
    const { ask, open } = await serveRegistry();
    const digest = digestOf(BYTES);
    const slow = open('POST', `${UPLOADS}?digest=${digest}`, { 'content-length': String(BYTES.length) });
    slow.write(BYTES.slice(0, 3));
    expect((await ask('POST', `${UPLOADS}?digest=${digest}`, { body: BYTES })).status).toBe(201);
    const answer = responseTo(slow);
    slow.end(BYTES.slice(3));
    expect((await answer).statusCode).toBe(201);
  });

  it('only in a cluster that can store its name', async () => {
    const { ask, core, putManifest, blobs } = await serveRegistry();
    const { cluster } = core.replica.state;
    core.replica.state.cluster = { ...cluster!, level: 1 };
    const answer = await ask('POST', UPLOADS);
    expect(answer.status).toBe(409);
    expect(codesOf(answer)).toEqual(['UNSUPPORTED']);
    const empty = { schemaVersion: 2, layers: [] };
    const bySha512 = `sha512:${hash('sha512', JSON.stringify(empty))}`;
    expect((await putManifest('app', bySha512, empty)).status).toBe(409);
    expect(blobs.stored.size).toBe(0);
  });
});
