import { describe, expect, it } from 'vitest';
import { IdleWatch } from '../../../../node/runner/output/output-watch.ts';

const size = (bytes: number) => ({ bytes, cut: [] });

describe('IdleWatch', () => {
  it('reports an attempt as idle that has written nothing since its start', () => {
    const watch = new IdleWatch(1000, 500);
    expect(watch.look(size(0), 1499)).toBe('busy');
    expect(watch.look(size(0), 1500)).toBe('idle');
  });

  it('restarts the time whenever the outputs have grown', () => {
    const watch = new IdleWatch(1000, 0);
    expect(watch.look(size(1), 900)).toBe('busy');
    expect(watch.look(size(1), 1899)).toBe('busy');
    expect(watch.look(size(2), 1950)).toBe('busy');
    expect(watch.look(size(2), 2949)).toBe('busy');
    expect(watch.look(size(2), 2950)).toBe('idle');
  });

  it('counts growth since the last check as activity, however late the check is', () => {
    const watch = new IdleWatch(1000, 0);
    expect(watch.look(size(5), 60_000)).toBe('busy');
  });

  it('counts truncated output as activity', () => {
    const watch = new IdleWatch(1000, 0);
    watch.look({ bytes: 10, cut: ['stdout'] }, 10);
    expect(watch.look({ bytes: 10, cut: ['stdout'] }, 1500)).toBe('busy');
    expect(watch.look(size(10), 2499)).toBe('busy');
    expect(watch.look(size(10), 2500)).toBe('idle');
  });
});
