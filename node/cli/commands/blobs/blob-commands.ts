import { defineCommand } from '../../flags/define-command.ts';

const operands = { '<HASH>': 'SHA-256 of the blob, in hexadecimal' };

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
      operands,
      flags: { '-o, --output <FILE>': 'file to write (default: standard output)' },
    },
    stat: { description: 'show the size of a blob', operands },
  },
});
