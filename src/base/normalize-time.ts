const DATE_AND_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:[.,](\d+))?)? ?(\D.*)$/i;
const UTC = /^(Z|UTC|GMT)$/i;
const OFFSET = /^([+-]\d\d)(?::?(\d\d))?$/;

/**
 * Returns a time in the form of RFC 3339, also if it is written as Python, SQL, git or `date` print it:
 * `2030-01-31 08:00:00 +0100`. Any other text is returned unchanged, for the caller to validate. That includes a time
 * without an offset, which means different moments on different machines.
 */
export function normalizeTime(text: string): string {
  const [, date, minute, second = ':00', fraction, zone = ''] = DATE_AND_TIME.exec(text) ?? [];
  const offset = normalizeOffset(zone);
  if (offset === null) return text;
  return `${date}T${minute}${second}${fraction === undefined ? '' : `.${fraction}`}${offset}`;
}

function normalizeOffset(zone: string): string | null {
  if (UTC.test(zone)) return 'Z';
  const [, hours, minutes = '00'] = OFFSET.exec(zone) ?? [];
  return hours === undefined ? null : `${hours}:${minutes}`;
}
