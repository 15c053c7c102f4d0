import { quote } from '../../../src/base/text.ts';
import type { Ec2Options } from '../../../src/pools/driver-settings.ts';
import { EngineError, type MachineRequest } from '../driver.ts';
import { FIND_SCOPE, workerScript } from '../worker-script.ts';

/** EC2's limit on the size of user data before base64 encoding. */
const USER_DATA_BYTES = 16 * 1024;

/**
 * Returns the script that runs the set-up and the worker, and then powers off, which terminates the instance. Both run
 * in another shell, so that no syntax error, `exit`, `exec` or `trap` of the set-up can prevent the power-off. A
 * watchdog ends a set-up that hangs, since the cluster may be gone.
 */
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
  const script = [
    '#!/bin/sh',
    "trap 'poweroff || poweroff -f' EXIT",
    // A worker in a systemd scope gets its own TERM, and a second would end it at once, so TERM is forwarded only
    // without a scope.
    `trap '[ -n "$quorate_scope" ] || kill "$!"; wait "$!"; exit' HUP INT TERM`,
    'trap exit ALRM',
    // cloud-init does not set HOME.
    'export HOME="${HOME:-/root}"',
    `(sleep ${Math.ceil(startTimeoutMs / 1000)} && kill -s ALRM $$) >/dev/null 2>&1 &`,
    'quorate_watchdog=$!',
    FIND_SCOPE,
    // The set-up must not read the rest of the script as its input.
    `printf 'quorate_watchdog=%s; {\\n%s} </dev/null' "$quorate_watchdog" ${quote(worker)} | $quorate_scope /bin/sh &`,
    'wait "$!"',
    '',
  ].join('\n');
  const bytes = Buffer.byteLength(script);
  if (bytes <= USER_DATA_BYTES) return script;
  throw new EngineError(
    'refused',
    `the user data has ${bytes} bytes, and EC2 accepts ${USER_DATA_BYTES}: shorten setup or ca`,
  );
}
