import { defineCommand } from '../../flags/define-command.ts';

const operands = { '<NAME>': 'name of the pool' };

export const POOL = defineCommand({
  name: 'pool',
  description: 'start machines when jobs wait, and remove them when they are idle',
  subcommands: {
    set: {
      description: 'create a pool, or replace all its settings',
      operands: { ...operands, '<FILE>': 'settings in JSON or YAML; read from standard input if FILE is -' },
      flags: { '--dry-run': 'change nothing, but ask the engine whether it would accept a machine' },
      epilog: `
  echo '{"driver": {"kind": "local"}, "machine": {"cpu": 2, "memory": "4GiB"}, "max": 4}' | quorate pool set small -`,
    },
    list: { description: 'list the pools', isDefault: true },
    show: { description: 'show a pool with its settings, its machines and its problem', operands },
    pause: { description: 'start no more machines until the pool is resumed; its jobs wait', operands },
    resume: { description: 'let a pool start machines again, after a pause or a problem', operands },
    delete: {
      description: 'delete a pool and its machines, once their jobs have ended',
      operands,
      flags: { '--force': 'forget its machines at once without stopping them, if its engine is gone' },
    },
  },
});
