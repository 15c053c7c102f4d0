import type { BucketView } from '../../../src/api/views/bucket-view.ts';
import type { ClusterView } from '../../../src/api/views/views.ts';
import { type Finding, okFinding, problemFinding, repair, warningFinding, shellWord } from '../report/finding.ts';

/**
 * Returns the findings about the cluster's bucket. There are none without a bucket, which a cluster does not need.
 * Members that fail to use the bucket are reported by the check `cluster`.
 */
export function bucketFindings({ bucket, nodeWarnings = [] }: ClusterView): readonly Finding[] {
  if (bucket === undefined) return [];
  const { address, state, isBackupTarget } = bucket;
  if (state === 'readOnly') {
    const detail = `${address} is only read, because the cluster was recovered, so new content fills the disks`;
    return [
      problemFinding('bucket', detail, repair('take it over, once the earlier cluster is gone', setCommand(bucket))),
    ];
  }
  if (isBackupTarget) {
    const remedy = repair('give the backups another bucket', 'quorate backup schedule set TARGET --cron @daily');
    return [warningFinding('bucket', `${address} also has the backups, so one mistake can destroy both`, remedy)];
  }
  const isFailing = nodeWarnings.some(({ code }) => ['bucketFailing', 'bucketDamaged', 'bucketHeld'].includes(code));
  return isFailing ? [] : [okFinding('bucket', `the content is kept in ${address}`)];
}

function setCommand({ address, hasCredentials }: BucketView): string {
  return `quorate storage set ${shellWord(address)}${hasCredentials ? '' : ' --member-credentials'}`;
}
