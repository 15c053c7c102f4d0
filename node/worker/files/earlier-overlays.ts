// Version 0.5 mounted large inputs as the lower layer of an overlay. An attempt that it has started can end after an
// upgrade, and its outputs and caches are then read from both layers.
import { existsSync } from 'node:fs';
import { namesOfPath } from '../../../src/jobs/caches.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { JobTreeStore, OverlayFolders } from '../../blobs/index.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';

/** Returns the layers of an ended attempt's work folder, or null if that was no overlay. */
export function overlayOf({ work, overlay, lowerLayer }: AttemptLayout): OverlayFolders | null {
  return existsSync(overlay) ? { work, inputs: lowerLayer } : null;
}

/**
 * Makes the caches of an ended attempt independent of its overlay. When the node runs as root, inputs that the job has
 * moved into a cache still refer to the lower layer.
 * @throws as `JobTreeStore.detachFolders`
 */
export async function detachCaches(
  trees: Pick<JobTreeStore, 'detachFolders'>,
  layout: AttemptLayout,
  { caches = [] }: JobSpec,
): Promise<void> {
  const layers = caches.length > 0 && process.getuid?.() === 0 ? overlayOf(layout) : null;
  if (layers === null) return;
  const paths = caches.map(({ path }) => namesOfPath(path).join('/'));
  await trees.detachFolders(layers, paths);
}
