import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import type { Service } from '../../../lib/client/index.js';
import { versionsTable } from '../../../lib/interfaces/cli/services/views.js';
import { orchestratorService, secretsService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { PHONE, TIMEOUT_MS, Tab, launchChromium } from './support/browser.js';
import { apply } from './support/workloads.js';

const SIZE = { cpus: 0.1, mem: 32 };
const SMALL = { ...SIZE, drainDelay: 0, command: 'exec sleep 900', update: { stableFor: 0.1, watchFor: 0 } };

describe('services and secrets in the web UI', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let tab: Tab;

  const dialog = () => tab.page.getByRole('dialog');
  const until = (name: string, what: string, holds: (service: Service) => boolean): Promise<Service> =>
    eventually(
      async () => {
        const service = await cluster.operator.services.get(name);
        return holds(service) && service;
      },
      TIMEOUT_MS,
      what,
    );
  const deployed = (name: string, version: number) =>
    until(
      name,
      `version ${version} of ${name} runs`,
      (one) => one.version === version && one.state === 'healthy',
    );
  const secretNames = async () =>
    (await cluster.operator.invoke(secretsService.methods.listSecrets, {})).secrets.map(({ name }) => name);

  before(async () => {
    [browser, cluster] = await Promise.all([launchChromium(), DevCluster.start({ masters: 1, agents: 1 })]);
    tab = await Tab.open(browser, `http://${cluster.master('m1').http}`);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser.close();
    await cluster.stop();
  });

  it('refuses to add a secret that exists, however its name is written', async () => {
    const add = async (name: string, value: string): Promise<void> => {
      await tab.button('Add secret').click();
      await dialog().getByRole('textbox', { name: 'Name' }).fill(name);
      await dialog().getByRole('textbox', { name: 'Value' }).fill(value);
      await dialog().getByRole('button', { name: 'Add secret' }).click();
    };
    await tab.go('secrets');
    await add('shop/db', 'first');
    await dialog().waitFor({ state: 'hidden' });
    await add('/shop/db', 'second');
    await tab.shows('The secret shop/db exists', 'Nothing was changed.');
    await tab.confirm('Cancel');
    const sha256 = createHash('sha256').update('first').digest();
    assert.ok(
      (await cluster.operator.invoke(secretsService.methods.compareSecret, { name: 'shop/db', sha256 }))
        .equal,
    );
  });

  it('lets only one of several callers create a secret', async () => {
    const { createSecret, deleteSecret } = secretsService.methods;
    const outcomes = await Promise.all(
      ['a', 'b', 'c'].map((value) =>
        cluster.operator.invoke(createSecret, { name: 'raced', value: Buffer.from(value) }).then(
          () => 'created',
          (error: { code: string }) => error.code,
        ),
      ),
    );
    assert.deepEqual(outcomes.sort(), ['SECRET_EXISTS', 'SECRET_EXISTS', 'created']);
    await cluster.operator.invoke(deleteSecret, { name: 'raced' });
  });

  it('removes a secret, but not one that is in use', async () => {
    await cluster.operator.invoke(secretsService.methods.setSecret, {
      name: 'shop/db',
      value: Buffer.from('x'),
    });
    await apply(cluster.operator, { name: 'user', ...SMALL, instances: 0, secrets: { DB: 'shop/db' } });
    await tab.go('secrets');
    await tab.button('Remove').waitFor();
    await tab.page.setViewportSize(PHONE);
    await tab.assertAccessible();
    await tab.page.setViewportSize({ width: 1280, height: 800 });
    await tab.button('Remove').click();
    await dialog().getByRole('button', { name: 'Remove' }).click();
    await tab.shows('shop/db is used by service user');
    await cluster.operator.services.remove('user');
    await tab.confirm('Remove');
    await tab.shows('No secrets yet');
    assert.deepEqual(await secretNames(), []);
  });

  it('rolls back past a restart, to the version that the dialog names', async () => {
    await apply(cluster.operator, { name: 'web', ...SMALL, mem: 40 });
    await deployed('web', 1);
    await apply(cluster.operator, { name: 'web', ...SMALL, mem: 48 });
    await deployed('web', 2);
    await tab.go('services/web');
    await tab.act('Restart');
    await deployed('web', 3);
    await tab.button('Roll back').click();
    await tab.shows('Version 1 is deployed again', '- mem: 48', '+ mem: 40');
    await tab.assertAccessible();
    assert.equal((await cluster.operator.services.get('web')).version, 3);
    await tab.confirm('Roll back');
    assert.equal((await deployed('web', 4)).spec!.mem, 40);
  });

  it('says that a new service would replace one that exists', async () => {
    await tab.go('services');
    await tab.follow('New service');
    await tab.main.getByRole('textbox', { name: 'Spec' }).press('ControlOrMeta+a');
    await tab.page.keyboard.insertText('name: /web\ncommand: other\n');
    await tab.button('Review').click();
    await tab.shows('The service web exists, and this text replaces its spec.');
    await tab.confirm('Cancel');
    await tab.button('Discard').click();
  });

  it('calls no reservation a limit on an agent that enforces none', async () => {
    await tab.go('services/web');
    await tab.shows('40 MB reserved for each instance; no limit is enforced on a1');
    assert.doesNotMatch(await tab.main.innerText(), /its limit/);
  });

  it('offers Start, and not Stop, for a service that was scaled to 0', async () => {
    await tab.go('services/web');
    await tab.act('Scale', 0);
    await tab.button('Start').waitFor();
    assert.equal(await tab.button('Stop').or(tab.button('Restart')).count(), 0);
    const { warnings } = await cluster.operator.invoke(orchestratorService.methods.startServices, {
      names: ['web'],
    });
    assert.deepEqual(warnings, ['web has 0 instances; scale it to start some']);
    await tab.act('Start');
    await until('web', 'web runs again', ({ ready }) => ready === 1);
  });

  it('shows for each version only what it changed, and no scaling', async () => {
    const { services } = cluster.operator;
    await apply(cluster.operator, { name: 'api', ...SMALL, description: 'one' });
    await services.scale('api', 2);
    await apply(cluster.operator, { name: 'api', ...SMALL, description: 'two', instances: 2 });
    await services.scale('api', 3);
    await apply(cluster.operator, { name: 'api', ...SMALL, description: 'two', mem: 48, instances: 1 });
    await services.scale('api', 0);
    await tab.go('services/api/versions');
    await tab.shows('Version 3');
    assert.deepEqual(await tab.main.locator('del, ins').allInnerTexts(), [
      '- instances: 3',
      '+ instances: 1',
      '- mem: 32',
      '+ mem: 48',
      '- description: "one"',
      '+ description: "two"',
    ]);
    assert.match(versionsTable(await services.versions('api'), Date.now()), /^ *2 .* {2}description$/m);
    await tab.button('Roll back to this').last().click();
    await tab.shows('Version 1 is deployed again');
    assert.doesNotMatch(await dialog().innerText(), /instances/);
    await tab.confirm('Cancel');
  });

  it('shows the exit status and the command of an instance that was replaced for its crashes', async () => {
    const restart = { delay: 0.1, factor: 100, maxDelay: 600 };
    await apply(cluster.operator, {
      name: 'crash',
      ...SMALL,
      command: 'exit 3',
      ready: { command: 'false' },
      restart,
      update: { maxFailures: 0 },
    });
    const { lastFailure } = await until(
      'crash',
      'its task is stopped',
      (one) => one.restarts >= 3 && one.instances.length === 0,
    );
    await apply(cluster.operator, { name: 'crash', ...SMALL });
    await tab.go('tasks?show=failed');
    await tab.main
      .getByRole('row', { name: lastFailure!.taskId })
      .filter({ hasText: 'Failed' })
      .getByRole('link')
      .first()
      .click();
    await tab.shows(
      /^Failed\. Command exited with status 3/,
      /^exit 3$/,
      /^Version 1$/,
      'its command had ended',
    );
    assert.doesNotMatch(await tab.main.innerText(), /operator/);
  });

  it("shows the command of a job's task and of a sidecar that have ended", async () => {
    const sidecars = [{ name: 'side', ...SIZE, command: ['sleep', '901'] }];
    await apply(
      cluster.operator,
      { kind: 'job', name: 'once', ...SIZE, command: 'exit 4' },
      { name: 'pod', ...SMALL, sidecars },
    );
    await deployed('pod', 1);
    await cluster.operator.services.scale('pod', 0);
    for (const [name, command] of [
      ['once', 'exit 4'],
      ['pod', 'exec sleep 900'],
      ['pod.side', 'sleep 901'],
    ] as const) {
      await tab.go('tasks?show=all');
      await tab.follow(name);
      await tab.shows('Spec at launch', new RegExp(`^${command}$`));
    }
  });

  it('calls a service recovering once it is ready after a crash loop', async () => {
    const flag = path.join(cluster.dir, 'mended');
    const command = `test -e ${flag} && exec sleep 900`;
    const restart = { delay: 0.2, factor: 1 };
    await apply(cluster.operator, {
      name: 'loop',
      ...SMALL,
      command,
      restart,
      update: { stableFor: 0.1, maxFailures: 0 },
    });
    await until('loop', 'loop has failed three times', ({ restarts }) => restarts >= 3);
    writeFileSync(flag, '');
    await until('loop', 'loop is ready', ({ state, ready }) => state === 'crash-looping' && ready === 1);
    await tab.go('services/loop');
    await tab.shows(/^Recovering$/, '1 instance is ready again, but had failed');
    assert.doesNotMatch(await tab.main.innerText(), /Crash looping/);
  });
});
