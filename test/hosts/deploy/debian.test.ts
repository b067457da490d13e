import assert from 'node:assert/strict';
import path from 'node:path';
import { buildRelease } from '../../compat/upgrade/release.js';
import { eventually } from '../../support/eventually.js';
import { Network, TIMEOUT_MS, type Host } from './support/hosts.js';
import {
  NEXT_VERSION,
  PRETEND_0_5,
  RELEASE,
  debianPackage,
  nextDebianPackage,
  packagesDirectory,
} from './support/packages.js';
import { freshRoot } from '../../../chaos/servers/root.js';
import { SUPPORT } from './support/tools.js';

describe('the Debian package, in a fresh root with systemd', () => {
  let network: Network;
  let host: Host;
  let earliest: string;

  const property = (unit: string, name: string): string =>
    host.sh(`systemctl show --value -p ${name} tepui-${unit}`);
  const digests = (files: string): string => host.sh(`find ${files} -type f -exec sha256sum {} + | sort`);
  const waitForAgent = (): string => host.sh('tepui upgrade-check --agent host1 --wait 5m');

  before(async () => {
    earliest = buildRelease('5dbb4db2');
    network = new Network();
    host = await network.boot(freshRoot(), [packagesDirectory(), SUPPORT, path.resolve(earliest, '../..')]);
  });

  after(() => network.close());

  it('installs without Node, with man pages, completion and a valid bundle', () => {
    host.sh(`test -z "$(command -v node)"; dpkg --install ${debianPackage()}`);
    assert.equal(host.sh('tepui --version'), RELEASE);
    assert.match(host.sh('zcat /usr/share/man/man1/tepui-join-agent.1.gz'), /\\-\\-token/);
    const complete = 'COMP_WORDS=(tepui upgrade-c) COMP_CWORD=1; _tepui; echo $COMPREPLY';
    assert.equal(
      host.sh(`bash -c '. /usr/share/bash-completion/completions/tepui; ${complete}'`),
      'upgrade-check',
    );
    assert.equal(
      host.sh(
        `/opt/tepui/node -p 'require("/opt/tepui/bin/bundle/manifest.js").staleBundles().length === 0'`,
      ),
      'true',
    );
  });

  it('has units that systemd-analyze accepts', () => {
    assert.equal(
      host.sh(
        'systemd-analyze verify --man=no --recursive-errors=no tepui-master.service tepui-agent.service tepui-handover.service tepui-reboot.service tepui-reboot.timer 2>&1',
      ),
      '',
    );
  });

  it('orders the tunnels of wg-quick before the hand-over', () => {
    assert.match(
      host.sh('cat /usr/lib/systemd/system/wg-quick@.service.d/tepui.conf'),
      /^Before=tepui-handover\.service$/m,
    );
  });

  it('runs a master as its own user in a sandbox, and an agent, which both report readiness', () => {
    const { join } = host.json('init --no-start') as { join: { agent: { command: string } } };
    host.sh(
      `systemctl enable --now tepui-master; ${join.agent.command} --no-start; systemctl enable --now tepui-agent`,
    );
    for (const unit of ['master', 'agent']) {
      assert.deepEqual([property(unit, 'Type'), property(unit, 'SubState')], ['notify', 'running']);
    }
    const master = `/proc/${property('master', 'MainPID')}`;
    assert.equal(host.sh(`stat -c %U ${master}`), 'tepui');
    assert.match(host.sh(`cat ${master}/status`), /NoNewPrivs:\s1\nSeccomp:\s2/);
    assert.match(host.sh(`cat ${master}/mounts`), /^overlay \/ overlay ro,/m);
  });

  it('runs tasks and a service', () => {
    waitForAgent();
    assert.match(
      host.sh('tepui run --timeout 60 --name hello -- echo hello from a task 2>&1'),
      /^hello from a task$/m,
    );
    host.sh(`tepui apply --timeout 60 -f ${SUPPORT}/sleeper.yaml`);
    assert.equal(host.sleepers().length, 1);
  });

  it("gives the agent root's HOME, and a task the HOME of its own user and nothing else of the unit", () => {
    assert.match(host.sh(`tr '\\0' '\\n' </proc/${property('agent', 'MainPID')}/environ`), /^HOME=\/root$/m);
    const variables = host.sh('tepui run --timeout 60 --name home --user tepui -- env 2>&1');
    assert.match(variables, /^HOME=\/var\/lib\/tepui$/m);
    assert.doesNotMatch(variables, /^(?:SHELL=|\w+=\/?root$)/m);
  });

  it("keeps tasks through a restart of the agent's unit", () => {
    const before = host.sleepers();
    host.sh('systemctl restart tepui-agent');
    waitForAgent();
    assert.deepEqual(host.sleepers(), before);
  });

  it('refuses to skip a release while the master or the agent runs, and replaces the release of a stopped host', () => {
    const install = `dpkg --install ${debianPackage()}`;
    host.sh(PRETEND_0_5);
    const [tasks, master] = [host.sleepers(), property('master', 'MainPID')];
    for (const unit of ['agent', 'master']) {
      assert.match(
        host.sh(`! ${install} 2>&1`),
        /runs release 0\.5\.0.* Upgrade every host to 0\.6\.0 first/,
      );
      assert.deepEqual(
        [host.sh('tepui --version').split('+')[0], property('master', 'MainPID')],
        ['0.5.0', master],
      );
      host.sh(`systemctl stop tepui-${unit}`);
    }
    host.sh(`${install}; systemctl start tepui-master tepui-agent`);
    waitForAgent();
    assert.deepEqual([host.sh('tepui --version'), host.sleepers()], [RELEASE, tasks]);
  });

  it('refuses a host whose task supervisor is of 0.1.0, until that has no task', async () => {
    const [install, old] = [`dpkg --install ${debianPackage()}`, `/opt/tepui/node ${earliest}`];
    const masters = '--masters 127.0.0.1:15060';
    host.sh(
      `systemd-run --unit old ${old} dev --masters 1 --agents 1 --no-sample --dir /srv/old --port-offset 10000`,
    );
    host.sh(
      `systemd-run --unit old-task ${old} run ${masters} --timeout 120 -- sh -c 'echo $$$$ > /srv/task; exec sleep 600'`,
    );
    const task = await eventually(() => host.sh('cat /srv/task'), TIMEOUT_MS);
    assert.match(
      host.sh(`! ${install} 2>&1`),
      /task supervisor \(pid \d+\) still runs tasks.*tepui agents drain/,
    );
    host.sh(`kill ${task}`);
    await eventually(() => host.sh(`test ! -e /proc/${task} && echo gone`), TIMEOUT_MS);
    host.sh(`${install}; systemctl stop old`);
    waitForAgent();
  });

  it('restarts both units in an upgrade, and keeps tasks, state, keys and configuration', () => {
    const kept = () => [host.sleepers(), digests('/etc/tepui /var/lib/tepui/master-keys/cluster-keys.json')];
    const [before, agent] = [kept(), property('agent', 'MainPID')];
    host.sh(`dpkg --install ${nextDebianPackage()}`);
    assert.match(waitForAgent(), new RegExp(`host1 +leader +${NEXT_VERSION}`));
    assert.notEqual(property('agent', 'MainPID'), agent);
    assert.deepEqual(kept(), before);
    assert.match(host.sh('tepui services --timeout 60'), /sleeper/);
  });

  it('stops processes and tasks when it is removed, and a new installation finds the state', async () => {
    host.sh('dpkg --remove tepui; test ! -e /opt/tepui; test ! -e /usr/bin/tepui');
    await eventually(
      () => host.sh('ls -l /proc/[0-9]*/exe 2>&1 | grep -c /opt/tepui || true') === '0',
      TIMEOUT_MS,
    );
    assert.deepEqual(host.sleepers(), []);
    const before = digests('/etc/tepui /var/lib/tepui');
    host.sh(`dpkg --install ${debianPackage()}; dpkg --purge tepui`);
    assert.equal(digests('/etc/tepui /var/lib/tepui'), before);
    host.sh(`dpkg --install ${debianPackage()}; systemctl start tepui-master`);
    assert.match(host.sh('tepui services --timeout 60'), /sleeper/);
  });
});
