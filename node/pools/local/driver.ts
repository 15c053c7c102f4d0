import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { getCompileCacheDir } from 'node:module';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { errorMessage } from '../../../src/base/errors.ts';
import { howShown, identifyProcess, shownFolders } from '../../runner/index.ts';
import { type Driver, type DriverContext, EngineError, type MachineRequest } from '../driver.ts';
import type { LocalEngine } from '../engines.ts';
import { workerScript } from '../worker-script.ts';
import { MachineFolders } from './machine-folders.ts';

/**
 * The variables that a worker inherits. The member's other variables may hold credentials, or settings that are not
 * meant for a worker.
 */
const PASSED_VARIABLES =
  /^(PATH|HOME|USER|LOGNAME|LANG|LC_\w+|TZ|XDG_RUNTIME_DIR|NODE_EXTRA_CA_CERTS|(HTTPS?|NO)_PROXY)$/i;

/** The variables that select GPUs. A worker inherits them, so that it uses no GPU that the member may not use. */
const GPU_VARIABLES = /_VISIBLE_DEVICES$|^(CUDA_DEVICE_ORDER|GPU_DEVICE_ORDINAL|ZE_AFFINITY_MASK)$/;

/** Workers that end with this process. They outlast their driver, which is replaced when its pool changes. */
const dependent = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of dependent) child.kill('SIGTERM');
});

/**
 * Opens a driver whose machines are worker processes on this member. Each has a session of its own, so it outlives a
 * crash of the member.
 */
export function openDriver({ engine, folder, settings }: DriverContext<object, LocalEngine>): Driver {
  const folders = new MachineFolders(folder);
  const program = engine.program ?? [
    process.execPath,
    '--disable-sigusr1',
    '--disable-warning=ExperimentalWarning',
    process.argv[1] ?? '',
  ];

  /**
   * Throws if sandboxes would see the member's data folder. A worker hides only its own data folder from sandboxes, not
   * the member's data folder that contains it.
   */
  function expectHiddenData(): void {
    if (process.platform !== 'linux') return;
    const shown = shownFolders({ user: 'node', dataDir: join(folder, 'machines'), added: [] });
    if (howShown(shown, folder) !== 'itself' || settings.machine.declared?.isolation?.includes('sandbox') === false)
      return;
    const advice = 'move it, for example to /var/lib, or set machine.isolation without sandbox';
    throw new EngineError('refused', `sandboxes would see the data folder of this member: ${advice}`);
  }

  async function launch(request: MachineRequest, path: string, log: number): Promise<void> {
    const passed = Object.entries(process.env).filter(
      ([name]) => PASSED_VARIABLES.test(name) || GPU_VARIABLES.test(name),
    );
    const child = spawn('/bin/sh', [], {
      cwd: path,
      env: { ...Object.fromEntries(passed), NODE_COMPILE_CACHE: getCompileCacheDir(), TMPDIR: path },
      detached: true,
      stdio: ['pipe', log, log],
    });
    await once(child, 'spawn');
    child.unref();
    if (engine.endWithMember) dependent.add(child.once('exit', () => dependent.delete(child)));
    // If the shell has died, `list` reports it.
    child.stdin?.on('error', () => {});
    try {
      // The shell waits for its script, so no worker ever runs without this record.
      await folders.record(request.name, identifyProcess(child.pid ?? 0));
      child.stdin?.write(workerScript(request, { program }));
    } finally {
      child.stdin?.end();
    }
  }

  return {
    isOnMember: true,
    async check() {
      expectHiddenData();
      const cpu = (settings.machine.total.cpuMilli / 1000) * settings.max;
      const sentence = `Its machines are processes on this member, which has ${availableParallelism()} processors`;
      return `${sentence}; together they would offer up to ${cpu}.`;
    },
    async start(request) {
      expectHiddenData();
      await folders.create(request.name, (path, log) => launch(request, path, log)).catch(failAs('refused'));
      return { id: request.name };
    },
    list: () => folders.list().catch(failAs('unreachable')),
    stop: ({ id }, signal) => folders.remove(id, signal).catch(failAs('unreachable')),
  };
}

function failAs(kind: EngineError['kind']): (cause: unknown) => never {
  return (cause) => {
    throw new EngineError(kind, errorMessage(cause), { cause });
  };
}
