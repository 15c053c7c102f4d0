import { createAllocator, loadLibrary } from '../../runner/index.ts';
import { asRoot, type Finding, okFinding, repair, warningFinding } from '../report/finding.ts';

/** A size larger than that of `struct timex`. Its field `modes` stays 0, so the call changes nothing. */
const TIMEX_BYTES = 512;
/** What adjtimex(2) returns while no program keeps the clock synchronised. */
const TIME_ERROR = 5;

/**
 * Checks that the clock of this machine is kept synchronised.
 * @throws Error if the kernel cannot be asked
 */
export async function checkClock(): Promise<Finding> {
  const adjtimex = (await loadLibrary()).getFunction('adjtimex', {
    return: 'i32',
    arguments: ['pointer'],
  });
  const timex = (await createAllocator())(TIMEX_BYTES);
  const state = adjtimex(timex.address);
  if (state < 0) throw new Error('this process may not ask for the state of the clock');
  if (state !== TIME_ERROR) return okFinding('clock', 'the clock is synchronised');
  const remedy = repair('turn on NTP', asRoot('timedatectl set-ntp true'));
  return warningFinding('clock', 'no program keeps the clock of this machine synchronised', remedy);
}
