import { expect, it } from 'vitest';
import { imageFrom } from '../../../../node/worker/images/inspected-image.ts';

it('only TCP ports count', () => {
  const ExposedPorts = { '80': {}, '53/udp': {}, '9/sctp': {}, '8000-8010/tcp': {}, http: {} };
  expect(imageFrom({ Id: 'a', Config: { ExposedPorts } }, []).ports).toEqual([80, 8000]);
});

it('fields that are set but not applied are named, as podman and docker print them', () => {
  const Healthcheck = { Test: ['CMD', 'true'] };
  expect(imageFrom({ Id: 'a', Config: { Labels: { a: 'b' } }, Healthcheck }, []).ignored).toEqual(['Healthcheck']);
  const Config = { Healthcheck, StopTimeout: 30, Hostname: '', Tty: false, OnBuild: null, StopSignal: 'SIGINT' };
  expect(imageFrom({ Id: 'a', Config }, []).ignored).toEqual(['Healthcheck', 'StopTimeout']);
});

it('a check that is switched off is not named, nor what docker commit has copied from a container', () => {
  const Config = { Healthcheck: { Test: ['NONE'] }, Hostname: '3f1c', AttachStdout: true, Tty: true };
  expect(imageFrom({ Id: 'a', Config }, []).ignored).toEqual([]);
});
