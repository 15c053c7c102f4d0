import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type ProjectAmount, Shares, withReserve } from '../../../src/base/shares.ts';

function sharesOf(...held: readonly ProjectAmount[]): Shares {
  const shares = new Shares();
  for (const [project, amount] of held) shares.add(project, amount);
  return shares;
}

/** @returns how many it got */
function takeAll(shares: Shares, limit: number, projectOf: (n: number) => string): number {
  let n = 0;
  for (; shares.hasRoom(limit, [[projectOf(n), 1]]); n += 1) shares.add(projectOf(n), 1);
  return n;
}

const projects = fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1, maxLength: 3 }).map((all) => all.join('/'));
const holdings = fc.array(fc.tuple(projects, fc.integer({ min: 1, max: 300 })), { maxLength: 8 });

describe('a limit that refuses', () => {
  it('gives the first project the limit, and each later one most of what is left of the reserve', () => {
    const shares = new Shares();
    expect(['a', 'b', 'c', 'd'].map((name) => takeAll(shares, 1000, () => name))).toEqual([1000, 200, 40, 8]);
  });

  it.each(['a', 'a/b', 'a/b/c/d/e/f/g/h/i/j'])('gives %s exactly the limit while it is alone', (project) => {
    expect(takeAll(new Shares(), 1000, () => project)).toBe(1000);
  });

  it('leaves room for others at each level, however many projects a token invents', () => {
    const shares = new Shares();
    expect(takeAll(shares, 1000, (n) => `acme/a/${n}`)).toBe(1084);
    expect(['acme/b', 'other'].map((name) => takeAll(shares, 1000, () => name))).toEqual([35, 104]);
  });

  it('lets a large project grow after another one has taken all that it can', () => {
    const shares = sharesOf(['b', 400]);
    expect(['a', 'b'].map((name) => takeAll(shares, 1000, () => name))).toEqual([680, 56]);
  });

  it('checks what several projects want together, and accepts what does not grow', () => {
    const shares = sharesOf(['a/x', 1000], ['b', 200]);
    const wanted = Array.from({ length: 46 }, (_, n): ProjectAmount => [`c/${n}`, 1]);
    expect([wanted.slice(1), wanted].map((some) => shares.hasRoom(1000, some))).toEqual([true, false]);
    const replaced = [1, -1].map((amount): ProjectAmount => ['a/x', amount]);
    expect(shares.hasRoom(1000, replaced)).toBe(true);
    expect(shares.total).toBe(1200);
  });

  it('refuses nothing below the limit, and never exceeds the reserve', async () => {
    const check = (requests: readonly ProjectAmount[]): void => {
      const shares = new Shares();
      for (const request of requests) {
        if (shares.hasRoom(500, [request])) shares.add(...request);
        else expect(shares.total + request[1]).toBeGreaterThan(500);
      }
      expect(shares.total).toBeLessThanOrEqual(withReserve(500));
    };
    await fc.assert(fc.property(holdings, check));
  });
});

describe('a limit that removes', () => {
  function lossesOf(held: readonly ProjectAmount[], limit: number): Record<string, number> {
    const surplus = sharesOf(...held).surplus(limit);
    const losses: Record<string, number> = {};
    for (const [project] of held) while (surplus.take(project)) losses[project] = (losses[project] ?? 0) + 1;
    expect(surplus.isRemoved).toBe(true);
    return losses;
  }

  it('lowers those that hold most to the same height, at each level', () => {
    const held = Object.entries({ a: 100, b: 10, 'c/x': 70, 'c/y': 5, c: 5 });
    expect([190, 180, 130].map((limit) => lossesOf(held, limit))).toEqual([{}, { a: 10 }, { a: 40, 'c/x': 20 }]);
  });

  it('removes exactly the surplus, in whatever order the projects were counted', async () => {
    const check = (held: readonly ProjectAmount[], limit: number): void => {
      const losses = lossesOf(held, limit);
      const removed = Object.values(losses).reduce((sum, loss) => sum + loss, 0);
      expect(removed).toBe(Math.max(0, sharesOf(...held).total - limit));
      expect(lossesOf(held.toReversed(), limit)).toEqual(losses);
    };
    await fc.assert(fc.property(holdings, fc.nat(1000), check));
  });
});
