import { readFileSync } from 'node:fs';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { VideoSettings } from '../../settings/android-settings.ts';
import { PULL_ROOTS } from './file-sync.ts';

// The commands that record the screen during a batch. The recorder runs on the device and has no connection to the
// worker, so the batch never waits for it, and the video is complete even after a timeout. A video consists of parts,
// each of which is the file of one run of `screenrecord`.

const PREFIX = `${PULL_ROOTS.LOCAL_TMP}/quorate-video`;

/** Before Android 14, `screenrecord` refuses a longer time. */
const LONGEST_PART_SECONDS = 180;
const HIGHEST_BIT_RATE = 200_000_000;
/** `screenrecord` uses up to this rate if none is given. */
const DEFAULT_BIT_RATE = 20_000_000;

const STOP = shellCode(readFileSync(new URL('./stop-recorder.sh', import.meta.url), 'utf8'));
const START = shellCode(readFileSync(new URL('./start-recorder.sh', import.meta.url), 'utf8'));
const SAVE = shellCode(readFileSync(new URL('./save-video.sh', import.meta.url), 'utf8'));
const RECORDER = `video=${PREFIX}\n${STOP}`;

/** A command for a device that ends the recording and removes its files. */
export const DISCARD_VIDEO = `${RECORDER}\ndiscard_video`;

/** Returns a command for a device that starts the recording in the background and ends at once. */
export function startVideo(video: VideoSettings): string {
  const { options, parts } = planOf(video);
  return `${DISCARD_VIDEO}\n${START}\nstart_recorder ${parts} ${options}`;
}

/** A script for a worker that ends the recording, saves its complete parts, and prints what went wrong. */
export const SAVE_VIDEO = `${SAVE}
save_video ${quote(RECORDER)} ${quote(PREFIX)} ${LIMITS.testVideoBytes} ${LIMITS.testVideoParts}`;

/**
 * Returns the options of `screenrecord` and the most parts to record. The number and length of the parts keep the video
 * near `testVideoBytes` on the device.
 */
function planOf({ width, height, bitsPerSecond, partSeconds }: VideoSettings): { options: string; parts: number } {
  const bitRate = Math.min(bitsPerSecond || DEFAULT_BIT_RATE, HIGHEST_BIT_RATE);
  const totalSeconds = Math.floor((8 * LIMITS.testVideoBytes) / bitRate);
  const seconds = Math.min(partSeconds || Infinity, LONGEST_PART_SECONDS, totalSeconds);
  const options = [
    ...(width > 0 && height > 0 ? [`--size ${width}x${height}`] : []),
    ...(bitsPerSecond > 0 ? [`--bit-rate ${bitRate}`] : []),
    `--time-limit ${seconds}`,
  ];
  return { options: options.join(' '), parts: Math.min(Math.floor(totalSeconds / seconds), LIMITS.testVideoParts) };
}
