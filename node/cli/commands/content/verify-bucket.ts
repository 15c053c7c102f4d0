import type { VerificationView } from '../../../../src/api/views/verification-view.ts';
import { formatNumber, formatQuantity } from '../../../../src/api/wording/format.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { plain } from '../../terminal/plain-text.ts';
import { EXIT } from '../../terminal/result.ts';
import { formatFields, table } from '../../terminal/table.ts';
import type { STORAGE } from './content-commands.ts';

const SECOND_WRITER = `The bucket has a journal that this cluster did not write, so nothing is deleted there.
A copy of the members' disks has probably been started. Stop it for good. Then, in the cluster that stays, run:
  quorate storage verify --take-over`;

const MOVING = `The move has not ended, so the previous bucket is still needed: see quorate storage show.
Wait for its end before you use --accept-loss, which would give up what cannot be copied now.`;

const UNLISTED = `The bucket does not list some objects that can be read. If it is a replica, it forwards these reads, and the
original is still needed. Copy the objects, or wait for the replication, and verify again.`;

const REPAIRING = `The members are uploading what the bucket lacks. Repeat this command in a minute to see whether that has worked.`;

const AWAITS_CONTENT = `The rebuilt catalog lacks content, so nothing is deleted in the bucket.
Bring the missing objects back if you can, and verify again. To go on without them, run:
  quorate storage verify --accept-loss`;

const AWAITS_SPACE = `The bucket has more content than its space allows, so nothing is deleted there: see quorate storage show.
If the space is too small, raise it with quorate storage set, and verify again. To let content give way, run:
  quorate storage verify --accept-loss`;

export const verifyBucket: Action<typeof STORAGE>['verify'] = async (
  context,
  _,
  { read, takeOver, acceptLoss, ...options },
) => {
  const result = await connect(context, options).storage.verify(omitUndefined({ read, takeOver, acceptLoss }));
  const { lostBlobs, blobsOnDisks, unlistedObjects, affectedCount, hasSecondWriter, isMoving, awaitsSpace } = result;
  const isWhole = lostBlobs === 0 && blobsOnDisks === 0 && unlistedObjects === 0 && affectedCount === 0;
  const isSound = isWhole && !hasSecondWriter && !isMoving && !awaitsSpace;
  return { value: result, text: (columns) => describe(result, columns), exitCode: isSound ? EXIT.done : EXIT.failed };
};

function describe(view: VerificationView, columns: number | null): string {
  const { objects, blobs, recoveredBlobs, blobsOnDisks, lostBlobs, affected, affectedCount, hasSecondWriter } = view;
  const summary = formatFields([
    ['checked', `${formatQuantity(blobs, 'blob')} in ${formatQuantity(objects, 'object')}`],
    ['recovered', recoveredBlobs === 0 ? null : `${formatQuantity(recoveredBlobs, 'blob')}, from the bucket`],
    ['repairing', blobsOnDisks === 0 ? null : `${formatQuantity(blobsOnDisks, 'blob')}, from the disks of the members`],
    ['not listed', view.unlistedObjects === 0 ? null : formatQuantity(view.unlistedObjects, 'object')],
    ['lost', formatQuantity(lostBlobs, 'blob')],
  ]);
  const rows = affected.map(({ kind, project, name, part }) => [kind, project, name, part].map((text) => plain(text)));
  const unnamed = affectedCount - affected.length;
  return [
    summary,
    ...(rows.length === 0 ? [] : [table(['AFFECTED', 'PROJECT', 'NAME', 'INCOMPLETE'], rows, columns)]),
    ...(unnamed === 0 ? [] : [`${formatNumber(unnamed)} more are affected.`]),
    ...(blobsOnDisks === 0 ? [] : [REPAIRING]),
    ...(view.unlistedObjects === 0 ? [] : [UNLISTED]),
    ...(view.isMoving ? [MOVING] : []),
    ...(view.awaitsContent ? [AWAITS_CONTENT] : []),
    ...(view.awaitsSpace ? [AWAITS_SPACE] : []),
    ...(hasSecondWriter ? [SECOND_WRITER] : []),
  ].join('\n\n');
}
