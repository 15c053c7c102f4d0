import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Writes an image with one layer for each of the folders, as an OCI layout, which skopeo reads as `oci:FOLDER`. */
export function writeImageLayout(folder: string, layers: readonly string[], settings: object = {}): void {
  const blobs = join(folder, 'blobs', 'sha256');
  mkdirSync(blobs, { recursive: true });
  const add = (type: string, bytes: Buffer) => {
    const hash = createHash('sha256').update(bytes).digest('hex');
    writeFileSync(join(blobs, hash), bytes);
    return { mediaType: `application/vnd.oci.image.${type}`, digest: `sha256:${hash}`, size: bytes.length };
  };
  const json = (value: object) => Buffer.from(JSON.stringify(value));
  const added = layers.map((layer) =>
    add('layer.v1.tar', execFileSync('tar', ['-c', '-C', layer, '.'], { maxBuffer: 2 ** 30 })),
  );
  const rootfs = { type: 'layers', diff_ids: added.map(({ digest }) => digest) };
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
  const config = add('config.v1+json', json({ architecture, os: 'linux', config: settings, rootfs }));
  const manifest = add('manifest.v1+json', json({ schemaVersion: 2, config, layers: added }));
  writeFileSync(join(folder, 'index.json'), json({ schemaVersion: 2, manifests: [manifest] }));
  writeFileSync(join(folder, 'oci-layout'), json({ imageLayoutVersion: '1.0.0' }));
}
