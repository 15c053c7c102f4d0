import { readFileSync } from 'node:fs';

/** The flags of a node that concern its jobs, each with the number of its values. */
const OF_JOBS: Readonly<Record<string, number>> = {
  '--cpu': 1,
  '--gpu': 1,
  '--memory': 1,
  '--resource': 1,
  '--device': 1,
  '--adb-server': 1,
  '--label': 1,
  '--isolation': 1,
  '--sandbox-path': 1,
  '--job-user': 1,
  '--privileged': 0,
  '--no-exec': 0,
};

/** Divides the flags of a node with a runner between a member without one and a worker. */
export function splitFlags(flags: readonly string[]): {
  readonly member: readonly string[];
  readonly worker: readonly string[];
} {
  const member = ['--no-runner'];
  const worker: string[] = [];
  for (const rest = [...flags]; rest[0] !== undefined;) {
    if (rest[0] === '--config') rest.splice(0, 2, ...devicesIn(rest[1] ?? ''));
    const values = OF_JOBS[rest[0]];
    if (rest[0] === '--log-level') worker.push(...rest.slice(0, 2));
    (values === undefined ? member : worker).push(...rest.splice(0, 1 + (values ?? 0)));
  }
  return { member, worker };
}

/** A worker reads no file with settings. */
function devicesIn(config: string): readonly string[] {
  const { devices, ...others } = JSON.parse(readFileSync(config, 'utf8')) as { readonly devices: readonly string[] };
  if (Object.keys(others).length > 0) throw new Error(`${config}: only devices are passed to a worker`);
  return devices.flatMap((device) => ['--device', device]);
}
