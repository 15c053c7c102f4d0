import { LIMITS } from '../../../../../src/base/limits.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { VideoSettings } from '../../settings/android-settings.ts';
import { PULL_ROOTS } from './file-sync.ts';

// The commands that record the screen during a batch. The recorder runs on the device and has no connection to the
// worker, so the batch never waits for it, and the video is complete even after a timeout. A video consists of parts,
// each of which is the file of one run of `screenrecord`.

const PREFIX = `${PULL_ROOTS.LOCAL_TMP}/quorate-video`;
/** The files of the recorder, as words for the shell of a device. */
const FILES = {
  /** Another part begins only while this file exists. */
  wanted: `${PREFIX}.wanted`,
  /** This file exists until the last part has ended. */
  busy: `${PREFIX}.busy`,
  pid: `${PREFIX}.pid`,
  log: `${PREFIX}.log`,
  /** Each complete part has a line with its size. */
  sizes: `${PREFIX}.sizes`,
} as const;

/** Before Android 14, `screenrecord` refuses a longer time. */
const LONGEST_PART_SECONDS = 180;
const HIGHEST_BIT_RATE = 200_000_000;
/** `screenrecord` uses up to this rate if none is given. */
const DEFAULT_BIT_RATE = 20_000_000;
const STOP_CHECKS = 50;
const STOP_PAUSE_SECONDS = 0.2;

/**
 * Defines `signal_recorder`. It checks the name of the process, because after a restart of the device the pid may
 * belong to another one.
 */
const SIGNAL = `signal_recorder() { read pid <${FILES.pid} && grep -q screenrecord /proc/$pid/cmdline && kill -$1 $pid; }`;

/**
 * Stops the recorder. `screenrecord` writes the index of its file after SIGINT. The signal is repeated, because the
 * program may not have installed its handler yet, and a background process without that handler ignores SIGINT.
 */
const STOP = `${SIGNAL}; rm -f ${FILES.wanted}; checks=0
while [ -e ${FILES.busy} ] && [ $((checks += 1)) -le ${STOP_CHECKS} ]; do signal_recorder 2; sleep ${STOP_PAUSE_SECONDS}; done
if [ -e ${FILES.busy} ]; then signal_recorder 9; echo 'screenrecord did not stop' >>${FILES.log}; fi`;

/** A command for a device that ends the recording and removes its files. */
export const DISCARD_VIDEO = `{ ${STOP}; rm -f ${PREFIX}.*; } >/dev/null 2>&1`;

/** Returns a command for a device that starts the recording in the background and ends at once. */
export function startVideo(video: VideoSettings): string {
  const { options, parts } = planOf(video);
  const file = `${PREFIX}.$part.mp4`;
  return `${DISCARD_VIDEO}
trap '' HUP; : >${FILES.wanted}; : >${FILES.busy}; part=0
{
  while [ $((part += 1)) -le ${parts} ]; do
    screenrecord ${options} ${file} &
    echo $! >${FILES.pid}
    wait $! || { echo "(exit code $?)"; break; }
    wc -c <${file} >>${FILES.sizes}
    [ -e ${FILES.wanted} ] || break
  done
  [ $part -le ${parts} ] || echo 'the end of a long batch is missing (testVideoBytes, testVideoParts)'
  rm -f ${FILES.busy}
} </dev/null >${FILES.log} 2>&1 &`;
}

/** A script for a worker that ends the recording, saves its complete parts, and prints what went wrong. */
export const SAVE_VIDEO = `ask() { adb shell "$1" </dev/null 2>&1 | head -c 4096 | tr -d '\\r'; }
sizes=$(ask ${quote(`{ ${STOP}; cat <${FILES.sizes}; } 2>/dev/null`)})
problem=$(ask ${quote(`cat <${FILES.log}`)})
part=0 room=${LIMITS.testVideoBytes}
set -f
for size in $sizes; do
  [ $((part += 1)) -le ${LIMITS.testVideoParts} ] || break
  file=$QUORATE_TEST_OUT/video-$part.mp4
  adb exec-out ${quote(`cat <${PREFIX}.`)}$part.mp4 </dev/null | head -c $room >"$file"
  received=$(($(wc -c <"$file")))
  room=$((room - received))
  [ "$received" != "$size" ] || [ "$size" = 0 ] || continue
  rm -f "$file"
  problem='a part is empty, was cut off, or is too large (testVideoBytes)'
  break
done
ask ${quote(DISCARD_VIDEO)} >/dev/null
[ $part -gt 0 ] || problem=\${problem:-the device has recorded nothing}
[ -z "$problem" ] || { printf %s "$problem" | tr '\\n' ' '; exit 1; }`;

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
