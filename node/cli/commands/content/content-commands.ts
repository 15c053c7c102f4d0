import { defineCommand } from '../../flags/define-command.ts';

const BLOB_OPERANDS = { '<HASH>': 'SHA-256 of the blob, in hexadecimal' };

export const BLOB = defineCommand({
  name: 'blob',
  description: 'upload and download blobs, addressed by their SHA-256',
  subcommands: {
    put: {
      description: 'upload a file and print its hash',
      operands: { '<FILE>': 'file to upload; read from standard input if FILE is -' },
    },
    get: {
      description: 'download a blob',
      operands: BLOB_OPERANDS,
      flags: { '-o, --output <FILE>': 'file to write (default: standard output)' },
    },
    show: { description: 'show the size of a blob', operands: BLOB_OPERANDS },
  },
});

const CACHE_OPERANDS = { '<KEY>': 'cache key: any single line of text; put it after -- if it starts with -' };
const CACHE_FLAGS = { '--project <NAME>': 'project that owns the cache (default: that of your token)' };

export const CACHE = defineCommand({
  name: 'cache',
  description: 'store folders under a key, and restore them on any machine',
  subcommands: {
    put: {
      description: 'store a folder; only files that the cluster lacks are uploaded',
      operands: { ...CACHE_OPERANDS, '<FOLDER>': 'folder to store' },
      flags: { ...CACHE_FLAGS, '--ttl <DURATION>': 'how long the cache is kept after its last use (default: 30d)' },
    },
    get: {
      description: 'restore a folder, or list its files; exit with 5 on a cache miss',
      operands: CACHE_OPERANDS,
      flags: {
        ...CACHE_FLAGS,
        '--fallback <PREFIX>': { help: 'on a miss, use the newest key with this prefix', repeatable: true },
        '-o, --output <FOLDER>': 'folder to create',
      },
      epilog: `
Prints the key that was found.

  key="deps-$(sha256sum package-lock.json | cut -c 1-16)"
  found=$(quorate cache get "$key" --fallback deps- -o node_modules)
  npm install
  [ "$found" = "$key" ] || quorate cache put "$key" node_modules`,
    },
    list: {
      description: 'list the caches of a project, sorted by key',
      operands: { '[PREFIX]': 'list only keys with this prefix' },
      flags: CACHE_FLAGS,
    },
    delete: {
      description: 'delete a cache; its space is reclaimed when needed',
      operands: CACHE_OPERANDS,
      flags: CACHE_FLAGS,
    },
  },
});

export const STORAGE = defineCommand({
  name: 'storage',
  description: 'show the storage usage of the cluster, or configure and verify its bucket',
  subcommands: {
    show: {
      description: 'show the stored content by project and kind, the shares of projects, and the fullest limits',
      isDefault: true,
      flags: { '--project <NAME>': 'show only this project and those below it' },
    },
    set: {
      description: "keep the content in a bucket, so that the members' disks are only a cache",
      operands: { '<ADDRESS>': 's3://BUCKET/PREFIX' },
      flags: {
        '--space <SIZE>': 'maximum size of the content in the bucket (default: unchanged, initially 10TiB)',
        '--move': 'copy the content to this other bucket or endpoint, while the cluster keeps working',
        '--member-credentials': "use the credentials, region and endpoint for S3 that each member's machine has",
      },
      epilog: `
Requires the scope admin. The cluster stores AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL and
the certificates in AWS_CA_BUNDLE encrypted. Run the command again to change them. That keeps the option ?sse= of the
address, and ?sse=none removes it. A cluster can move to another bucket, but not give it up.

  quorate storage set s3://builds/quorate --space 5TiB`,
    },
    verify: {
      description:
        'compare the catalog with the bucket, repair it, and name the jobs, images and caches that lack content',
      flags: {
        '--read': 'read every byte, instead of comparing only the sizes of the objects',
        '--take-over': 'declare that a second cluster that has written to the bucket is gone for good',
        '--accept-loss': 'give up what a move cannot copy, the catalog lacks, or the space cannot hold',
      },
      epilog: `
Requires the scope admin. Exits with 1 if content is lost or still being repaired, if a second cluster has written to
the bucket, if a rebuilt catalog exceeds the space, or during a move.`,
    },
  },
});
