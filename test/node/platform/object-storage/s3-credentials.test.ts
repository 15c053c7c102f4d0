import { expect, it } from 'vitest';
import { MachineCredentials } from '../../../../node/platform/object-storage/s3-credentials.ts';

function setUp() {
  const machine = { key: 'first' as string | null, searches: 0, now: 0 };
  const createProvider = async () => {
    const { key } = machine;
    machine.searches += 1;
    return async () => {
      if (key === null) throw new Error('the source is down');
      return { accessKeyId: key, secretAccessKey: 'secret' };
    };
  };
  return { machine, credentials: new MachineCredentials(createProvider, () => machine.now) };
}

it('searches once for all requests that were refused together, and again only after a pause', async () => {
  const { machine, credentials } = setUp();
  const first = await credentials.find();
  machine.key = 'second';
  expect(await Promise.all([credentials.replace(first), credentials.replace(first)])).toEqual([true, true]);
  expect(machine.searches).toBe(2);

  const second = await credentials.find();
  machine.key = 'third';
  expect(await credentials.replace(second)).toBe(false);
  machine.now += 60_000;
  expect(await credentials.replace(second)).toBe(true);
});

it('keeps its credentials if a search finds none', async () => {
  const { machine, credentials } = setUp();
  const first = await credentials.find();
  machine.key = null;
  expect(await credentials.replace(first)).toBe(false);
  expect(await credentials.find()).toEqual(first);
});
