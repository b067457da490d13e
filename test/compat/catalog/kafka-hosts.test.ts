import assert from 'node:assert/strict';
import { assertHasAll, describeHostLoss, until } from './host-loss.js';
import { acknowledged, FEW_PARTITIONS, startProducer } from './kafka-producer.js';
import { PackageSite } from './package-site.js';
import { startTepui } from '../../support/network-site.js';

const site = new PackageSite();
const SERVICE = 'kafka/broker';

describeHostLoss(site, {
  name: 'kafka',
  service: SERVICE,
  install: () => site.install('kafka', FEW_PARTITIONS),

  async startWriter() {
    const producer = startProducer(
      site.dir,
      (await site.status('kafka')).endpoints['bootstrap']!,
      await site.password('kafka'),
      await site.certificate('kafka'),
    );
    return { acknowledged: () => acknowledged(producer), stop: () => producer.kill() };
  },

  /** The active controller. Each broker also leads a partition. */
  async victim() {
    const { id } = (await site.instances(SERVICE))[0]!;
    const quorum = await site.cli(`exec ${id} -- sh tool.sh MetadataQuorumCommand describe --status`);
    return Number(/^LeaderId:\s+(\d)$/m.exec(quorum)![1]);
  },

  async reads(values) {
    const command = 'catalog run kafka consume -- --topic numbers --from-beginning';
    const consumer = startTepui(site.control, 'consumer', command.split(' '));
    await until('the consumer has read all', () => {
      if (!consumer.hasEnded) assertHasAll(consumer.stdout.split('\n'), values);
      return true;
    });
    assert.ok(!consumer.hasEnded, consumer.stderr);
    await site.control.stop('consumer', 'SIGTERM');
  },

  async members() {
    const topic = await site.run('kafka', 'topics', '--describe', '--topic', 'numbers');
    const inSync = [...topic.matchAll(/\tIsr: ([\d,]+)/g)].map(([, ids]) => ids!.split(',').sort().join());
    assert.deepEqual(inSync, ['0,1,2', '0,1,2', '0,1,2'], topic);
    const directoryId = 'grep ^directory.id= data/logs/meta.properties';
    return Promise.all(
      (await site.instances(SERVICE)).map(({ id }) => site.cli(`exec ${id} -- ${directoryId}`)),
    );
  },
});
