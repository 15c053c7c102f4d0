import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { findGpus, GpuPool, withGpus } from '../../../../../node/runner/isolation/container/gpu-devices.ts';

const SPECIFICATION = `
cdiVersion: 0.5.0
kind: example.com/gpu
containerEdits:
  env: [ALL=1]
  deviceNodes: [{ path: /dev/control, hostPath: /dev/full }]
  hooks: [{ hookName: createContainer, path: /usr/bin/hook, args: [hook, ldcache] }]
  mounts: [{ hostPath: /usr/lib/driver.so, containerPath: /usr/lib/driver.so, options: [ro] }]
devices:
  - { name: "0", containerEdits: { deviceNodes: [{ path: /dev/gpu0, hostPath: /dev/zero }] } }
  - { name: GPU-1234, containerEdits: { deviceNodes: [{ path: /dev/gpu0, hostPath: /dev/zero }] } }
  - { name: "1", containerEdits: { deviceNodes: [{ path: /dev/gpu1, hostPath: /dev/zero }] } }
  - { name: all, containerEdits: { deviceNodes: [{ path: /dev/gpu0 }, { path: /dev/gpu1 }] } }
`;

test('each GPU is given to one container at a time, with the edits of its CDI specification', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-cdi-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'gpus.yaml'), SPECIFICATION);
  writeFileSync(join(folder, 'broken.json'), '{"kind":');
  writeFileSync(join(folder, 'network.json'), '{"kind":"example.com/nic","devices":[]}');
  const found = await findGpus({ logger: pino({ level: 'silent' }) }, [folder, join(folder, 'missing')]);
  expect(found.map(({ name }) => name)).toEqual(['example.com/gpu=0', 'example.com/gpu=1']);
  const pool = new GpuPool(found);
  const first = pool.take(1) ?? [];
  expect([pool.take(2), pool.take(0)]).toEqual([null, []]);
  pool.release(first);
  const both = pool.take(2) ?? [];
  const config = withGpus({ process: { env: ['A=1'] }, mounts: [], linux: { namespaces: [] } }, both);
  const node = { type: 'c', major: 1, minor: 5, fileMode: 0o666, uid: 0, gid: 0 };
  expect(config).toEqual({
    process: { env: ['A=1', 'ALL=1'] },
    mounts: [{ type: 'bind', source: '/usr/lib/driver.so', destination: '/usr/lib/driver.so', options: ['ro'] }],
    linux: {
      namespaces: [],
      devices: expect.arrayContaining([
        { ...node, path: '/dev/control', minor: 7 },
        { ...node, path: '/dev/gpu0' },
        { ...node, path: '/dev/gpu1' },
      ]),
    },
    hooks: { createContainer: [{ path: '/usr/bin/hook', args: ['hook', 'ldcache'] }] },
  });
});
