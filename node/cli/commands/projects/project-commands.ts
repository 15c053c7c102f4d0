import { type Declare, setAction } from '../../flags/declare.ts';
import {
  atLeastOne,
  atLeastOneOrNone,
  connectionOptions,
  decimalOrNone,
  wholeNumberOrNone,
} from '../../flags/options.ts';

export function declareProjects(declare: Declare): void {
  const projects = declare.program
    .command('project')
    .description('show what projects use, or change how much each may use');
  const list = connectionOptions(
    projects.command('list').description('list the projects that are set or have jobs'),
  ).option('--limit <N>', 'how many at most (100)', atLeastOne);
  setAction(declare, list, async () => (await import('./projects.ts')).projectList);
  const one = (name: string, description: string) =>
    connectionOptions(projects.command(name).description(description)).argument('<NAME>');
  setAction(
    declare,
    one('show', 'show the limits and the use of one project'),
    async () => (await import('./projects.ts')).projectShow,
  );
  const set = one('set', 'set weight and limits, for all below it too; what is not named stays')
    .option('--weight <N>', 'its part of the cluster beside that of other projects (1)', atLeastOne)
    .option('--max-queued <N>', 'how many of its jobs wait at most; "none" for no limit', wholeNumberOrNone)
    .option('--max-running <N>', 'how many of its jobs run at once; or "none"', wholeNumberOrNone)
    .option('--max-cpu <N>', 'how many processors they take together; or "none"', decimalOrNone)
    .option('--max-memory <SIZE>', 'how much memory they take together; or "none"')
    .option('--max-storage <SIZE>', 'how much its outputs, caches and images take; or "none"')
    .option('--max-logs <SIZE>', 'how much the logs of its jobs take; or "none"')
    .option(
      '--max-requests <N>',
      'how many requests per second each node accepts from it; or "none"',
      atLeastOneOrNone,
    );
  setAction(declare, set, async () => (await import('./projects.ts')).projectSet);
  setAction(
    declare,
    one('delete', 'delete what is set for it; its jobs stay'),
    async () => (await import('./projects.ts')).projectDelete,
  );
}
