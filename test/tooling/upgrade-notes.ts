/**
 * The rule for the notes on upgrading, as CONTRIBUTING.md describes it: an upgrade changes no right result, so the notes
 * of a version list only corrections.
 */

const COLUMNS = ['correction', 'wrong result that it corrects', 'what to do'];
/** Fewer words, such as "none" or "see above", describe no result. */
const WRONG_RESULT_WORDS_MIN = 3;
/** Any other heading, such as "Changed", could be a second place for changes that need action. */
const HEADINGS_OF_A_VERSION = ['Upgrading', 'Security', 'New', 'Works again', 'Fixed'];

/** The number of rows and list items in the notes that are older than the rule. Never raise or add a number. */
const EXEMPT_IN_CHANGELOG: Readonly<Record<string, number>> = {
  '0.5.0': 15,
  '0.4.0': 8,
  '0.3.0': 8,
  '0.2.0': 4,
  '0.1.0': 0,
};
const EXEMPT_IN_UPGRADE_PAGE: Readonly<Record<string, number>> = {
  // The steps at the start of the page.
  '': 5,
  'From 0.4.0': 9,
  'From 0.3.0': 7,
  'From 0.1 or 0.2': 10,
};

const CODE_BLOCK = /^ *```.*?^ *```$/gms;
const LIST_ITEM = /^[ \t>]*(?:[-*+]|\d+[.)]) .*|<(?:li|tr|dt)\b.*/gm;
/** A header, the line of hyphens below it, and the rows up to the next empty line. */
const TABLE = /^(?<header>.*\|.*)\n[ \t>|:]*-[ \t|:-]*(?<rows>(?:\n.*\S.*)*)$/gm;

interface Section {
  readonly heading: string;
  readonly text: string;
}

interface Table {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function violationsInChangelog(changelog: string): string[] {
  return sectionsOf(changelog, '##').flatMap(({ heading: version, text }) => {
    if (version === '') return violationsInNotes('the introduction', text, undefined);
    const parts = sectionsOf(text, '###');
    const notes = parts.filter(({ heading }) => heading === 'Upgrading').map((part) => part.text);
    const exempt = EXEMPT_IN_CHANGELOG[version];
    return [
      ...violationsInNotes(version, notes.join('\n'), exempt),
      ...(exempt === undefined ? violationsInOutline(version, parts) : []),
    ];
  });
}

export function violationsInUpgradePage(page: string): string[] {
  return sectionsOf(page, '##').flatMap(({ heading, text }) =>
    violationsInNotes(heading || 'the steps', text, EXEMPT_IN_UPGRADE_PAGE[heading]),
  );
}

/** Checks that a version has its notes in one place. */
function violationsInOutline(version: string, parts: readonly Section[]): string[] {
  const violations = [];
  if (!parts.some(({ heading }) => heading === 'Upgrading')) violations.push(`${version} has no heading "Upgrading"`);
  for (const { heading, text } of parts) {
    if (heading !== '' && !HEADINGS_OF_A_VERSION.includes(heading)) {
      violations.push(`${version} has the heading "${heading}" instead of one of: ${HEADINGS_OF_A_VERSION.join(', ')}`);
    }
    if (heading !== 'Upgrading' && tablesOf(text).some(({ columns }) => columns.includes('what to do'))) {
      violations.push(`${version} says what to do outside "Upgrading"`);
    }
  }
  return violations;
}

/** @param exempt how many rows and list items may have any form; undefined for the notes of a newer version */
function violationsInNotes(place: string, text: string, exempt: number | undefined): string[] {
  const items = text.match(LIST_ITEM) ?? [];
  const tables = tablesOf(text);
  if (exempt !== undefined) {
    const count = items.length + tables.flatMap(({ rows }) => rows).length;
    return count > exempt ? [`${place} has ${count} rows and list items, and may not have more than ${exempt}`] : [];
  }
  return [
    ...items.map((item) => `${place} has a list item instead of a row in the table of corrections: ${item.trim()}`),
    ...tables.flatMap((table) => violationsInTable(place, table)),
  ];
}

function violationsInTable(place: string, { columns, rows }: Table): string[] {
  if (columns.join() !== COLUMNS.join()) return [`${place} has a table without the columns: ${COLUMNS.join(' | ')}`];
  return rows
    .filter(([correction = '', wrongResult = '', action = '']) => {
      const words = wrongResult.match(/\p{L}+/gu) ?? [];
      return correction === '' || action === '' || words.length < WRONG_RESULT_WORDS_MIN;
    })
    .map((row) => `${place} has a row that lacks its correction, wrong result or action: ${row.join(' | ')}`);
}

/** Splits a text at the headings of one level. The text before the first of them has an empty heading. */
function sectionsOf(text: string, marker: string): Section[] {
  const [introduction = '', ...rest] = text.replaceAll(CODE_BLOCK, '').split(new RegExp(`^${marker} `, 'm'));
  const sections = rest.map((section) => {
    const [heading = '', ...lines] = section.split('\n');
    return { heading: heading.trim(), text: lines.join('\n') };
  });
  return [{ heading: '', text: introduction }, ...sections];
}

function tablesOf(text: string): Table[] {
  return Array.from(text.matchAll(TABLE), ({ groups }) => {
    const { header = '', rows = '' } = groups ?? {};
    return { columns: cellsOf(header), rows: rows.split('\n').slice(1).map(cellsOf) };
  });
}

function cellsOf(row: string): string[] {
  const inner = row.replace(/^[ \t>]*\|/, '').replace(/\|\s*$/, '');
  return inner.split(/(?<!\\)\|/).map((cell) => cell.trim());
}
