/** Returns whether two names differ only in one short run of letters, apart from case and separators. */
export function areSimilar(known: string, given: string): boolean {
  const a = plain(known);
  const b = plain(given);
  const shorter = Math.min(a.length, b.length);
  let same = 0;
  while (same < shorter && a[same] === b[same]) same += 1;
  for (let back = 1; same < shorter && a.at(-back) === b.at(-back); back += 1) same += 1;
  const differing = Math.max(a.length, b.length) - same;
  const allowed = shorter <= 3 ? 1 : Math.max(2, Math.floor(shorter / 2.5));
  return differing <= allowed;
}

function plain(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}
