export { formatCommand, formatCount, formatDuration, formatSize } from '../../src/api/wording/format.ts';
