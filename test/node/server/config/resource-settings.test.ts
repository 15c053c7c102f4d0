import { expect, it } from 'vitest';
import { checkEnvironment, checkFlags } from '../../../../node/server/config/sources.ts';
import { deviceLabels, devicesOf } from '../../../../src/resources/devices.ts';

it('reads resources, and devices whose labels clients can list', async () => {
  const {
    settings: { devices = [], resources },
  } = await checkEnvironment({
    QUORATE_DEVICE: 'android, model=Pixel 8,x=a=b,env.S=1; ios,env.U=2; android,env.S=3',
    QUORATE_RESOURCE: 'license=4,db=0.5',
  });
  expect(resources).toEqual({ license: 4, db: 0.5 });
  expect(devices.map(({ env }) => env)).toEqual([{ S: '1' }, { U: '2' }, { S: '3' }]);
  expect(devicesOf(deviceLabels(devices), 'android')).toEqual([{ model: 'Pixel 8', x: 'a=b' }, {}]);
});

it.each(['android', 'abi=x,env.S=1', 'a,env.S=', 'a,env.S=1,2', 'a,env.S=1,env.S=2', 'a,env.=1'])(
  'rejects the device %s',
  async (device) => {
    await expect(checkFlags({ devices: [device] })).rejects.toThrow('--device must be a kind, labels and');
  },
);

it.each([
  [{ devices: ['a,env.S=1,env.T=2', 'b,env.T=2,env.S=1'] }, 'must have different variables for each device'],
  [{ devices: [`a,env.S=${'x'.repeat(1024)}`] }, '(deviceLength)'],
  [{ devices: Array.from({ length: 65 }, (_, at) => `a,env.S=${at}`) }, 'at most 64 devices'],
  [{ resources: { license: 'many' } }, '--resource license must be a positive number'],
])('rejects invalid declarations (%#)', async (flags, message) => {
  await expect(checkFlags(flags)).rejects.toThrow(message);
});
