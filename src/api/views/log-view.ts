import { z } from 'zod';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';

const stream = z.enum(['stdout', 'stderr']);

const logState = {
  attempt: z.int(),
  lineCount: z.int().describe('While the attempt runs, the last line of each stream may be unfinished.'),
  isComplete: z.boolean().describe('The attempt has ended, so the log no longer changes.'),
  numbering: z
    .string()
    .describe('Line numbers of two responses are comparable if this is equal. It changes when the attempt ends.'),
};

export const logLine = z.object({
  line: z.int().describe('Its number, from 1.'),
  stream,
  at: time,
  text: z.string().describe('What a terminal would show last. The only escape sequences are those of colours (SGR).'),
  style: z
    .string()
    .optional()
    .describe('The SGR parameters, such as `1;31`, that earlier output of its stream has left in effect.'),
  isCut: z.boolean().optional().describe('It has the greatest length, and any rest is in the next line of its stream.'),
});
export type LogLine = Wire<typeof logLine>;

export const logLinesView = z.object({ ...logState, items: z.array(logLine) });
export type LogLinesView = Wire<typeof logLinesView>;

export const logSection = z.object({
  title: z.string(),
  firstLine: z.int().describe('The line with its title.'),
  lastLine: z.int().nullable().describe('Null if it has not been closed.'),
  startedAt: time,
  durationMs: z.number().nullable(),
  isCollapsed: z.boolean().describe('The job asks to show it folded.'),
});
export type LogSection = Wire<typeof logSection>;

export const logOutlineView = z.object({
  ...logState,
  bytes: z.int(),
  sections: z.array(logSection).describe('In the order of their first lines. They may be nested.'),
  firstError: z.int().nullable().describe('The first line that looks like an error message.'),
  truncated: z.array(stream).describe('The streams that were longer than what is kept.'),
});
export type LogOutlineView = Wire<typeof logOutlineView>;

export const logMatchesView = z.object({
  ...logState,
  lines: z.array(z.int()).describe('The numbers of the matching lines, in the direction of the search.'),
  next: z.int().nullable().describe('The `from` that continues the search; null at the end of the log.'),
});
export type LogMatchesView = Wire<typeof logMatchesView>;
