import { expect, it } from 'vitest';
import { prepareBwrap } from '../../../../../node/runner/isolation/sandbox/sandbox.ts';
import type { MakeMemoryFile, MemoryFile } from '../../../../../node/runner/system/memory-file.ts';

function prepareWith(makeMemoryFile: MakeMemoryFile, processLimit: number | null = null) {
  const nothing = () => undefined;
  const enter = (all: readonly string[]) => all;
  const start = <Result>(launch: () => Result) => launch();
  const network = { api: null, files: [], enter, start, opened: nothing, release: nothing };
  const program = { command: ['x'], env: {}, cwd: '/', stdin: '/dev/null', before: [], options: [] };
  return prepareBwrap(
    {
      executable: 'bwrap',
      system: () => expect.fail('it has its options'),
      seccomp: fileWith(''),
      makeMemoryFile,
      openOwner: () => expect.fail('nothing enters it'),
      networks: { take: () => expect.fail('it has a network') },
      account: null,
    },
    {
      ...program,
      processLimit,
      whyNotFound: () => 'it is hidden',
      network: { ...network, problem: () => null, startInside: () => null, end: nothing },
    },
    { outputs: '' },
  );
}

function fileWith(text: string): MemoryFile {
  return { path: '/dev/null', read: () => text, close: () => undefined };
}

function failureWith(output: string, processLimit: number | null = null) {
  return prepareWith(() => fileWith(output), processLimit).failure?.();
}

it('blames the machine for a sandbox that could not be created, and the job for what its program did', () => {
  const ofMachine = { outcome: 'lost', causedBy: 'machine' };
  expect(failureWith('its network could not be made\n')).toMatchObject(ofMachine);
  expect(failureWith('{ "child-pid": 7 }\nbwrap: Creating new namespace failed\n')).toMatchObject(ofMachine);
  expect(failureWith('{ "child-pid": 7 }\nbwrap: execvp x: Argument list too long\n')).toContain('too long');
  expect(failureWith('{ "child-pid": 7 }\n{ "exit-code": 1 }\n')).toBe(null);
  expect(failureWith('{ "child-pid": 7 }\n{ "exit-code": 127 }\n')).toBe('it is hidden');
});

it.each([
  "bwrap: Can't fork for pid 1: Resource temporarily unavailable\n",
  'bwrap: Creating new namespace failed: Resource temporarily unavailable\n',
  '/bin/sh: 7: Cannot fork\n',
])('blames a low limit on processes, and otherwise the machine, for %j', (output) => {
  expect(failureWith(output, 2)).toBe('its limit of 2 processes is too low to start a sandbox');
  expect(failureWith(output, 1000)).toMatchObject({ causedBy: 'machine' });
  expect(failureWith(output)).toMatchObject({ causedBy: 'machine' });
});

it('leaves no file open when some cannot be created', () => {
  const open = new Set<MemoryFile>();
  const makeOnlyOne = () => {
    if (open.size === 1) throw new Error('too many open files');
    const file = { ...fileWith(''), close: () => void open.delete(file) };
    open.add(file);
    return file;
  };
  expect(() => prepareWith(makeOnlyOne)).toThrow('too many open files');
  expect(open.size).toBe(0);
});
