import { expect, it } from 'vitest';
import { missingInJob, registeredJob, variablesInJob, workerJob } from '../../../../node/pools/nomad/worker-job.ts';
import { nomadOptions } from '../../../../src/pools/driver-settings.ts';
import { ZERO } from '../../../../src/resources/resources.ts';

const TOTAL = { ...ZERO, cpuMilli: 1500, memoryBytes: 2 ** 30, gpu: 1 };

it("reserves the machine's size on its architecture, in the image if there is one", () => {
  const Resources = { Cores: 2, MemoryMB: 1024 + 384, Devices: [{ Name: 'nvidia/gpu', Count: 1 }] };
  expect(
    workerJob('ci', { total: TOTAL, labels: { arch: 'arm64' } }, { image: 'quorate' }, 'parameterized'),
  ).toMatchObject({
    Constraints: [{ LTarget: '${attr.cpu.arch}', Operand: '=', RTarget: 'arm64' }],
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

it('takes what templates render or Nomad inserts for secrets', () => {
  const Env = { TZ: 'UTC', CACHE: '${NOMAD_ALLOC_DIR}/cache', LOGIN: '${secret.db.login}' };
  const Templates = [{ Envvars: true, EmbeddedTmpl: '{{ with secret "db" }}DB={{ .Data.url }}{{ end }}' }];
  const task = {
    DispatchPayload: { File: 'a' },
    KillSignal: '',
    KillTimeout: 0,
    Config: { image: 'a' },
    Env,
    Templates,
  };
  const job = { Stop: false, ParameterizedJob: null, TaskGroups: [{ Count: 1, Tasks: [task] }] };
  expect(variablesInJob(job)).toEqual({ plain: Object.keys(Env), secret: ['DB', 'LOGIN'], others: 'unknown' });
});

it.each([{ job: 'own', image: 'a' }, { taskDriver: 'docker' }, { taskDriver: 'exec', image: 'a' }])(
  'refuses the options %j',
  (options) => expect(nomadOptions.safeParse(options).success).toBe(false),
);
