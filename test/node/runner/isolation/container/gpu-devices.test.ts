import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  type ContainerDependencies,
  createContainers,
} from '../../../../../node/runner/isolation/container/container.ts';
import { distinctGpus, findGpus, GpuAllocator } from '../../../../../node/runner/isolation/container/gpu-devices.ts';
import { configWithGpus, processWithGpus } from '../../../../../node/runner/isolation/container/gpu-edits.ts';
import { tempFolder } from '../../../server/storage/temp-folder.ts';

const HEAD = { cdiVersion: '0.7.0', kind: 'example.com/gpu' };

/** A file with the device files of each name. */
function described(driver: string, files: Record<string, readonly string[]>): string {
  const devices = Object.entries(files).map(([name, paths]) => {
    return { name, containerEdits: { deviceNodes: paths.map((path) => ({ path })) } };
  });
  return JSON.stringify({ ...HEAD, devices, containerEdits: { env: [`DRIVER=${driver}`] } });
}

async function setUp() {
  const permanent = await tempFolder();
  const generated = await tempFolder();
  const folders = [permanent, generated, join(generated, 'missing')];
  const warnings: string[] = [];
  const warn = ({ problem }: { problem: string }) => void warnings.push(problem);
  const dependencies = { logger: { warn } } as Parameters<typeof findGpus>[0];
  const find = () => distinctGpus(findGpus(dependencies, folders).named);
  return {
    warnings,
    find,
    list: () => find().map(({ name, common }) => `${name.split('=')[1]} ${common.env?.[0]?.split('=')[1]}`),
    allocator: new GpuAllocator(dependencies, folders),
    permanent: (text: string, name = 'gpus.yaml') => writeFileSync(join(permanent, name), text),
    generated: (text: string, name = 'gpus.yaml') => writeFileSync(join(generated, name), text),
  };
}

test('the later folder overrides the earlier one, also under other names of a GPU', async () => {
  const { permanent, generated, list } = await setUp();
  permanent(described('old', { 0: ['/dev/gone'], 'GPU-1': ['/dev/b'], 2: ['/dev/c'] }));
  generated(
    described('new', { all: ['/dev/a', '/dev/b'], 0: ['/dev/a'], 'GPU-0': ['/dev/a'], 1: ['/dev/b', '/dev/x'] }),
  );
  expect(list()).toEqual(['0 new', '1 new', '2 old']);
});

test.each<[string, Record<string, string[]>, string[]]>([
  ['share a file', { a: ['/dev/gpu', '/dev/a'], b: ['/dev/gpu', '/dev/b'] }, ['a x', 'b x']],
  ['have no files', { all: [], a: [], b: [] }, ['a x', 'b x']],
  ['are only described together', { all: ['/dev/dxg'] }, ['all x']],
])('finds GPUs that %s', async (_what, files, expected) => {
  const { permanent, list } = await setUp();
  permanent(described('x', files));
  expect(list()).toEqual(expected);
});

test('a name in two files of a folder is reported and not used', async () => {
  const { generated, list, warnings } = await setUp();
  generated(described('a', { 0: ['/dev/a'], 1: ['/dev/b'] }));
  generated(described('b', { 0: ['/dev/a'] }), 'other.json');
  generated('{"kind":"example.com/nic","anything":1}', 'network.json');
  expect(list()).toEqual(['1 a']);
  expect(warnings).toEqual([expect.stringMatching(/^example.com\/gpu=0 is not used/)]);
});

test.each<[string, object]>([
  ['intelRdt', { intelRdt: { closID: 'a' } }],
  ['netDevices', { netDevices: [{ hostInterfaceName: 'eth1', name: 'eth1' }] }],
  ['permissions', { deviceNodes: [{ path: '/dev/a', permissions: 'r' }] }],
  ['hookName', { hooks: [{ hookName: 'later', path: '/bin/true' }] }],
  ['future', { future: true }],
])('a file is refused for its field %s', async (field, containerEdits) => {
  const { permanent, list, warnings } = await setUp();
  permanent(JSON.stringify({ ...HEAD, devices: [{ name: 'a', containerEdits }] }));
  expect(list()).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining(field)]);
});

test('each GPU is given to one container at a time, also when its description changes', async () => {
  const { permanent, generated, allocator } = await setUp();
  expect(allocator.take(0)).toEqual([]);
  expect(allocator.take(1)).toBeNull();
  permanent(described('old', { 0: ['/dev/a'], 1: ['/dev/b'] }));
  const first = allocator.take(1) ?? [];
  generated(described('new', { 0: ['/dev/b'], 1: ['/dev/a'] }));
  expect(allocator.take(2)).toBeNull();
  expect(allocator.take(1)).toMatchObject([
    { common: { env: ['DRIVER=new'] }, own: { deviceNodes: [{ path: '/dev/b' }] } },
  ]);
  allocator.release(first);
  expect(allocator.take(1)).toMatchObject([{ name: 'example.com/gpu=1' }]);
});

test('the reason of a job with an older description, or no GPU, names the unused file and the cause', async () => {
  const { permanent, generated, allocator } = await setUp();
  permanent(described('old', { 0: ['/dev/a'] }));
  generated(JSON.stringify({ ...HEAD, devices: [{ name: '0', containerEdits: { intelRdt: {} } }] }));
  generated('kind: a\nkind: quoted\n', 'other.yaml');
  expect(allocator.take(1)).toMatchObject([{ common: { env: ['DRIVER=old'] } }]);
  expect(allocator.problems).toEqual([
    expect.stringMatching(/\/gpus.yaml is not used: .*intelRdt: is not supported$/),
    expect.stringMatching(/\/other.yaml is not used: .* at line 2, column 1$/),
  ]);
  const assignment = { spec: { command: [], resources: { gpu: 1 } }, images: {} };
  const enclose = createContainers({ gpus: allocator } as ContainerDependencies);
  expect(enclose(assignment as never, {} as never, {} as never)).toMatchObject({
    end: { reason: expect.stringMatching(/not have enough GPUs.*intelRdt/) },
  });
});

const SPECIFICATION = `
cdiVersion: 0.7.0
kind: example.com/gpu
containerEdits:
  env: [VISIBLE=void]
  additionalGids: [0, 44]
  hooks: [{ hookName: createContainer, path: /usr/bin/hook, args: [hook, ldcache], timeout: 5 }]
  mounts:
    - { hostPath: /lib/driver.so, containerPath: /opt/gpu/driver.so, options: [ro] }
    - { hostPath: tmpfs, containerPath: /opt/gpu, type: tmpfs }
    - { hostPath: /run/shared, containerPath: /dev/shm, options: [bind] }
devices:
  - { name: 0, containerEdits: { deviceNodes: [{ path: /dev/gpu0, hostPath: /dev/zero, permissions: rw }] } }
  - name: "1"
    containerEdits:
      deviceNodes: [{ path: /dev/gpu1, hostPath: /dev/full, type: b, major: 7, minor: 1, fileMode: 0660, gid: 44 }]
`;

test('a container gets all edits of its GPUs', async () => {
  const { permanent, find } = await setUp();
  permanent(SPECIFICATION);
  const user = { name: null, uid: 12, gid: 13, additionalGids: [14], home: '/' };
  const process = processWithGpus({ command: [], cwd: '/', env: { VISIBLE: 'all', A: '1' }, user }, find());
  expect(process.env).toEqual({ VISIBLE: 'void', A: '1' });
  expect(process.user.additionalGids).toEqual([14, 44]);
  const memory = { type: 'tmpfs', source: 'tmpfs', destination: '/dev/shm', options: [] };
  const plain = { process: { env: [] }, mounts: [memory], linux: {} };
  expect(configWithGpus(plain, find(), { user, deviceFiles: 'created' })).toEqual({
    process: plain.process,
    mounts: [
      { type: 'bind', source: '/run/shared', destination: '/dev/shm', options: ['bind'] },
      { ...memory, destination: '/opt/gpu' },
      { type: 'bind', source: '/lib/driver.so', destination: '/opt/gpu/driver.so', options: ['rbind', 'ro'] },
    ],
    linux: {
      devices: [
        { path: '/dev/gpu0', type: 'c', major: 1, minor: 5, fileMode: 0o666, uid: 12, gid: 13 },
        { path: '/dev/gpu1', type: 'b', major: 7, minor: 1, fileMode: 0o660, uid: 12, gid: 44 },
      ],
    },
    hooks: { createContainer: [{ path: '/usr/bin/hook', args: ['hook', 'ldcache'], timeout: 5 }] },
  });
  const { mounts, linux } = configWithGpus(plain, find(), { user, deviceFiles: 'mounted' });
  expect(mounts).toContainEqual(expect.objectContaining({ source: '/dev/zero', destination: '/dev/gpu0' }));
  expect(linux).toEqual({ devices: [] });
});

test('a container gets only an allocated GPU, under any of its names', async () => {
  const { permanent, allocator } = await setUp();
  permanent(described('new', { 0: ['/dev/a'], 1: ['/dev/b'], 'GPU-b': ['/dev/b'] }));
  const taken = ['GPU-b', '1', '7', 0].map((id) => allocator.take(1, [id])?.[0]?.name.split('=')[1]);
  expect(taken).toEqual(['GPU-b', undefined, undefined, '0']);
});
