import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import {
  ActionSchema,
  CommandSchema,
} from '../../../../../node/layers/bazel/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { specOfAction } from '../../../../../node/layers/bazel/translation/action-spec.ts';
import { digestOf } from '../../../../support/digest-of.ts';

const DIGEST = digestOf(Buffer.from('action'));

function specOf(command: MessageInitShape<typeof CommandSchema>, cacheProperties: readonly string[] = []) {
  return specOfAction(
    {
      action: create(ActionSchema),
      command: create(CommandSchema, { arguments: ['tool'], ...command }),
      args: ['tool'],
      actionDigest: DIGEST,
      inputRoot: DIGEST,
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

describe('a platform property', () => {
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
    expect([image, constraints]).toEqual([undefined, undefined]);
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
    expect([network, constraints]).toEqual([undefined, ['dockerNetwork == host', 'dockerPrivileged == true']]);
  });

  it('needs no sandbox in addition', () => {
    expect(imageWith({ isolation: 'sandbox' }).isolation).toBeUndefined();
    expect(() => imageWith({ isolation: 'process' })).toThrow('an image already isolates the job');
  });
});

describe('the property isolation', () => {
  it('runs an action in a sandbox', () => {
    const { isolation, network, constraints } = specOf(platform({ isolation: 'sandbox', network: 'none' }));
    expect([isolation, network, constraints]).toEqual(['sandbox', 'none', undefined]);
  });

  it('with another value is a label, as is what only isolated actions can have', () => {
    const { isolation, network, constraints } = specOf(
      platform({ isolation: 'strict', network: 'none', dockerUser: 'a' }),
    );
    expect([isolation, network, constraints]).toEqual([
      undefined,
      undefined,
      ['isolation == strict', 'network == none', 'dockerUser == a'],
    ]);
  });
});
