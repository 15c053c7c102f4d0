import { dirname, join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { NodeProcess } from '../nodes/node-process.ts';
import { QUORATE } from '../nodes/program.ts';
import { killAllOf } from '../processes.ts';
import { makeTempFolder, removeFolder } from '../temp-folder.ts';

const ANY_PORTS = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];

/** What the reader of a manual has: a folder, and a node of `quorate dev` whose jobs find the command line. */
export interface Desk {
  readonly folder: string;
  readonly node: NodeProcess;
}

interface DeskOptions {
  /** Further flags of `quorate dev`. */
  readonly flags?: readonly string[];
  /** Provides the program in a folder, and returns its command. By default, the reader has this version. */
  readonly install?: (folder: string) => Promise<string>;
}

/** Provides a desk to the tests of the current suite, and afterwards ends all that they have started in its folder. */
export function useDesk({ flags = [], install = async () => QUORATE }: DeskOptions = {}): () => Desk {
  let desk: Desk;
  beforeAll(async () => {
    const temp = await makeTempFolder('docs');
    const program = await install(join(temp.path, 'program'));
    const env = { PATH: `${dirname(program)}:${process.env['PATH'] ?? ''}` };
    const place = { prefix: [], env, socketPath: null };
    const node = new NodeProcess({ name: 'node', folder: join(temp.path, 'node'), place });
    node.program = program;
    desk = { folder: temp.path, node };
    await node.start('dev', [...flags, ...ANY_PORTS]);
  });
  afterAll(async () => {
    killAllOf(desk.folder);
    await removeFolder(desk.folder);
  });
  return () => desk;
}
