import { pino } from 'pino';
import { expect, it } from 'vitest';
import { NameSizing } from '../../../../node/server/blobs/name-sizing.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import type { NamedContent } from '../../../../src/content/content-name.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { changeNames, TestReplica } from '../../../src/builders.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { testMember } from '../../../support/test-member.ts';

const SIZES = { base: 100, first: 1, second: 2, index: 4 };
type Blob = keyof typeof SIZES;

const nameOf = (blob: string): string => formatName(digestOf(Buffer.from(blob)));

function manifest(blob: Blob, parts: readonly Blob[], more: Partial<NamedContent>): Command {
  const digest = nameOf(blob);
  return changeNames(['image', 'team', `app@${digest}`], {
    digest,
    content: 'blob',
    parts: parts.map(nameOf),
    ...more,
  });
}

/** An earlier version has pushed two images on one base, and an index that lists them. */
function setUp() {
  const applied = TestReplica.founded();
  applied.system({ kind: 'raiseLevel', level: FEATURES.blobSizesOfNames - 1 });
  applied.local(
    manifest('first', ['base'], { bytes: 101 }),
    manifest('second', ['base'], { bytes: 102 }),
    manifest('index', ['first', 'second'], { bytes: 207, attributes: { lists: 'manifests' } }),
  );
  const replica = {
    state: applied.state,
    isLeader: true,
    propose: async (by: Principal, commands: readonly Command[]) => applied.propose(by, commands),
  };
  const away = new Set<string>();
  const sizing = new NameSizing(testMember({ replica, logger: pino({ level: 'silent' }) }), {
    async stat(name) {
      if (away.has(formatName(name))) throw new Fault('blobUnavailable', 'its holders are unreachable');
      const [, size] = Object.entries(SIZES).find(([blob]) => nameOf(blob) === formatName(name)) ?? [];
      return size === undefined ? null : { size };
    },
  });
  const raiseLevel = () => applied.system({ kind: 'raiseLevel', level: FEATURES.blobSizesOfNames });
  return { applied, sizing, away, raiseLevel, charged: (): number => applied.state.names.bytes.of('team') };
}

it('charges the images of an earlier version once for their base, as soon as the level allows it', async () => {
  const { sizing, raiseLevel, charged } = setUp();
  await sizing.recordMissing();
  expect(charged()).toBe(410);
  raiseLevel();
  await sizing.recordMissing();
  expect(charged()).toBe(107);
});

it('measures the other names while a blob is unavailable, and its own name later', async () => {
  const { sizing, away, raiseLevel, charged } = setUp();
  raiseLevel();
  away.add(nameOf('first'));
  await sizing.recordMissing();
  expect(charged()).toBe(207);
  away.clear();
  await sizing.recordMissing();
  expect(charged()).toBe(107);
});

it('leaves a name alone that was set again while it was measured', async () => {
  const { applied, sizing, raiseLevel } = setUp();
  raiseLevel();
  const recorded = sizing.recordMissing();
  applied.at += 1;
  applied.local(manifest('first', ['second'], { bytes: 3 }));
  await recorded;
  expect([...applied.state.names.unsized.values()]).toMatchObject([{ bytes: 3 }]);
});
