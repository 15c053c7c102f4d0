import { expect, test } from 'vitest';
import { imageStopSignal } from '../../../../../node/runner/isolation/container/container.ts';

test.each([
  ['', null],
  ['SIGTERM', null],
  ['SIGQUIT', 3],
  ['int', 2],
  ['9', 9],
  ['SIGRTMIN+3', 37],
  ['RTMAX-1', 63],
  ['SIGRTMIN', 34],
])('the stop signal "%s" is %s', (stopSignal, number) => {
  expect(imageStopSignal({ stopSignal })).toBe(number);
});

test.each(['0', '65', '-1', 'SIGNOPE', 'SIGRTMIN+31'])('the stop signal %s is refused', (stopSignal) => {
  expect(() => imageStopSignal({ stopSignal })).toThrow(
    `the StopSignal of the image, "${stopSignal}", is not a signal`,
  );
});
