import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { doctorUnit, forService } from '../../../node/doctor/diagnose-service.ts';
import {
  chooseServices,
  type DoctorCall,
  type InstalledService,
  serviceSettings,
  serviceVariables,
} from '../../../node/doctor/installed-service.ts';
import { type CheckName, problemFinding, repair } from '../../../node/doctor/report/finding.ts';
import { lineOf } from '../../support/doctor.ts';

function service(command: InstalledService['command'], dropIn = ''): InstalledService {
  const name = command === 'up' ? 'quorate' : 'quorate-worker';
  const unit = readFileSync(join(import.meta.dirname, `../../../deploy/systemd/${name}.service`), 'utf8');
  return { command, name, state: 'running', settings: serviceSettings(`${unit}\n${dropIn}`) };
}

it('the copy of a unit has the restrictions and flags of its drop-ins, but none of their actions', () => {
  const dropIn = `[Unit]\r\nOnFailure=reboot.target\r\n[Service]\r\n  PrivateDevices = yes\r\nExecStopPost=/sbin/poweroff
EnvironmentFile=/etc/default/%p\nExecStart=\nExecStart=/usr/bin/quorate up \\\n# why\n--data /srv/q\n`;
  const unit = doctorUnit(service('up', dropIn), '/run/d');
  expect(unit.match(/^Exec.*/gm)).toEqual([
    'ExecStartPre=-/opt/quorate/deploy/systemd/subgroup create',
    'ExecStart=/usr/bin/quorate doctor up --json  --data /srv/q',
  ]);
  const kept = ['User=quorate', 'NoNewPrivileges=yes', 'PrivateDevices=yes', 'EnvironmentFile=/etc/default/quorate'];
  expect(unit.split('\n')).toEqual(expect.arrayContaining(kept));
  expect(unit).not.toMatch(/OnFailure|Restart=|WantedBy/);
});

it('a unit with a script of its own is not started a second time', () => {
  expect(() => doctorUnit(service('up', '[Service]\nExecStart=/srv/start.sh'), '/run/d')).toThrow('its ExecStart');
});

it.each<[CheckName, string, RegExp]>([
  ['address', 'quorate up --data /var/lib/quorate', / \$ systemctl restart quorate$/],
  ['data', 'quorate rejoin --data /d --join TOKEN', / \$ runuser -u quorate -- quorate rejoin/],
  ['join', 'quorate up … --bootstrap', /environment {2}# set QUORATE_BOOTSTRAP=true \$ systemctl restart quorate$/],
  ['sandbox', 'quorate up … --isolation process --isolation image', /QUORATE_ISOLATION=process,image /],
  ['sandbox', 'sudo apt-get install passt', / \$ apt-get install passt \$ systemctl kill quorate \$ systemctl restart/],
  ['sandbox', 'quorate doctor … --bundle FILE', /--bundle FILE$/],
  ['sandbox', 'sudo quorate up … --job-user nobody', /^[^$]*\$ systemctl edit quorate \$/],
  ['image', 'sudo quorate up … --job-user nobody', /images.conf \$ systemctl daemon-reload \$/],
])('a repair of %s by `%s` becomes one for the service', (check, command, expected) => {
  expect(lineOf(forService(problemFinding(check, 'detail', repair('how', command)), service('up')))).toMatch(expected);
});

it('a worker gets other subordinate ids than a member, and no repair that is meant for one', () => {
  const line = (command: string) =>
    lineOf(forService(problemFinding('jobs', '', repair('', command)), service('worker')));
  expect(line('sudo usermod --add-subuids 100000-165535 quorate-worker')).toContain(' 165536-231071 ');
  expect(line('quorate up … --allow-host a')).not.toContain('quorate-worker');
});

it('the variables of a unit are known, so that a bundle can mask them', () => {
  const found = serviceVariables(service('up', '[Service]\nEnvironment="A_KEY=one two" B_KEY="three four" C=5'));
  expect(found).toMatchObject({ A_KEY: 'one two', B_KEY: 'three four', C: '5' });
});

it.each<[string, Partial<DoctorCall> | { flags: object }, string[]]>([
  ['up worker', { flags: { json: true }, env: { QUORATE_TOKEN: 't' } }, ['quorate', 'quorate-worker']],
  ['worker', {}, ['quorate-worker']],
  ['', {}, ['quorate']],
  ['up worker', { flags: { data: '/var/lib/quorate/' } }, ['quorate']],
  ['up', { flags: { data: '/srv/other' } }, []],
  ['up', { flags: { isolation: ['sandbox'] } }, []],
  ['up', { env: { QUORATE_DATA: '/srv/other' } }, []],
  ['up', { command: 'worker', env: { QUORATE_URL: 'http://a' } }, []],
])('with services for "%s" in use, the call %j examines %j', async (used, call, names) => {
  const chosen = await chooseServices(
    { command: 'up', flags: {}, env: { XDG_STATE_HOME: '/none', XDG_DATA_HOME: '/none', HOME: '/none' }, ...call },
    async (command) => ({ ...service(command), state: used.includes(command) ? 'running' : 'unused' }),
  );
  expect(chosen.map(({ name }) => name)).toEqual(names);
});
