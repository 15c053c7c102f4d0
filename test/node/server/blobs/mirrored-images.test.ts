import { describe, expect, it } from 'vitest';
import { MirroredImages } from '../../../../node/server/blobs/mirrored-images.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { TestReplica } from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';

const REPOSITORY = { registry: 'registry.example', path: 'team/app' };
const MANIFEST = Buffer.from('{"schemaVersion":2,"layers":[]}');

/** A cluster where each blob is the manifest. @param size what it says about them */
function mirrorWith({ size = MANIFEST.length, propose }: { size?: number; propose?: Replica['propose'] } = {}) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  const read: number[] = [];
  const proposed: (readonly Command[])[] = [];
  const site = { tagged: digestOf(MANIFEST) };
  const mirror = new MirroredImages(
    testMember({
      replica: {
        state: replica.state,
        propose: async (by, commands) => {
          proposed.push(commands);
          return await (propose?.(by, commands) ?? replica.propose(by, commands));
        },
      },
      warnings: { set: () => {} },
    }),
    {
      mirror: {
        resolveTag: async () => site.tagged,
        provide: async ({ name }) => {
          if (name.hash !== digestOf(MANIFEST).hash) throw new Fault('peerUnreachable', 'the registry has failed');
        },
        beginFetch: () => expect.unreachable(),
        openArrival: () => expect.unreachable(),
      },
      store: {
        open: async (_, { start, end } = { start: 0, end: size }) => ({
          size,
          stream: (async function* () {
            read.push(Math.min(end, size) - start);
            yield MANIFEST;
          })(),
        }),
      },
    },
    [{ name: REPOSITORY.registry, origin: 'https://registry.example' }],
  );
  return { mirror, replica, read, proposed, site };
}

describe('a manifest of another registry', () => {
  it('is not read completely if it is a layer', async () => {
    const { mirror, read } = mirrorWith({ size: 1e10 });
    const reading = mirror.manifest(REPOSITORY, formatName(digestOf(MANIFEST)));
    await expect(reading).rejects.toMatchObject({ code: 'invalidRequest' });
    expect(read).toEqual([LIMITS.manifestBytes]);
  });

  it('is returned before its tag is recorded', async () => {
    const { mirror, proposed } = mirrorWith({ propose: () => new Promise(() => {}) });
    const answers = await Promise.all([mirror.manifest(REPOSITORY, '1'), mirror.manifest(REPOSITORY, '1')]);
    expect(answers.map(({ bytes }) => bytes)).toEqual([MANIFEST, MANIFEST]);
    expect(proposed).toHaveLength(1);
  });

  it('is not replaced by the previous one of a tag that is known to have moved', async () => {
    const { mirror, replica, site } = mirrorWith();
    await mirror.manifest(REPOSITORY, '1');
    expect([...replica.state.names.values()]).toHaveLength(1);
    site.tagged = digestOf(Buffer.from('another'));
    await expect(mirror.manifest(REPOSITORY, '1')).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  it('leaves room for other content names', async () => {
    const { mirror, replica, proposed } = mirrorWith();
    replica.state.holdings.contentNames.add('team-a', limitOf(replica.state, 'contentNames') / 2);
    await mirror.manifest(REPOSITORY, '1');
    replica.state.holdings.contentNames.add(REPOSITORY.registry, limitOf(replica.state, 'contentNames') / 2);
    await mirror.manifest(REPOSITORY, '2');
    expect(proposed).toHaveLength(1);
  });
});
