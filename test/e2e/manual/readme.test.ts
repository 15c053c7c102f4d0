import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Lab } from '../../support/lab/lab.ts';
import { NodeProcess, type NodePlace } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { GiveUp, waitUntil } from '../../support/wait-until.ts';
import { needs } from '../../support/needs/needs.ts';

const README = join(import.meta.dirname, '../../../README.md');

/** The commands of the first code block of a section, without their comments. */
async function commandsOf(section: string): Promise<readonly string[]> {
  const text = (await readFile(README, 'utf8')).split(`## ${section}\n`)[1] ?? '';
  const block = /```sh\n(.*?)```/s.exec(text)?.[1] ?? '';
  return block.split('\n').flatMap((line) => line.replace(/\s+#.*$/, '') || []);
}

// In a network of its own, because the commands use the default ports.
describe('the section of the README about three nodes on one machine', needs('networks'), () => {
  const nodes: NodeProcess[] = [];
  let temp: TempFolder;
  let lab: Lab;
  let place: NodePlace;

  beforeAll(async () => {
    temp = await makeTempFolder('readme');
    lab = await Lab.open();
    place = lab.place('machine');
  });

  afterEach(({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(nodes.map((node) => node.logTail()).join('\n'));
  });

  afterAll(async () => {
    for (const node of nodes) node.destroy();
    await lab.close();
    await temp.remove();
  });

  async function start(command: string): Promise<NodeProcess> {
    const name = /--data \/tmp\/(\w+)/.exec(command)?.[1] ?? '';
    const folder = join(temp.path, name);
    const here = command.replace(`/tmp/${name}`, join(folder, 'data'));
    const prefix = [...place.prefix, 'sh', '-c', `cd ${dirname(dirname(QUORATE))} && exec ${here}`];
    const node = new NodeProcess({ name, folder, place: { ...place, prefix } });
    nodes.push(node);
    // The shell ignores the arguments that follow its command.
    await node.launch('up', []);
    return node;
  }

  it('has commands that start a cluster of three as written', async () => {
    const [first = '', ...others] = await commandsOf('Three nodes on one machine');
    expect(others).toHaveLength(2);
    const founder = await start(first);
    await founder.ready();
    founder.token = await founder.readSecret('admin.token');
    await founder.ready();
    const joinToken = await founder.readSecret('join.token');
    for (const command of others) await start(command.replace('TOKEN', joinToken));
    const threeVoters = async (): Promise<true | null> => {
      for (const node of nodes) if (!node.running) throw new GiveUp(node.logTail());
      const { members } = await founder.api.cluster();
      return members.filter(({ role }) => role === 'voter').length === 3 ? true : null;
    };
    await waitUntil('three voters', threeVoters, { timeoutMs: 150_000 });
  });
});
