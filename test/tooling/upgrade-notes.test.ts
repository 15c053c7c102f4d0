import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { violationsInChangelog, violationsInUpgradePage } from './upgrade-notes.ts';

const ROOT = join(import.meta.dirname, '../..');
const CHANGELOG = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
const UPGRADE_PAGE = readFileSync(join(ROOT, 'docs/operations/upgrading.md'), 'utf8');

const HEADER = '| correction | wrong result that it corrects | what to do |\n| --- | --- | --- |\n';
const CORRECTION = `${HEADER}| \`a \\| b\` is sorted. | The lines came in a random order. | Nothing. |\n`;
const OTHER_TABLE =
  '| if you | what changes | what to do |\n| --- | --- | --- |\n| use it | It is refused now. | Stop. |\n';

/** Notes that announce a change without the wrong result that it corrects. */
const BREAKS = [
  ['a list', '- It is refused now.\n', 'has a list item'],
  ['a numbered list', '1. It is refused now.\n', 'has a list item'],
  ['a list in a quotation', '> - It is refused now.\n', 'has a list item'],
  ['a list below a further heading', '#### Clients\n\n- It is refused now.\n', 'has a list item'],
  ['a table in HTML', '<table><tr><td>It is refused now.</td></tr></table>\n', 'has a list item'],
  ['another table', OTHER_TABLE, 'has a table without the columns'],
  ['another table after that of the corrections', `${CORRECTION}\n${OTHER_TABLE}`, 'has a table without the columns'],
  ['a table without outer bars', 'if you | then\n--- | ---\nuse it | stop\n', 'has a table without the columns'],
  ['a row without a wrong result', `${CORRECTION}| It is refused now. | | Stop. |\n`, 'has a row that lacks'],
  ['a row with a placeholder', `${HEADER}| It is refused now. | n/a | Stop. |\n`, 'has a row that lacks'],
];

describe('the changelog', () => {
  const withNotes = (notes: string) => `# Changelog\n\n## 9.0.0\n\n### Upgrading\n\nFollow the steps.\n\n${notes}`;

  it('lists only corrections as the changes of an upgrade', () => {
    expect(violationsInChangelog(CHANGELOG)).toEqual([]);
  });

  it('begins with this version', () => {
    expect(/^## (.*)/m.exec(CHANGELOG)?.[1]).toBe(packageJson.version);
  });

  it('may have corrections, and lists of what is new', () => {
    expect(violationsInChangelog(withNotes(`${CORRECTION}\n### New\n\n- It sorts.\n`))).toEqual([]);
  });

  it.each([
    ...BREAKS,
    ['a further heading', '### Breaking changes\n\n- It is refused now.\n', 'has the heading "Breaking changes"'],
    ['a table below another heading', `### New\n\n${OTHER_TABLE}`, 'says what to do outside'],
    ['a second section of notes', '### New\n\n### Upgrading\n\n- It is refused now.\n', 'has a list item'],
    ['a heading of the wrong level', '## Upgrading\n\n- It is refused now.\n', 'has no heading "Upgrading"'],
  ])('may not announce a break in %s', (_, notes, violation) => {
    expect(violationsInChangelog(withNotes(notes))).toEqual([expect.stringContaining(violation)]);
  });

  it('may not rename the notes', () => {
    const renamed = withNotes('- It is refused now.\n').replace('### Upgrading', '### Migration');
    expect(violationsInChangelog(renamed)).toContain('9.0.0 has no heading "Upgrading"');
  });

  it('may not add to the notes of a version that is older than the rule', () => {
    const notesWith = (items: number) => `## 0.2.0\n\n### Upgrading\n\n${'- Do this.\n'.repeat(items)}`;
    expect(violationsInChangelog(notesWith(4))).toEqual([]);
    expect(violationsInChangelog(notesWith(5))).toEqual([expect.stringContaining('may not have more than 4')]);
    expect(violationsInChangelog(`${notesWith(4)}\n${OTHER_TABLE}`)).toEqual([expect.stringContaining('has 5 rows')]);
  });
});

describe('the page about upgrading', () => {
  it('lists only corrections as the changes of an upgrade', () => {
    expect(violationsInUpgradePage(UPGRADE_PAGE)).toEqual([]);
  });

  it.each(BREAKS)('may not announce a break in %s, whatever its heading', (_, notes, violation) => {
    expect(violationsInUpgradePage(`## Coming from 8.0\n\n${notes}`)).toEqual([expect.stringContaining(violation)]);
  });
});
