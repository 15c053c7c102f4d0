import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { runnerLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { recover } from '../../../../node/runner/attempts/recover.ts';
import { AttemptStore } from '../../../../node/runner/folders/attempt-store.ts';
import type { Ending } from '../../../../node/runner/folders/outcome-file.ts';
import { OutcomeSlots } from '../../../../node/runner/folders/outcome-slots.ts';
import type { Remover } from '../../../../node/runner/folders/remover.ts';
import { createRetention } from '../../../../node/runner/folders/retention.ts';
import { openSilentList } from '../../../../node/runner/folders/silent-list.ts';
import { createSpareFolders } from '../../../../node/runner/folders/spare-folders.ts';
import { DEFAULT_RUNNER_OPTIONS } from '../../../../node/runner/runner-options.ts';
import type { Incarnation, JobId } from '../../../../src/base/ids.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

const FIRST = { job: randomUUID() as JobId, attempt: 1 };
const SECOND = { ...FIRST, attempt: 2 };
const SUCCESS: Ending = {
  startedAt: Date.now(),
  endedAt: Date.now(),
  end: { outcome: 'succeeded', exitCode: 0, signal: null, reason: null, usage: null, silent: true },
  incarnation: 'i1' as Incarnation,
};

const logger = pino({ level: 'silent' });
const remover = {
  remove(path) {
    rmSync(path, { recursive: true, force: true });
    return true;
  },
} as Remover;

/** @param afterStep is called after each use of the spare folders, the silent list and the slots */
function openStore(root: string, afterStep = () => {}): AttemptStore {
  const { attempts: folder, silentList, outcomes } = runnerLayout(root);
  const retention = createRetention({ remover }, { folder, limits: DEFAULT_RUNNER_OPTIONS.kept });
  const recovered = recover({ logger, remover, retention }, { folder, silentList });
  return new AttemptStore(
    {
      logger,
      remover,
      retention,
      launcher: { leftBehind: () => 'nothing' },
      spares: observe(createSpareFolders({ remover }, { folder }), afterStep),
      silentList: observe(openSilentList(silentList, { linesMax: 10 }), afterStep),
      slots: observe(new OutcomeSlots(outcomes), afterStep),
    },
    { folder, recovered },
  );
}

function observe<Part extends object>(part: Part, afterCall: () => void): Part {
  return new Proxy(part, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return (...values: unknown[]) => {
        const result: unknown = member.apply(target, values);
        afterCall();
        return result;
      };
    },
  });
}

test.each(['storeOutcome', 'storeInSlot'] as const)(
  'after %s, a crash during the reuse of the folder neither repeats the attempt nor passes on its outcome',
  async (method) => {
    const root = await tempFolder();
    const crashes = await tempFolder();
    let hasRun = false;
    const store = openStore(root, () => {
      if (hasRun) cpSync(root, join(crashes, randomUUID()), { recursive: true });
    });
    store.claim(store.locate(FIRST), 'wanted');
    hasRun = true;
    store[method](store.locate(FIRST), SUCCESS);
    store.release(FIRST);
    store.claim(store.locate(SECOND), 'wanted');
    expect(readdirSync(runnerLayout(root).attempts)).toHaveLength(1);

    expect(readdirSync(crashes).length).toBeGreaterThan(3);
    for (const crash of readdirSync(crashes)) {
      const next = openStore(join(crashes, crash));
      for (const ended of next.unconfirmed) expect(ended).toMatchObject({ key: FIRST, ending: SUCCESS });
      expect(next.claim(next.locate(FIRST), 'wanted').kind).toBe('forgotten');
    }
  },
);

test('in folders of 0.3, a padded outcome counts, and that of an earlier attempt does not', async () => {
  const root = await tempFolder();
  const earlier = openStore(root);
  const ended = earlier.locate(FIRST).layout;
  const interrupted = earlier.locate(SECOND).layout;
  const padded = JSON.stringify({ version: 1, ...SUCCESS }).padEnd(1024);
  for (const layout of [ended, interrupted]) mkdirSync(layout.root);
  writeFileSync(ended.outcome, padded);
  writeFileSync(join(interrupted.root, 'unused'), padded);

  expect(openStore(root).unconfirmed).toMatchObject([{ key: FIRST, ending: SUCCESS }]);
  expect(existsSync(interrupted.forgotten)).toBe(true);
});
