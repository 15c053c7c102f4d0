export {
  formatDuration as formatSpan,
  formatNumber as formatCount,
  formatQuantity as countOf,
  formatSize as formatBytes,
  inWords,
} from '../../src/api/wording/format.ts';
