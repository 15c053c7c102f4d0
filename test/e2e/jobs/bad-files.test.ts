import { describe, expect, it } from 'vitest';
import { digestOf } from '../../support/digest-of.ts';
import { type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { type Directory, EMPTY_DIRECTORY, encodeDirectory } from '../../../src/content/cas/directory.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';

const cluster = useSharedCluster({ size: 1 });
const content = Buffer.from('content');

async function put(bytes: Uint8Array<ArrayBuffer>): Promise<Digest> {
  const { http } = await cluster().node(0).requireFile();
  const digest = digestOf(bytes);
  const headers = { authorization: `Bearer ${await cluster().adminToken()}` };
  const path = `/v1/blobs/sha256/${digest.hash}`;
  const { status } = await fetch(`http://${http}${path}`, { method: 'PUT', headers, body: bytes });
  expect([200, 201]).toContain(status);
  return digest;
}

const folder = (some: Partial<Directory>): Promise<Digest> => put(encodeDirectory({ ...EMPTY_DIRECTORY, ...some }));
const fileAt = async (name: string, size = content.length): Promise<Partial<Directory>> => ({
  files: [{ name, digest: { ...(await put(new Uint8Array(content))), size }, executable: false, mode: null }],
});

/** A tree of 2^40 folders in 40 blobs. */
async function doubling(): Promise<Digest> {
  let root = await folder(await fileAt('leaf'));
  for (let depth = 0; depth < 40; depth += 1) {
    const digest = root;
    root = await folder({ directories: ['a', 'b'].map((name) => ({ name, digest })) });
  }
  return root;
}

/** Ends as succeeded, so that what went before has harmed nobody. */
async function expectGoesOn(): Promise<void> {
  const { api } = cluster().node(0);
  expect((await api.waitFinal((await api.submit({ command: ['true'] })).id)).state).toBe('succeeded');
}

describe('a malicious tree fails only the job that uses it', () => {
  it.each<[string, () => Promise<Digest>, RegExp]>([
    ['with a name that leads out', async () => folder(await fileAt('../../escaped')), /is not a valid file name/],
    ['with an absolute name', async () => folder(await fileAt('/tmp/escaped')), /is not a valid file name/],
    ['with the name of its parent', async () => folder(await fileAt('..')), /is not a valid file name/],
    ['with a file of another size', async () => folder(await fileAt('in', 3)), /has 7 bytes, not 3/],
    [
      'with a folder of another size',
      async () => {
        const inner = await folder(await fileAt('in'));
        return folder({ directories: [{ name: 'd', digest: { ...inner, size: 1 } }] });
      },
      /has \d+ bytes, not 1/,
    ],
    ['that is no folder', async () => put(new Uint8Array(content)), /not a valid Directory message/],
    ['of more things than any machine holds', doubling, /treeEntries/],
  ])('%s', async (_, make, reason) => {
    const { api } = cluster().node(0);
    const job = await api.submit({ command: ['true'], inputs: { rootDigest: formatName(await make()) } });
    const end = await api.waitFinal(job.id);
    expect(end.state).toBe('failed');
    expect(end.attempts.length).toBe(1);
    expect(end.attempts[0]?.reason).toMatch(reason);
    await expectGoesOn();
  });
});
