import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { imageNamesIn } from '../../../../node/server/replica-control.ts';
import { ClusterImages } from '../../../../node/worker/images/cluster-images.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { NO_MIRROR } from '../../../layers/registry/member/serve-registry.ts';
import { decodeDirectory } from '../../../../src/content/cas/directory.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';

/** The images of a cluster that has one. @param blobs by digest, with its config and layers */
export function clusterWith(image: string, manifest: Buffer, blobs: Map<string, Buffer>): ClusterImages {
  const [project = '', name = ''] = image.split('/');
  const digest = formatName(digestOf(manifest));
  const replica = { state: new ClusterState(STATE_LAYERS) };
  const { names } = replica.state;
  names.set(`image ${project} ${name}`, { space: 'image', project, name, digest, parts: [] } as never);
  const stored = new Map([...blobs, [digest, manifest]]);
  const read = (key: string) => blobs.get(key) ?? stored.get(key) ?? Buffer.alloc(0);
  return new ClusterImages({
    names: imageNamesIn(replica, { recordImage() {} }),
    mirror: NO_MIRROR,
    blobs: {
      async open(wanted) {
        const bytes = read(formatName(wanted));
        return {
          size: bytes.length,
          stream: (async function* () {
            yield bytes;
          })(),
        };
      },
      async missing(names) {
        return names.filter((name) => !stored.has(formatName(name)));
      },
      async put(wanted, source) {
        stored.set(formatName(wanted), Buffer.concat(await Array.fromAsync(source)));
        return { size: 0, existed: false, copies: 1 };
      },
    },
    trees: {
      async materialise(parts, folder) {
        for (const { root, at } of parts) {
          mkdirSync(join(folder, at), { recursive: true });
          const { files } = decodeDirectory(read(formatName(root)), root.function);
          for (const file of files) writeFileSync(join(folder, at, file.name), read(formatName(file.digest)));
        }
      },
    },
  });
}
