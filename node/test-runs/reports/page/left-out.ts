import { formatCount } from '../../../client/format.ts';
import { type Content, element } from '../../results/markup.ts';
import { REPORT_FILES } from '../../results/report-files.ts';

/** Says where to find what the page has no room for. */
export function leftOut(count: number, what: string): Content {
  return count > 0 && element('p', {}, `${REPORT_FILES.json} has ${formatCount(count, `more ${what}`)}.`);
}
