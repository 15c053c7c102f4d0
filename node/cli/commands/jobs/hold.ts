import { Rejection } from '../../../../src/base/errors.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import { acquireDevices } from '../../../client/devices/acquire-devices.ts';
import { AdbRouter } from '../../../client/devices/adb-router.ts';
import { findDevicePort, HeldDevice, localSerial } from '../../../client/devices/held-device.ts';
import { LOOPBACK } from '../../../client/devices/local-forwards.ts';
import { describeEnd } from '../../../client/job-exit.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { omitUndefined, readDurationFlag } from '../../flags/flag-values.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { ActionContext } from '../../terminal/result.ts';
import type { HOLD } from './job-commands.ts';
import { runLocalCommand } from './local-command.ts';
import { readPort } from './port-forward.ts';

export const hold: Action<typeof HOLD> = async (context, { command }, options) => {
  const { devices: count, project, queue, priority, constraint } = options;
  const timeoutMs = readDurationFlag('--queue-timeout', options.queueTimeout);
  const name = shorten(`hold ${command.join(' ')}`);
  const spec = omitUndefined({ name, project, queue, priority, constraints: constraint && [...constraint] });
  const client = connect(context, options);
  await using cleanup = new AsyncDisposableStack();
  using router = new AdbRouter();
  const port = await router.listen(options.localPort === undefined ? 0 : readPort('--local-port', options.localPort));

  const devices: HeldDevice[] = [];
  const acquire = async (signal: AbortSignal): Promise<number> => {
    const onNotice = (text: string): void => note(context, `waiting: ${text}`);
    const { jobs } = cleanup.use(await acquireDevices(client, { count, spec, timeoutMs, signal, onNotice }));
    const ports = await Promise.all(jobs.map(({ id }) => findDevicePort(client, id, signal)));
    devices.push(...ports.map((one) => new HeldDevice(client, { ...one, serial: localSerial(one, ports) })));
    await router.show(devices);
    return 0;
  };
  const interruption = await untilInterrupted(context, acquire, async (exitCode) => exitCode);
  if (interruption !== 0) return interruption;

  note(context, `holding ${devices.map(({ serial }) => serial).join(', ')} at ${LOOPBACK}:${port}`);
  const finished = new AbortController();
  const allLost = new AbortController();
  const losses = Promise.all(devices.map((device) => releaseWhenLost(context, client, device, finished.signal)));
  void losses.then(() => allLost.abort());
  try {
    const env = { ...context.env, ...variablesFor(port, devices) };
    const exitCode = await runLocalCommand(context, command, { env, stop: allLost.signal });
    if (!allLost.signal.aborted) return exitCode;
    throw new Rejection('wrongState', 'the command was stopped, because all its devices were lost');
  } finally {
    finished.abort();
  }
};

/**
 * Returns the variables that point adb at the held devices. Because they name a host, adb never starts a server of its
 * own. An inherited ANDROID_SERIAL is replaced or removed, because it would not name a held device.
 */
function variablesFor(port: number, devices: readonly HeldDevice[]): CommandContext['env'] {
  const serials = devices.map(({ serial }) => serial);
  return {
    ADB_SERVER_SOCKET: `tcp:${LOOPBACK}:${port}`,
    ANDROID_ADB_SERVER_ADDRESS: LOOPBACK,
    ANDROID_ADB_SERVER_PORT: String(port),
    ANDROID_SERIAL: serials.length === 1 ? serials[0] : undefined,
    QUORATE_DEVICES: serials.join(' '),
  };
}

/** Releases the device once its job has ended or is unreachable. Returns without doing so when `finished` aborts. */
async function releaseWhenLost(
  context: ActionContext,
  { jobs }: QuorateClient,
  device: HeldDevice,
  finished: AbortSignal,
): Promise<void> {
  try {
    const job = await jobs.wait(device.job, { signal: finished });
    note(context, `lost ${device.serial}: job ${job.id} ${describeEnd(job)}`);
  } catch (error) {
    if (finished.aborted) return;
    if (!isClientError(error)) throw error;
    note(context, `lost ${device.serial}: ${error.message}`);
  }
  device.release();
}

function note({ print }: ActionContext, text: string): void {
  // A write error can be ignored here, because the stream throws it again at the next write or flush.
  print({ note: `quorate: ${plain(text)}` }).catch(() => undefined);
}
