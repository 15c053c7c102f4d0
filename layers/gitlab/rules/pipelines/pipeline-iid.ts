import type { Timestamp } from '../../../../src/base/time.ts';

/** The time from which `CI_PIPELINE_IID` counts seconds, so that it grows and fits into 31 bits. */
const FIRST_PIPELINE_AT = Date.UTC(2026, 0);

/**
 * Returns the `CI_PIPELINE_IID` of a new pipeline.
 * @param last that of the pipeline before it, if it is known
 */
export function nextPipelineIid(now: Timestamp, last = 0): number {
  return Math.max(Math.floor((now - FIRST_PIPELINE_AT) / 1000), last + 1);
}
