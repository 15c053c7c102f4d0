import { z } from 'zod';
import type { ScreenRecording } from '../settings/android-settings.ts';
import { flag, text, integerSchema } from './fields.ts';

const SECONDS_IN = {
  NANOSECONDS: 1e-9,
  MICROSECONDS: 1e-6,
  MILLISECONDS: 1e-3,
  SECONDS: 1,
  MINUTES: 60,
  HOURS: 60 * 60,
  DAYS: 24 * 60 * 60,
} as const;
const LARGEST_INT = 2 ** 31 - 1;

const amount = integerSchema(0, LARGEST_INT);
const videoConfiguration = z.object({
  enabled: flag.default(true),
  width: amount.default(720),
  height: amount.default(1280),
  bitrateMbps: amount.default(1),
  timeLimit: integerSchema(0).default(180),
  timeLimitUnits: z.enum(Object.keys(SECONDS_IN) as (keyof typeof SECONDS_IN)[]).default('SECONDS'),
});

/** The section `screenRecordConfiguration`, with the defaults of Marathon and its choice of a recorder. */
export const screenRecordingSchema = z
  .object({
    preferableRecorderType: text
      .toUpperCase()
      .pipe(z.enum(['VIDEO', 'SCREENSHOT']))
      .default('VIDEO'),
    videoConfiguration: videoConfiguration.prefault({}),
    screenshotConfiguration: z.object({ enabled: flag.default(true) }).prefault({}),
  })
  .transform(({ preferableRecorderType, videoConfiguration: video, screenshotConfiguration }): ScreenRecording => {
    if (screenshotConfiguration.enabled && (preferableRecorderType === 'SCREENSHOT' || !video.enabled))
      return { kind: 'animation' };
    if (!video.enabled) return { kind: 'off' };
    return {
      kind: 'video',
      width: video.width,
      height: video.height,
      bitsPerSecond: video.bitrateMbps * 1_000_000,
      partSeconds: Math.ceil(video.timeLimit * SECONDS_IN[video.timeLimitUnits]),
    };
  });
