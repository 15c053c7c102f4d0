import { z } from 'zod';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';

const stream = z.enum(['stdout', 'stderr']);

const logState = {
  attempt: z.int(),
  lineCount: z
    .int()
    .describe(
      'The number of lines in the log. While the attempt runs, the last line of each stream may be unfinished.',
    ),
  isComplete: z.boolean().describe('Whether the attempt has ended, so that the log no longer changes.'),
  numbering: z
    .string()
    .describe(
      'An id of the line numbering. Line numbers of two responses are comparable if it is equal. It changes when the attempt ends.',
    ),
};

export const logLine = z.object({
  line: z.int().describe('The number of the line, from 1.'),
  stream,
  at: time,
  text: z
    .string()
    .describe(
      'The text of the line as a terminal would finally show it. The only escape sequences are those of colours (SGR).',
    ),
  style: z
    .string()
    .optional()
    .describe('The SGR parameters, such as `1;31`, that earlier output of the same stream has left in effect.'),
  isCut: z
    .boolean()
    .optional()
    .describe('Whether the line has reached the maximum length. Any remainder is in the next line of the same stream.'),
});
export type LogLine = Wire<typeof logLine>;

export const logLinesView = z.object({ ...logState, items: z.array(logLine) });
export type LogLinesView = Wire<typeof logLinesView>;

export const logSection = z.object({
  title: z.string(),
  firstLine: z.int().describe('The number of the line that has the title of the section.'),
  lastLine: z
    .int()
    .nullable()
    .describe('The number of the last line of the section, or null if the section has not been closed.'),
  startedAt: time,
  durationMs: z.number().nullable(),
  isCollapsed: z.boolean().describe('Whether the job asks for the section to be shown collapsed.'),
});
export type LogSection = Wire<typeof logSection>;

export const logOutlineView = z.object({
  ...logState,
  bytes: z.int(),
  sections: z
    .array(logSection)
    .describe('The sections of the log, in the order of their first lines. They may be nested.'),
  firstError: z
    .int()
    .nullable()
    .describe('The number of the first line that looks like an error message, or null if there is none.'),
  truncated: z.array(stream).describe('The streams that were too long to be kept completely.'),
});
export type LogOutlineView = Wire<typeof logOutlineView>;

export const logMatchesView = z.object({
  ...logState,
  lines: z.array(z.int()).describe('The numbers of the matching lines, in the direction of the search.'),
  next: z.int().nullable().describe('The `from` that continues the search; null at the end of the log.'),
});
export type LogMatchesView = Wire<typeof logMatchesView>;
