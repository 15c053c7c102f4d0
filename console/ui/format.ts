export {
  formatDuration as formatSpan,
  formatNumber as formatCount,
  formatQuantity as countOf,
  formatSize as formatBytes,
  inWords,
} from '../../src/api/wording/format.ts';

/** The end of an id, because ids of the same time begin alike. */
export function shortId(id: string): string {
  return id.length > 12 ? id.slice(-8) : id;
}
