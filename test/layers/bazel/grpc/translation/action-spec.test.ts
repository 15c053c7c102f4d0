import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import {
  ActionSchema,
  CommandSchema,
} from '../../../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { specOfAction } from '../../../../../layers/bazel/grpc/translation/action-spec.ts';
import { digestOf } from '../../../../support/digest-of.ts';

const DIGEST = digestOf(Buffer.from('action'));

function specOf(
  command: MessageInitShape<typeof CommandSchema>,
  cacheProperties: readonly string[] = [],
  action: MessageInitShape<typeof ActionSchema> = {},
  inputRoot = DIGEST,
) {
  return specOfAction(
    {
      action: create(ActionSchema, action),
      command: create(CommandSchema, { arguments: ['tool'], ...command }),
      args: command.arguments ?? ['tool'],
      actionDigest: DIGEST,
      inputRoot,
      instance: '',
      priority: 0,
      metadata: null,
    },
    { cacheProperties },
  );
}

const platform = (properties: Readonly<Record<string, string>>) => ({
  platform: { properties: Object.entries(properties).map(([name, value]) => ({ name, value })) },
});
const property = (name: string, value: string) => platform({ [name]: value });

it('gives no inputs to the job of an action that has nothing to prepare', () => {
  const inputsOf = (outputPaths: string[], root = digestOf(Buffer.alloc(0))) =>
    specOf({ outputPaths }, [], {}, root).inputs;
  expect(inputsOf(['out'])).toBeUndefined();
  expect(inputsOf(['bin/out'])?.folders).toEqual(['bin']);
  // The outputs are named with the function of the inputs.
  const hash = 'af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262';
  expect(inputsOf(['out'], { function: 'blake3', hash, size: 0 })?.rootDigest).toBe(`blake3:${hash}`);
});

it('gives empty inputs to an action with an image, so that it does not start in the folder of the image', () => {
  const { inputs } = specOf(property('container-image', 'docker://gcc:14'), [], {}, digestOf(Buffer.alloc(0)));
  expect(inputs?.folders).toEqual([]);
});

describe('the outputs of an action', () => {
  it('are relative to its working directory, also outside of it', () => {
    const { outputs, inputs } = specOf({ workingDirectory: 'work', outputPaths: ['../out/a.o', 'b', './c/', ''] });
    expect(outputs).toEqual(['out/a.o', 'work/b', 'work/c', 'work']);
    expect(inputs?.folders).toEqual(['out', 'work']);
  });

  it('are relative to a working directory in any form', () => {
    expect(specOf({ workingDirectory: 'a/../work/', outputPaths: ['b'] })).toMatchObject({
      workdir: 'work',
      outputs: ['work/b'],
    });
    expect(specOf({ workingDirectory: '.' }).workdir).toBeUndefined();
  });

  it('may be the whole input root, but nothing outside of it', () => {
    expect(specOf({ outputPaths: [''] }).outputs).toEqual(['.']);
    expect(() => specOf({ workingDirectory: 'work', outputPaths: ['../../a'] })).toThrow('relative path');
    expect(() => specOf({ workingDirectory: 'work', outputPaths: ['/a'] })).toThrow('relative path');
  });

  it('exist before it starts if they are declared as directories', () => {
    const declared = { outputFiles: ['a/file'], outputDirectories: ['tree.d'] };
    expect(specOf(declared).inputs?.folders).toEqual(['a', 'tree.d']);
    expect(specOf({ ...declared, outputPaths: ['b/any'] }).inputs?.folders).toEqual(['b']);
  });
});

describe('an action', () => {
  const many = (count: number) => Array.from({ length: count }, (_, n) => `n${n}`);

  it('may have more arguments, variables, outputs and properties than a job spec of the API', () => {
    const spec = specOf({
      arguments: many(5000),
      environmentVariables: many(2000).map((name) => ({ name, value: '' })),
      outputPaths: many(300).map((name) => `${name}/file`),
      platform: { properties: many(40).map((name) => ({ name, value: 'a' })) },
    });
    const lists = [spec.command, Object.keys(spec.env ?? {}), spec.outputs, spec.inputs?.folders, spec.constraints];
    expect(lists.map((list) => list?.length)).toEqual([5000, 2000, 300, 300, 40]);
  });

  it('may have the paths and the names of variables that a machine accepts', () => {
    const folder = Array.from({ length: 10 }, () => 'd'.repeat(200)).join('/');
    const file = '{a,b}'.repeat(7);
    const environmentVariables = [{ name: 'größe', value: '1' }];
    expect(specOf({ workingDirectory: folder, outputPaths: [file], environmentVariables })).toMatchObject({
      workdir: folder,
      outputs: [`${folder}/${file}`],
      env: { größe: '1' },
    });
    expect(() => specOf({ outputPaths: [`${folder}/${folder}/${folder}`] })).toThrow('at most 4096 bytes');
    expect(() => specOf({ environmentVariables: [{ name: 'a=b', value: '' }] })).toThrow('name of a variable');
  });

  it('is limited by its size', () => {
    expect(specOf({ arguments: ['x'.repeat(2 ** 21)] }).command).toHaveLength(1);
    expect(() => specOf({ arguments: ['x'.repeat(2 ** 22)] })).toThrow('at most 4194304 bytes');
  });

  it.each([
    [0n, 0, undefined],
    [0n, 1, '1ms'],
    [2n, 500_000_000, '2500ms'],
    [2n ** 31n, 0, undefined],
  ])('with a timeout of %i s and %i ns has the timeout %s', (seconds, nanos, timeout) => {
    expect(specOf({}, [], { timeout: { seconds, nanos } }).timeout).toBe(timeout);
  });

  it('with a negative timeout is refused', () => {
    expect(() => specOf({}, [], { timeout: { seconds: 0n, nanos: -1 } })).toThrow('negative');
  });
});

describe('a platform property', () => {
  it('that cannot be a label is refused by its name, unless it only separates cache entries', () => {
    const json = property('settings', '{"a": 1}');
    expect(() => specOf(json)).toThrow(/"settings".*--cache-property/);
    expect(specOf(json, ['settings']).constraints).toBeUndefined();
    const properties = Array.from({ length: 65 }, (_, n) => ({ name: `n${n}`, value: 'a' }));
    expect(() => specOf({ platform: { properties } })).toThrow('more than 64 platform properties');
  });

  it.each([
    ['Bazel or Buck2', { persistentWorkerKey: 'a1'.repeat(32), persistentWorkerProtocol: 'json' }],
    ['Pants', { JDK_SYMLINK: '.jdk' }],
    ['reclient', { 'reproxy-version': '0.185.0.db415f21', 'cache-silo': 'any "text"' }],
  ])('that %s adds by itself does not change the job', (_, properties) => {
    expect(specOf(platform(properties))).toEqual(specOf({}));
  });

  it('for a resource or the queue is not set if it is empty', () => {
    const { resources, queue } = specOf(platform({ cpu: '', memory: '', queue: '' }));
    expect(resources).toBeUndefined();
    expect(queue).toBeUndefined();
  });

  it.each([
    ['OSFamily', 'macos', 'os == darwin'],
    ['OSFamily', 'Linux', 'os == linux'],
    ['ISA', 'arm-a64', 'arch == arm64'],
    ['ISA', 'x86-64', 'arch == amd64'],
    ['Pool', 'Large', 'Pool == Large'],
  ])('%s=%s selects machines with %s', (name, value, constraint) => {
    expect(specOf(property(name, value)).constraints).toEqual([constraint]);
  });

  it('that only separates cache entries selects no machines', () => {
    expect(specOf(property('cache-silo-key', 'a'), ['cache-silo-key']).constraints).toBeUndefined();
  });
});

describe('an action with a container image', () => {
  const IMAGE = { 'container-image': 'docker://registry.example/team/gcc:13' };
  const imageWith = (more: Readonly<Record<string, string>>) => specOf(platform({ ...IMAGE, ...more }));

  it('runs in it, without its entrypoint', () => {
    const image = { name: 'registry.example/team/gcc:13', entrypoint: [] };
    expect(specOf(platform(IMAGE))).toMatchObject({ command: ['tool'], image });
    expect(specOf(property('container-image', 'gcc:13')).image).toEqual({ name: 'gcc:13', entrypoint: [] });
    expect(() => specOf(property('container-image', 'docker:///etc'))).toThrow('must be the name of an image');
  });

  it.each(['', 'none'])('%j runs in none', (value) => {
    const { image, constraints } = specOf(property('container-image', value));
    expect(image).toBeUndefined();
    expect(constraints).toBeUndefined();
  });

  it('has the network, the user and the credentials that its platform sets', () => {
    expect(imageWith({ dockerNetwork: 'off', dockerUser: 'ci' })).toMatchObject({
      network: 'none',
      image: { user: 'ci' },
    });
    expect(
      imageWith({ network: 'bridge', dockerRunAsRoot: 'true', 'container-credentials': 'registry' }),
    ).toMatchObject({
      network: 'outgoing',
      image: { user: '0', credentials: 'registry' },
    });
    expect(imageWith({ dockerRunAsRoot: 'false', dockerUser: '' }).image).toEqual(imageWith({}).image);
  });

  it('is not run without what is not supported', () => {
    const { network, constraints } = imageWith({ dockerNetwork: 'host', dockerPrivileged: 'true' });
    expect(network).toBeUndefined();
    expect(constraints).toEqual(['dockerNetwork == host', 'dockerPrivileged == true']);
  });

  it('needs no sandbox in addition', () => {
    expect(imageWith({ isolation: 'sandbox' }).isolation).toBeUndefined();
    expect(() => imageWith({ isolation: 'process' })).toThrow('an image already isolates the job');
  });
});

describe('the property isolation', () => {
  it('runs an action in a sandbox', () => {
    const { isolation, network, constraints } = specOf(platform({ isolation: 'sandbox', network: 'none' }));
    expect(isolation).toBe('sandbox');
    expect(network).toBe('none');
    expect(constraints).toBeUndefined();
  });

  it('with another value is a label, as is what only isolated actions can have', () => {
    const { isolation, network, constraints } = specOf(
      platform({ isolation: 'strict', network: 'none', dockerUser: 'a' }),
    );
    expect(isolation).toBeUndefined();
    expect(network).toBeUndefined();
    expect(constraints).toEqual(['isolation == strict', 'network == none', 'dockerUser == a']);
  });
});
