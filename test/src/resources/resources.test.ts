import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { demandFromSpec } from '../../../src/jobs/demand.ts';
import { toResourcesView } from '../../../src/api/views/resources-view.ts';
import { add, fits, type Resources, subtract, ZERO } from '../../../src/resources/resources.ts';

const amount = fc.nat({ max: 2 ** 40 });
const resources: fc.Arbitrary<Resources> = fc.record({
  cpuMilli: amount,
  memoryBytes: amount,
  gpu: amount,
  diskBytes: amount,
  custom: fc.dictionary(fc.constantFrom('license', 'constructor', 'x'), amount, { noNullPrototype: true }),
});

describe('demandFromSpec', () => {
  it('defaults to one processor', () => {
    expect(demandFromSpec(undefined)).toEqual({ ...ZERO, cpuMilli: 1000 });
    expect(demandFromSpec({ memory: '1GiB' })).toEqual({ ...ZERO, cpuMilli: 1000, memoryBytes: 2 ** 30 });
  });

  it('returns integers, and rounds small amounts up', () => {
    expect(demandFromSpec({ cpu: 0.1 * 3 }).cpuMilli).toBe(300);
    expect(demandFromSpec({ cpu: 0.0001 }).cpuMilli).toBe(1);
    expect(demandFromSpec({ cpu: 0 }).cpuMilli).toBe(0);
    expect(demandFromSpec({ custom: { license: 1.5 } }).custom).toEqual({ license: 1500 });
  });
});

describe('resources', () => {
  it('are unchanged after adding and subtracting the same amount', async () => {
    await fc.assert(
      fc.property(resources, resources, (a, b) => {
        const there = add(a, b);
        const back = subtract(there, b);
        expect({ ...back, custom: { ...b.custom, ...back.custom } }).toMatchObject(a);
        expect(fits(a, there)).toBe(true);
        expect(fits(b, there)).toBe(true);
      }),
    );
  });

  it('fit only when each amount does', async () => {
    await fc.assert(
      fc.property(resources, resources, (demand, free) => {
        const parts = [
          demand.cpuMilli <= free.cpuMilli,
          demand.memoryBytes <= free.memoryBytes,
          demand.gpu <= free.gpu,
          demand.diskBytes <= free.diskBytes,
          ...Object.entries(demand.custom).map(
            ([name, wanted]) => wanted <= (Object.hasOwn(free.custom, name) ? free.custom[name]! : 0),
          ),
        ];
        expect(fits(demand, free)).toBe(parts.every(Boolean));
      }),
    );
  });

  it('are shown as 0 when they are negative', () => {
    const view = toResourcesView(subtract(ZERO, { ...ZERO, cpuMilli: 500, custom: { license: 1000 } }));
    expect(view).toEqual({ cpu: 0, memory: 0, gpu: 0, disk: 0, custom: { license: 0 } });
  });
});
