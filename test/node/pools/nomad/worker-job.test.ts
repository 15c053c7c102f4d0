import { expect, it } from 'vitest';
import { missingInJob, registeredJob, workerJob } from '../../../../node/pools/nomad/worker-job.ts';
import { nomadOptions } from '../../../../src/pools/drivers/nomad.ts';
import { ZERO } from '../../../../src/resources/resources.ts';

const TOTAL = { ...ZERO, cpuMilli: 1500, memoryBytes: 2 ** 30, gpu: 1 };

it("reserves the machine's size, in the image if there is one", () => {
  const Resources = { Cores: 2, MemoryMB: 1024, Devices: [{ Name: 'nvidia/gpu', Count: 1 }] };
  expect(workerJob('ci', TOTAL, { image: 'quorate' }, 'parameterized')).toMatchObject({
    TaskGroups: [{ Tasks: [{ Driver: 'docker', Config: { image: 'quorate' }, Resources }] }],
  });
});

it("names all that a job with Nomad's defaults lacks", () => {
  const task = { DispatchPayload: { File: 'a' }, RestartPolicy: { Attempts: 3 }, KillSignal: '', KillTimeout: 5e9 };
  const job = registeredJob.parse({
    Stop: false,
    ParameterizedJob: { Payload: 'optional' },
    TaskGroups: [{ Count: 1, ReschedulePolicy: { Attempts: 1 }, Tasks: [task] }],
  });
  const blocks = missingInJob(job).map((need) => need.split(' ')[0]);
  expect(blocks).toEqual(['meta_required', 'restart', 'reschedule', 'kill_timeout']);
});

it.each([{ job: 'own', image: 'a' }, { taskDriver: 'docker' }, { taskDriver: 'exec', image: 'a' }])(
  'refuses the options %j',
  (options) => expect(nomadOptions.safeParse(options).success).toBe(false),
);
