// This file exports what the commands of layers need to implement their actions.
export { connect, nodeAddresses } from './flags/connect.ts';
export { omitUndefined, readDurationFlag } from './flags/flag-values.ts';
export { readSecretValue } from './flags/read-value.ts';
export { resolveId, resolveJobId, resolvePipelineId, withResolvedIds } from './flags/resolve-id.ts';
export { parseEnvFlags } from './flags/spec-from-flags.ts';
export { askUser, canAsk } from './terminal/ask-user.ts';
export type { CommandContext, Program } from './terminal/command-context.ts';
export { printConsoleLink } from './terminal/console-link.ts';
export { interruptExitCode, undoneByInterrupt, untilInterrupted } from './terminal/interrupt.ts';
export type { ProgramOutput, Style } from './terminal/program-output.ts';
export { plain } from './terminal/plain-text.ts';
export { ProgressMeter } from './terminal/progress-meter.ts';
export { printReport } from './terminal/report-error.ts';
export { printWaitNotice, reportWaits } from './terminal/report-waits.ts';
export { type ActionContext, EXIT, type Result } from './terminal/result.ts';
export { formatFields, pageResult, table, type TableLayout } from './terminal/table.ts';
export { padEnd, widthOf } from './terminal/text-width.ts';
