import type { VNode } from 'preact';
import type { QueueView } from '../../../src/api/views/queue-view.ts';
import type { QueueRequest } from '../../../src/client/resources/scheduling-clients.ts';
import { client } from '../../api/client.ts';
import type { ChangeCondition } from '../../api/conditional-change.ts';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { FormAction } from './form-action.tsx';
import { limitSettings, readLimitFields, NO_LIMITS } from './limits-and-use.tsx';
import { defined, type GivenSettings, parseWordList, parseNumberField, type FormSetting } from './setting.ts';

export function QueueActions({ queue }: { readonly queue: QueueView }): VNode {
  const { name, paused } = queue;
  const verb = paused ? 'Resume' : 'Pause';
  return (
    <>
      <Action
        label={verb}
        title={`${verb} queue`}
        command={commandLine(['queue', verb.toLowerCase(), name])}
        run={async () => {
          await client.queues.set(name, { paused: !paused });
        }}
      >
        <p>{paused ? `The jobs of ${name} start again.` : `No job of ${name} starts. Running jobs continue.`}</p>
      </Action>
      <FormAction
        label="Edit"
        title="Save queue"
        settings={settingsOf(queue)}
        current={() => client.queues.get(name).then((now) => ({ settings: settingsOf(now), index: now.index }))}
        words={(flags) => ['queue', 'set', name, ...flags]}
        run={(given, condition) => save(name, given, condition)}
      />
      {queue.index !== null && (
        <Action
          label="Reset"
          title="Reset queue"
          kind="danger"
          command={commandLine(['queue', 'delete', name])}
          run={async () => {
            await client.queues.reset(name);
          }}
        >
          <p>The queue {name} gets the default settings: it is open and has no limits. Its jobs are kept.</p>
        </Action>
      )}
    </>
  );
}

export function ConfigureQueue(): VNode {
  return (
    <FormAction
      label="Configure a queue"
      kind="primary"
      settings={[
        { flag: 'name', title: 'Name', isRequired: true, isOperand: true },
        { flag: 'weight', title: 'Weight', value: '1', isRequired: true },
        ...limitSettings('', NO_LIMITS),
      ]}
      words={(flags, { name = 'NAME' }) => ['queue', 'set', name, ...flags]}
      run={(given, condition) => save(given['name'] ?? '', given, condition)}
    />
  );
}

function settingsOf({
  weight,
  strategy,
  preemption,
  memory,
  isolation,
  limits,
  projectLimits,
}: QueueView): FormSetting[] {
  return [
    {
      flag: 'weight',
      title: 'Weight',
      value: String(weight),
      isRequired: true,
      hint: 'The share of this queue relative to others.',
    },
    {
      flag: 'strategy',
      title: 'Strategy',
      value: strategy,
      choices: ['spread', 'pack'],
      hint: 'Prefer the least or the most loaded machines.',
    },
    {
      flag: 'preemption',
      title: 'Preemption',
      value: preemption,
      choices: ['off', 'requeue'],
      hint: 'Whether jobs are stopped for higher priorities.',
    },
    {
      flag: 'memory',
      title: 'Memory requests',
      value: memory,
      choices: ['enforce', 'reserve'],
      hint: 'Whether requested memory is also a limit.',
    },
    {
      flag: 'isolation',
      title: 'Isolation',
      value: isolation?.join(', ') ?? '',
      kind: 'list',
      placeholder: 'any',
      whenEmpty: 'any',
      hint: 'process, sandbox, image; the first is the default.',
    },
    ...limitSettings('', limits),
    ...limitSettings('project-', projectLimits).map((setting) => ({ ...setting, heading: 'Limits for each project' })),
  ];
}

async function save(name: string, given: GivenSettings, query: ChangeCondition): Promise<void> {
  await client.call('PUT /v1/queues/:name', { params: { name }, query, body: requestOf(given) });
}

function requestOf(given: GivenSettings): QueueRequest {
  const { weight, strategy, preemption, memory, isolation } = given;
  return defined({
    weight: parseNumberField(weight),
    strategy,
    preemption,
    memory,
    isolation: isolation === 'any' ? null : parseWordList(isolation),
    limits: readLimitFields('', given),
    projectLimits: readLimitFields('project-', given),
  }) as QueueRequest;
}
