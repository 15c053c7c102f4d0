// This file exports what the commands of layers need to implement their actions.
export { connect, nodeAddresses } from './flags/connect.ts';
export { omitUndefined, readDurationFlag } from './flags/flag-values.ts';
export { readValue } from './flags/read-value.ts';
export { resolveId, resolveJobId, resolvePipelineId, withIds } from './flags/resolve-id.ts';
export { variablesOf } from './flags/spec-from-flags.ts';
export type { CommandContext, Program } from './terminal/command-context.ts';
export { printConsoleLink } from './terminal/console-link.ts';
export { interruptExitCode, undoneByInterrupt, untilInterrupted } from './terminal/interrupt.ts';
export type { Output, Style } from './terminal/output.ts';
export { plain } from './terminal/plain-text.ts';
export { Progress } from './terminal/progress.ts';
export { printReport } from './terminal/report-error.ts';
export { printWaitNotice, reportWaits } from './terminal/report-waits.ts';
export { type ActionContext, EXIT, type Result } from './terminal/result.ts';
export { fields, pageResult, table, type TableLayout } from './terminal/table.ts';
export { padEnd, widthOf } from './terminal/text-width.ts';
