import assert from 'node:assert/strict';
import path from 'node:path';
import { FULL_ACCESS } from '../../../lib/protocol/auth/index.js';
import { SecretStore } from '../../../lib/cluster/master/secrets/index.js';
import type { Caller } from '../../../lib/protocol/net/index.js';
import { readSettings } from '../../../lib/platform/orchestrator/volumes/backups/records.js';
import type { StorageCheckParts } from '../../../lib/platform/backups/storage-check.js';
import { OrchestratorView, Repositories } from '../../../lib/platform/orchestrator/index.js';
import { backupsHandlers } from '../../../lib/platform/backups/handlers.js';
import { KeyFile, KeyRing } from '../../../lib/cluster/pki/index.js';
import { commit } from '../../../lib/consensus/replica/index.js';
import { Repository } from '../../../lib/workloads/restic/index.js';
import { COMMAND_LEVEL } from '../../../lib/consensus/state/index.js';
import type { api } from '../../../lib/protocol/wire/index.js';
import { FakeGroup } from '../../unit/cluster/master/fake-group.js';
import { debianPackages } from '../../support/debian-packages.js';
import { tempDirectory } from '../../support/temp-directory.js';

const ADMIN = { access: FULL_ACCESS } as Caller;

describe('changes of the settings of backups', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let ticks: NodeJS.Timeout;
  let parts: StorageCheckParts;

  before(async () => {
    debianPackages('restic');
    directory = tempDirectory();
    const group = new FakeGroup(1);
    const [replica, time] = [group.member(1), group.time];
    const alone = {
      members: () => ({ voters: ['m1'], others: [] }),
      exchange: () => assert.fail('it has no peers'),
    };
    const secrets = new SecretStore(replica, new KeyRing(new KeyFile(directory.path), alone, time), time);
    const repositories = new Repositories(secrets, path.join(directory.path, 'work'));
    parts = {
      replica,
      repositories,
      view: new OrchestratorView(replica, time),
      clock: time,
      timers: time,
      get relay(): never {
        return assert.fail('it has no agents');
      },
      probeFrom: (_, { id, repository }) => new Repository(repository, repositories.workDir).probe(id),
    };
    group.elect(1);
    ticks = setInterval(() => time.advance(20), 20);
    await commit(replica, {
      kind: 'member-info',
      node: replica.node,
      member: replica.memberId,
      listeners: { http: '', grpc: '', peer: '', zookeeper: '' },
      release: '1',
      commandLevel: COMMAND_LEVEL,
      memoryBudgetBytes: 2 ** 30,
    });
  });

  after(() => {
    clearInterval(ticks);
    directory.remove();
  });

  /** Each call has handlers of its own, as on another master. */
  async function configure(id: string): Promise<void> {
    const handlers = backupsHandlers(parts);
    const unused = { s3_key_id: '', s3_secret_key: '', s3_region: '', ca: '', ssh_key: '', known_hosts: '' };
    const storage = { location: path.join(directory.path, id), ...unused };
    const request = { id, storage, password: id, schedule: '', time_zone: '' };
    for (let done = false; !done;)
      ({ done } = (await handlers.configureBackups(request, ADMIN)) as api.ConfigureBackupsReply);
  }

  it('name the storage of the secret after every commit, also when two run at once', async () => {
    const { replica, repositories } = parts;
    const inSettings: string[] = [];
    const inSecret: Promise<string>[] = [];
    replica.listen({
      applied: () => {
        const settings = readSettings(replica.stateMachine);
        inSettings.push(settings?.enabled === true ? settings.location : 'off');
        inSecret.push(
          repositories.access('').then(
            ({ storage }) => storage!.location,
            () => 'off',
          ),
        );
      },
    });
    await Promise.all([configure('one'), configure('two')]);
    await backupsHandlers(parts).disableBackups({}, ADMIN);
    assert.deepEqual(await Promise.all(inSecret), inSettings);
    assert.equal(new Set(inSettings).size, 3);
  });
});
