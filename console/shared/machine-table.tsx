import type { ComponentChildren, VNode } from 'preact';
import type { RunnerCondition, RunnerSummary } from '../../src/api/views/runner-summary.ts';
import { formatNumber, formatSize } from '../../src/api/wording/format.ts';
import { shortId } from '../../src/base/object-names.ts';
import { pathTo } from '../routing/location.ts';
import { Command } from '../ui/command.tsx';
import { Meter } from '../ui/page.tsx';
import { State, type Tone } from '../ui/state.tsx';
import { Table } from '../ui/table.tsx';

export const CONDITION_TONES: Readonly<Record<RunnerCondition, Tone>> = {
  busy: 'active',
  idle: 'good',
  draining: 'warn',
  stopped: 'off',
  paused: 'warn',
  lost: 'bad',
};

export function shownMachineName({ id, name }: Pick<RunnerSummary, 'id' | 'name'>): string {
  return name ?? shortId(id);
}

interface MachineTableProps {
  readonly machines: readonly RunnerSummary[];
  /** Whether to leave out some columns, so that the table fits into half the width of a page. */
  readonly isShort?: boolean;
  readonly empty?: ComponentChildren;
}

export function MachineTable({ machines, isShort = false, empty }: MachineTableProps): VNode {
  return (
    <Table
      label="Machines"
      rows={machines}
      keyOf={({ id }) => id}
      empty={empty}
      columns={[
        {
          title: 'Machine',
          kind: 'main',
          cell: (one) => <a href={pathTo(['machines', one.id])}>{shownMachineName(one)}</a>,
        },
        { title: 'State', cell: ({ condition }) => <State state={condition} tone={CONDITION_TONES[condition]} /> },
        !isShort && { title: 'ID', isOptional: true, cell: ({ id }) => <code>{shortId(id)}</code> },
        !isShort && { title: 'Pool', isOptional: true, cell: ({ pool }) => pool },
        { title: 'Jobs', kind: 'number', cell: ({ jobs }) => formatNumber(jobs) },
        {
          title: 'CPUs',
          isOptional: true,
          cell: ({ cpu, cpuUsed }) => (
            <Meter used={cpuUsed} total={cpu} text={`${formatNumber(cpuUsed)} of ${formatNumber(cpu)}`} />
          ),
        },
        !isShort && {
          title: 'Memory',
          isOptional: true,
          cell: ({ memory, memoryUsed: used }) => (
            <Meter used={used} total={memory} text={`${formatSize(used)} of ${formatSize(memory)}`} />
          ),
        },
      ]}
    />
  );
}

export function HowToAddMachine(): VNode {
  return (
    <>
      <p>With an administrator's token, create a credential for workers:</p>
      <Command text="quorate token create --worker --pool linux" />
      <p>Then run this on each new machine, with an address of the cluster that it can reach:</p>
      <Command text={`quorate worker --url ${location.origin} --token TOKEN`} />
      <p>
        A <a href={pathTo(['pools'])}>pool</a> starts and removes machines by itself.
      </p>
    </>
  );
}
