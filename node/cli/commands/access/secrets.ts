import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { readSecretValue } from '../../flags/read-value.ts';
import { listResult } from '../../terminal/table.ts';
import type { SECRET } from './access-commands.ts';

export const secret: Action<typeof SECRET> = {
  async set(context, { name }, { project, ...options }) {
    const value = await readSecretValue(context, `Value of ${name}: `);
    const stored = await connect(context, options).secrets.set({ name, project }, value);
    return { value: stored, text: `${stored.name} set for jobs of project ${stored.project}` };
  },
  async list(context, _, options) {
    return listResult(await connect(context, options).secrets.list({ project: options.project }), {
      heading: ['NAME', 'PROJECT', 'STATE', 'CHANGED'],
      rowOf: ({ name, project, state, changedAt }) => [name, project, state, changedAt],
    });
  },
  async delete(context, { name }, { project, ...options }) {
    await connect(context, options).secrets.delete({ name, project });
    return { value: { name, removed: true }, text: `${name} removed` };
  },
};
