import { readFileSync } from 'node:fs';
import { shellCode } from '../../../src/base/shell-code.ts';
import { quote } from '../../../src/base/text.ts';
import type { Ec2Options } from '../../../src/pools/driver-settings.ts';
import { EngineError, type MachineRequest } from '../driver.ts';
import { SCOPE_FUNCTION, workerScript } from '../worker-script.ts';

/** EC2's limit on the size of user data before base64 encoding. */
const USER_DATA_BYTES = 16 * 1024;
const RUN_INSTANCE = shellCode(readFileSync(new URL('./run-instance.sh', import.meta.url), 'utf8'));

/** Returns the script that runs the set-up and the worker, and then powers off, which terminates the instance. */
export function userData(
  request: MachineRequest,
  { setup = '', program = ['quorate'] }: Ec2Options,
  startTimeoutMs: number,
): string {
  // The flag is passed even without the option `spot`, because a launch template may ask for a spot instance.
  const workerArguments = [...request.workerArguments, '--spot', 'aws'];
  // The data folder is not in /tmp, which some images keep in memory.
  const worker = workerScript(
    { ...request, workerArguments },
    {
      program,
      setup: `${setup}\nkill "$quorate_watchdog" 2>/dev/null || :`,
      variables: { others: 'image' },
      dataFolder: '/var/lib/quorate-worker',
    },
  );
  const call = `quorate_run_instance ${Math.ceil(startTimeoutMs / 1000)} ${quote(worker)}`;
  const script = ['#!/bin/sh', SCOPE_FUNCTION, RUN_INSTANCE, call, ''].join('\n');
  const bytes = Buffer.byteLength(script);
  if (bytes <= USER_DATA_BYTES) return script;
  throw new EngineError(
    'refused',
    `the user data has ${bytes} bytes, and EC2 accepts ${USER_DATA_BYTES}: shorten setup or ca`,
  );
}
