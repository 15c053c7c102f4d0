import type { LogSection } from '../../../../src/api/views/log-view.ts';
import { shorten } from '../../../../src/base/text.ts';
import { plainText, SECTION_MARKER, withoutEscapes } from './line-text.ts';

/** The most sections of a log. The markers of later sections are plain lines. */
export const SECTIONS_MAX = 1000;
const DEPTH_MAX = 16;

const SECTION_HINT = /section_(?:start|end):|::(?:end)?group::/;
const ERROR_HINT = /err|fatal|panic|fail|exception|traceback|not ok|not found|\*\*\*|segmentation/i;
/**
 * The error formats of common compilers, test frameworks and shells. The mere word, as in `0 errors`, is not enough.
 */
const ERRORS = [
  /(?:^|[\s:[])(?:error|fatal|panic)(?: [a-z]{1,4}\d{1,6}|\[\w{1,12}\])?[:\]]/i,
  /(?:^|[\s[])(?:ERROR|FATAL|FAIL|FAILED|ERR!)(?:$|[\s:\]])/,
  /\w(?:Error|Exception): |^Traceback \(|^not ok |^::error |: \*\*\* |: (?:command )?not found$|Segmentation fault/,
];
const GROUP = '::group::';
/** The name under which a `::group::` is open. No section of GitLab can have this name. */
const GROUP_NAME = '::';

type Section = { -readonly [Field in keyof LogSection]: LogSection[Field] };

/** Finds the sections and the first error in the lines of a log. */
export class Landmarks {
  readonly sections: Section[] = [];
  firstError: number | null = null;
  readonly #open: { readonly name: string; readonly section: Section; readonly sinceMs: number }[] = [];

  /** Whether a text of one or more lines has to be given to `note`. Most do not. */
  mayBeIn(text: string): boolean {
    return SECTION_HINT.test(text) || (this.firstError === null && ERROR_HINT.test(text));
  }

  note(raw: string, line: number, at: string): void {
    const text = plainText(raw);
    if (this.firstError === null && ERRORS.some((pattern) => pattern.test(text))) this.firstError = line;
    if (!SECTION_HINT.test(raw)) return;
    const place = { firstLine: line, startedAt: at };
    const markers = [...raw.replace('\n', '').matchAll(SECTION_MARKER)];
    const isOnlyEnd = text === '' && markers.every(([, kind]) => kind === 'end');
    for (const { 1: kind, 2: seconds, 3: name = '', 4: options = '', index } of markers) {
      const ms = Number(seconds) * 1000;
      const isCollapsed = options.includes('collapsed=true');
      if (kind === 'start') this.#begin(name, ms, { ...place, title: text || name, isCollapsed });
      else this.#end(name, ms, isOnlyEnd || withoutEscapes(raw.slice(0, index)).trim() !== '' ? line : line - 1);
    }
    if (text.startsWith('::endgroup::')) this.#end(GROUP_NAME, Date.parse(at), line);
    if (!text.startsWith(GROUP)) return;
    this.#end(GROUP_NAME, Date.parse(at), line - 1);
    this.#begin(GROUP_NAME, Date.parse(at), {
      ...place,
      title: text.slice(GROUP.length) || 'Group',
      isCollapsed: true,
    });
  }

  #begin(name: string, sinceMs: number, start: Omit<Section, 'lastLine' | 'durationMs'>): void {
    if (this.sections.length === SECTIONS_MAX || this.#open.length === DEPTH_MAX) return;
    // This line belongs to the new section, so we shorten any section that ended in it.
    for (const before of this.sections.slice(-DEPTH_MAX)) {
      if (before.lastLine === start.firstLine) before.lastLine = Math.max(before.firstLine, start.firstLine - 1);
    }
    const section = { ...start, title: shorten(start.title), lastLine: null, durationMs: null };
    this.sections.push(section);
    this.#open.push({ name, section, sinceMs });
  }

  /** Ends the innermost open section of this name, and the sections inside it. */
  #end(name: string, ms: number, line: number): void {
    const depth = this.#open.findLastIndex((open) => open.name === name);
    if (depth === -1) return;
    for (const { section, sinceMs } of this.#open.splice(depth)) {
      section.lastLine = Math.max(section.firstLine, line);
      section.durationMs = Math.max(0, ms - sinceMs);
    }
  }
}
