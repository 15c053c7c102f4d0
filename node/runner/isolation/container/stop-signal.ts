import { constants } from 'node:os';
import { Rejection } from '../../../../src/base/errors.ts';
import { shorten } from '../../../../src/base/shorten.ts';
import type { ContainerImage } from '../../protocol/container-image.ts';

/** As glibc and container engines number the real-time signals. */
const [RTMIN, RTMAX] = [34, 64];

/**
 * The number of the signal that an image wants instead of TERM, or null.
 * @throws Rejection `invalidRequest`
 */
export function stopSignalOf({ stopSignal = '' }: Pick<ContainerImage, 'stopSignal'>): number | null {
  if (stopSignal === '') return null;
  const number = numberOf(stopSignal.toUpperCase().replace(/^SIG/, ''));
  if (number >= 1 && number <= RTMAX) return number === constants.signals.SIGTERM ? null : number;
  const text = `the StopSignal of the image, "${shorten(stopSignal)}", is not a signal`;
  throw new Rejection('invalidRequest', text, { field: 'image' });
}

/** NaN if the name is unknown. */
function numberOf(name: string): number {
  if (/^\d+$/.test(name)) return Number(name);
  if (/^RTMIN(\+\d+)?$/.test(name)) return RTMIN + Number(name.slice('RTMIN'.length));
  if (/^RTMAX(-\d+)?$/.test(name)) return RTMAX + Number(name.slice('RTMAX'.length));
  return constants.signals[`SIG${name}` as NodeJS.Signals] ?? NaN;
}
