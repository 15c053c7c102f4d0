import { expect, test } from 'vitest';
import { createTryEnclosure } from '../../../../node/runner/attempts/try-enclosure.ts';
import { plainProcess } from '../../../../node/runner/isolation/plain-process.ts';
import { chooseLauncher } from '../../../../node/runner/launch/choose-launcher.ts';
import { brokenPromises, tryPromises } from '../../../../node/runner/launch/isolation-promises.ts';
import { searchProcesses } from '../../../../node/runner/processes/process-search.ts';
import { chooseMakePipe } from '../../../../node/runner/system/make-pipe.ts';
import { silent as logger, tempDataDir } from '../support.ts';

const SANDBOX = { isolation: 'sandbox', capabilities: 0n } as const;
const ISOLATED = `Seccomp_filters:\t99\nownProc: yes\napi: yes\nloopback: no\nroute: no\ndata: no\nwritable: no
Uid:\t65534\t65534\nSigBlk:\t00\nCapInh:\t00\nCapPrm:\t00\nCapAmb:\t00\nNoNewPrivs:\t1\nSeccomp:\t2
net:[1]\npid:[2]\nmnt:[3]\nipc:[4]\n`;

test('a job that starts without being isolated fails the trial', async () => {
  const launcher = await chooseLauncher({ logger }, { prefer: 'node' });
  const processes = searchProcesses({ launcher });
  const makePipe = await chooseMakePipe();
  const dependencies = { logger, launcher, processes, makePipe, remover: { remove: () => true } };
  const problem = await tryPromises(createTryEnclosure(dependencies, tempDataDir()), {
    ...SANDBOX,
    enclose: plainProcess,
  });
  expect(problem).toMatch(/machine's network, .*machine's processes, .*loopback interface, sees the data folder/);
  expect(problem).not.toContain('job API');
});

test.each([
  ['route: yes', 'has a route with --network none'],
  ['CapPrm:\t0000000000200000', 'has extra capabilities'],
  ['NoNewPrivs:\t0', 'can gain privileges'],
  ['Uid:\t0\t0', 'runs as root'],
  ['Seccomp:\t0', 'has no filter for system calls'],
  ['SigBlk:\t0000000000004000', 'starts with blocked signals'],
])('a sandbox with %j %s', (fact, broken) => {
  expect(brokenPromises(ISOLATED + fact, SANDBOX, 'none')).toEqual([broken]);
});

test('a fact that the job did not report breaks its promise', () => {
  expect(brokenPromises(ISOLATED, SANDBOX, 'none')).toEqual([]);
  for (const line of ISOLATED.trim().split('\n').slice(1)) {
    expect(brokenPromises(ISOLATED.replace(line, ''), SANDBOX, 'none'), line).toHaveLength(1);
  }
});

test('root in an image may have only the listed capabilities', () => {
  const image = { isolation: 'image', capabilities: 0b11n } as const;
  expect(brokenPromises(`${ISOLATED}Uid:\t0\nCapPrm:\t03\nCapBnd:\t03`, image, 'none')).toEqual([]);
  expect(brokenPromises(`${ISOLATED}CapBnd:\t07`, image, 'none')).toEqual(['can gain privileges']);
});
