import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BLOB_KINDS, NAME_KINDS, type SpaceKind } from '../../../src/space/kinds.ts';
import { type Age, chooseLosses, type SpaceHolding, type Pressure } from '../../../src/space/rule.ts';

/** @param holdings the bytes by `PROJECT KIND [AGE]` @returns the losses in the same form */
function losses(holdings: Record<string, number>, bytes: number, some: Partial<Pressure> = {}) {
  const held = Object.entries(holdings).map(([key, size]) => {
    const [project = '', kind, age = 'usual'] = key.split(' ');
    return { key, project, kind: kind as SpaceKind, age: age as Age, bytes: size };
  });
  const pressure = { bytes, least: bytes, capacityBytes: 1000, lastingBytes: 0, quotas: new Map(), ...some };
  const chosen = chooseLosses(held, pressure);
  return Object.fromEntries(chosen.map((loss) => [loss.holding.key, loss.bytes]));
}

it('takes what has expired before anything else', () => {
  expect(losses({ 'a outputs': 500, 'b logs expired': 5 }, 30)).toEqual({ 'b logs expired': 5 });
});

it('takes from the project that holds most, until it is level with the next', () => {
  expect(losses({ 'a outputs': 60, 'b buildCache': 20 }, 30)).toEqual({ 'a outputs': 30 });
  expect(losses({ 'a outputs': 60, 'b buildCache': 20 }, 60)).toEqual({ 'a outputs': 50, 'b buildCache': 10 });
});

it('counts the projects of a team together', () => {
  const holdings = { 'a/1 outputs': 20, 'a/2 outputs': 20, 'a/3 outputs': 20, 'b outputs': 30 };
  expect(losses(holdings, 30)).toEqual({ 'a/1 outputs': 10, 'a/2 outputs': 10, 'a/3 outputs': 10 });
});

it('gives each kind of a project its own share', () => {
  expect(losses({ 'a outputs': 70, 'a buildCache': 20, 'a logs': 5 }, 40)).toEqual({ 'a outputs': 40 });
  expect(losses({ 'a outputs': 20, 'a buildCache': 70, 'a sources': 5 }, 40)).toEqual({ 'a buildCache': 40 });
});

it('takes outputs beyond the limit of their project before those of larger projects', () => {
  const quotas = new Map([['a', 10]]);
  const holdings = { 'a/web outputs': 30, 'a logs': 90, 'b outputs': 200 };
  expect(losses(holdings, 50, { quotas })).toEqual({ 'a/web outputs': 20 });
});

it('takes recent content last, and only as much as is needed now', () => {
  expect(losses({ 'a buildCache recent': 400, 'b outputs': 10 }, 30)).toEqual({ 'b outputs': 10 });
  expect(losses({ 'a buildCache recent': 400 }, 30, { least: 5 })).toEqual({ 'a buildCache recent': 5 });
  expect(losses({ 'a buildCache recent': 400 }, 30, { least: 0 })).toEqual({});
});

it('takes what is just arriving only when no other project has anything else', () => {
  expect(losses({ 'a outputs arriving': 400, 'b logs recent': 10 }, 30)).toEqual({ 'b logs recent': 10 });
  expect(losses({ 'a outputs arriving': 400 }, 30)).toEqual({ 'a outputs arriving': 30 });
  expect(losses({ 'a outputs arriving': 510, 'b logs recent': 10 }, 30)).toEqual({ 'a outputs arriving': 10 });
});

it('lets a flood of uploads take only half of the store, at the cost of its own project', () => {
  const holdings = { 'a buildCache recent': 480, 'b buildCache recent': 40, 'b outputs': 480 };
  expect(losses(holdings, 30)).toEqual({ 'a buildCache recent': 20 });
  expect(losses({ ...holdings, 'a buildCache': 5 }, 30)).toEqual({ 'a buildCache': 5 });
});

it('takes replaced images after all other old content, and only as much as is needed now', () => {
  expect(losses({ 'a replacedImages last': 990, 'b outputs': 10 }, 30)).toEqual({ 'b outputs': 10 });
  expect(losses({ 'a replacedImages last': 990 }, 30, { least: 5 })).toEqual({ 'a replacedImages last': 5 });
  expect(losses({ 'a replacedImages last': 990 }, 30, { least: 0 })).toEqual({});
});

it.each(['recent', 'arriving'])('takes replaced images before %s content within half of the store', (age) => {
  const outputs = `b outputs ${age}`;
  expect(losses({ 'a replacedImages last': 500, [outputs]: 500 }, 30)).toEqual({ 'a replacedImages last': 30 });
  expect(losses({ 'a replacedImages last': 490, [outputs]: 510 }, 30)).toEqual({ [outputs]: 10 });
});

it('lets new content displace replaced images only from half of the space that lasting content leaves', () => {
  const beside = (images: number, outputs: number) =>
    losses({ 'a replacedImages last': images, 'b outputs recent': outputs }, 30, { lastingBytes: 400 });
  expect(beside(300, 300)).toEqual({ 'a replacedImages last': 30 });
  expect(beside(290, 310)).toEqual({ 'b outputs recent': 10 });
});

it('spares replaced images if the write would be refused all the same', () => {
  expect(losses({ 'a replacedImages last': 50 }, 51)).toEqual({});
  expect(losses({ 'a replacedImages last': 50, 'b logs recent': 1 }, 51)).toEqual({ 'a replacedImages last': 50 });
});

it('always finds a loss while there is one, and never takes more than is held or wanted', async () => {
  const holding = fc.record({
    project: fc.constantFrom('*', 'a', 'a/b', 'c', 'd/1/2/3/4/5/6/7/8', 'd/1/2/3/4/5/6/7/9'),
    kind: fc.constantFrom(...BLOB_KINDS, ...NAME_KINDS),
    age: fc.constantFrom<Age>('expired', 'usual', 'recent', 'arriving'),
    bytes: fc.nat(100),
  });
  const holdings = fc.uniqueArray(holding, {
    selector: ({ project, kind, age }: SpaceHolding) => project + kind + age,
  });
  await fc.assert(
    fc.property(holdings, fc.integer({ min: 1, max: 300 }), fc.nat(50), (held, bytes, quota) => {
      const chosen = chooseLosses(held, {
        bytes,
        least: bytes,
        capacityBytes: 400,
        lastingBytes: 100,
        quotas: new Map([['a', quota]]),
      });
      expect(chosen.length > 0).toBe(held.some((one) => one.bytes > 0));
      expect(chosen.filter((loss) => loss.bytes <= 0 || loss.bytes > loss.holding.bytes)).toEqual([]);
      expect(chosen.reduce((sum, loss) => sum + loss.bytes, 0)).toBeLessThanOrEqual(bytes);
    }),
  );
});
