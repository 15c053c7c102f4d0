import type { WaitView } from '../views/views.ts';
import { unreachable } from '../../base/errors.ts';

const JOBS_NAMED = 10;

/** Continues the word "waiting". */
export function describeWait(wait: WaitView): string {
  switch (wait.why) {
    case 'dependencies': {
      const more = wait.missing.length > JOBS_NAMED ? ` and ${wait.missing.length - JOBS_NAMED} more` : '';
      return `for ${wait.missing.slice(0, JOBS_NAMED).join(', ')}${more} to end`;
    }
    case 'notBefore':
      return `until ${wait.until}, its earliest start time`;
    case 'backoff':
      return `until ${wait.until} before a retry`;
    case 'resourceGroup':
      return 'for its turn in its resource group';
    case 'group':
      return 'for its turn in its group';
    default:
      return unreachable(wait);
  }
}
