import type { WaitView } from '../views/views.ts';
import { unreachable } from '../../base/errors.ts';

/** Continues the word "waiting". */
export function describeWait(wait: WaitView): string {
  switch (wait.why) {
    case 'dependencies':
      return `for ${wait.missing.join(', ')} to end`;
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
