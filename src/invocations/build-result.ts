export const BUILD_RESULT_KINDS = ['target', 'test', 'action', 'output'] as const;

/** `incomplete`: the build ended before it had a result. */
export const BUILD_RESULT_STATES = ['failed', 'timedOut', 'incomplete', 'flaky', 'succeeded', 'skipped'] as const;

/** What one event of a build says about a target, a test or an action, or what the tool printed. */
export interface BuildResult {
  readonly kind: (typeof BUILD_RESULT_KINDS)[number];
  readonly label?: string;
  readonly state?: (typeof BUILD_RESULT_STATES)[number];
  readonly text?: string;
  readonly durationMs?: number;
  readonly runs?: number;
  readonly cachedRuns?: number;
}
