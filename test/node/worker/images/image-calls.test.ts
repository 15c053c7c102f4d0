import { expect, it } from 'vitest';
import { bindEngineCall, removePodmanImage } from '../../../../node/worker/images/image-calls.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';

/** A program that fails with a message, as podman and docker do. */
const call = bindEngineCall({ executable: '/bin/sh', env: {} }, [
  '-c',
  'exec >&2; echo Trying; echo "Error: $0"; exit 125',
]);

it.each([
  'initializing source docker://127.0.0.1/app:1: reading manifest 1 in 127.0.0.1/app: manifest unknown',
  'reading manifest 1 in quay.io/team/app: unauthorized: access to the requested resource is not authorized',
  'reading manifest 1 in docker.io/team/app: errors:\ndenied: requested access to the resource is denied',
  'reading manifest 1 in example.com/app: StatusCode: 404, 404 page not found',
  'choosing an image from manifest list docker://app: no image found in manifest list for architecture s390x',
  'Error response from daemon: pull access denied for app, repository does not exist',
  'Error response from daemon: Head "http://127.0.0.1/v2/app/manifests/1": no basic auth credentials',
])('%s: no machine can pull the image', async (message) => {
  await expect(call([message])).rejects.toThrow(Rejection);
});

it.each([
  'pinging container registry 127.0.0.1:5000: Get "http://127.0.0.1:5000/v2/": connect: connection refused',
  'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?',
  'open /var/lib/containers/storage.lock: permission denied',
  'received unexpected HTTP status: 503 Service Unavailable',
  'reading manifest 1 in docker.io/library/app: toomanyrequests: You have reached your pull rate limit',
])('%s: another machine may pull the image', async (message) => {
  await expect(call([message])).rejects.toThrow(Fault);
});

it('a program that does not end in time is a fault', async () => {
  const sleep = bindEngineCall({ executable: '/bin/sleep', env: {} }, []);
  await expect(sleep(['60'], { timeoutMs: 1 })).rejects.toThrow('did not finish in time');
});

it('a program that exits with 0 when its time is over has not succeeded', async () => {
  const polite = bindEngineCall({ executable: '/bin/sh', env: {} }, [
    '-c',
    'trap "exit 0" TERM; while :; do sleep 0.05; done',
  ]);
  await expect(polite([], { timeoutMs: 200 })).rejects.toMatchObject({ code: 'timedOut' });
});

it.each([
  ['keeps its parents', 'none', ['image rm --force --no-prune id']],
  ['works with an old podman', '--no-prune', ['image rm --force --no-prune id', 'image rm --force id']],
])('the removal of an image %s', async (_, unknownFlag, expected) => {
  const calls: string[] = [];
  await removePodmanImage(async (args) => {
    calls.push(args.join(' '));
    if (args.includes(unknownFlag)) throw new Fault('diskFailed', "See 'podman image rm --help'");
    return '';
  }, 'id');
  expect(calls).toEqual(expected);
});
