import { pino } from 'pino';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { EngineCheck } from '../../../../node/worker/images/engine-check.ts';
import { MachineOffer, type MachineOfferOptions } from '../../../../node/worker/machine/machine-offer.ts';
import { ISOLATIONS } from '../../../../src/jobs/isolation.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';

const ALL = { isolations: ISOLATIONS, missing: {} };
const LONG_MS = 10 * 60_000;

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

function setUp(options: MachineOfferOptions) {
  const logger = pino({ level: 'silent' });
  const warnings = new NodeWarnings(logger);
  const tryEngine = vi.fn(async (): Promise<void> => undefined);
  const engine = new EngineCheck(tryEngine);
  const offer = new MachineOffer({ engine, warnings, logger }, options);
  const offered: boolean[] = [];
  offer.onChange(({ isolations }) => offered.push(isolations.includes('image')));
  return { offer, engine, tryEngine, offered, warnings };
}

it('offers images only while their engine works, and tries it again', async () => {
  const { offer, engine, tryEngine, offered, warnings } = setUp({
    isolations: ISOLATIONS,
    namedIsolations: ISOLATIONS,
  });
  tryEngine.mockRejectedValueOnce(new Error('no daemon'));
  expect(offer.review(ALL, LATEST_LEVEL)).toMatchObject({ isolations: ['process', 'sandbox'], missing: {} });
  await vi.advanceTimersByTimeAsync(0);
  const detail = '--isolation image is not offered: images cannot be stored: no daemon';
  expect(offered).toEqual([false]);
  expect(warnings.list()).toEqual([{ code: 'isolationMissing', detail }]);
  await vi.advanceTimersByTimeAsync(LONG_MS);
  expect(offered).toEqual([false, true]);
  expect(warnings.list()).toEqual([]);
  tryEngine.mockRejectedValue(new Error('no daemon'));
  engine.recheck();
  await vi.advanceTimersByTimeAsync(0);
  expect(offered).toEqual([false, true, false]);
});

it('does not try the engine where no container could start, and warns only about what was asked for', async () => {
  const offered = {
    isolations: ['process'],
    missing: { sandbox: 'install bubblewrap', image: 'install crun' },
  } as const;
  const usual = setUp({ isolations: ISOLATIONS, namedIsolations: [] });
  const named = setUp({ isolations: ['process', 'sandbox'], namedIsolations: ['process', 'sandbox'] });
  for (const { offer } of [usual, named]) offer.review(offered, LATEST_LEVEL);
  await vi.advanceTimersByTimeAsync(LONG_MS);
  expect(usual.tryEngine).not.toHaveBeenCalled();
  expect(usual.warnings.list()).toEqual([]);
  expect(named.warnings.list()).toMatchObject([{ detail: '--isolation sandbox is not offered: install bubblewrap' }]);
});

it('warns about what the current runner process cannot do', () => {
  const { offer, warnings } = setUp({ isolations: ['process'], namedIsolations: [] });
  offer.review(ALL, LATEST_LEVEL - 1);
  expect(warnings.list()).toMatchObject([{ code: 'runnerOutdated' }]);
  offer.review({ ...ALL, unenforced: 'no control groups' }, LATEST_LEVEL);
  expect(warnings.list()).toEqual([{ code: 'limitsNotEnforced', detail: 'no control groups' }]);
});

it('offers privileged services only where they are allowed and can run', () => {
  const options = { isolations: ISOLATIONS, namedIsolations: [] };
  const { offer, warnings } = setUp({ ...options, privileged: true });
  expect(setUp(options).offer.review(ALL, LATEST_LEVEL).privileged).toBeUndefined();
  expect(offer.review(ALL, LATEST_LEVEL).privileged).toBe(true);
  expect(offer.review(ALL, 3).privileged).toBeUndefined();
  expect(offer.review({ ...ALL, unenforced: 'no groups' }, LATEST_LEVEL).privileged).toBeUndefined();
  expect(warnings.list()).toContainEqual({
    code: 'isolationMissing',
    detail: '--privileged is not offered: no groups',
  });
});
