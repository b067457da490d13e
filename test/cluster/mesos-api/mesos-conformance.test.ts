// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { DevCluster } from '../../support/dev-cluster.js';
import { Conversation } from '../../compat/mesos/conversation.js';
import { SCRIPTS } from '../../compat/mesos/conversations/index.js';
import { DIFFERENCES } from '../../compat/mesos/differences.js';
import { JSON_TYPE, PROTOBUF_TYPE } from '../../compat/mesos/http.js';
import { readRecording } from '../../compat/mesos/recording.js';
import { read } from '../../unit/docs/pages.js';

const recording = readRecording();

/** What Mesos answered, with the deliberate differences applied. */
function expected(title: string): string[] {
  const lines = [...recording[title]!];
  for (const [mesos, tepui] of DIFFERENCES[title] ?? []) {
    assert.ok(lines.includes(mesos), `Mesos did not answer "${mesos}"`);
    lines[lines.indexOf(mesos)] = tepui;
  }
  return lines;
}

describe('conversations that were recorded with Mesos 1.11', () => {
  let cluster: DevCluster;

  before(async () => {
    cluster = await DevCluster.start({ masters: 3, agents: 1 });
  });
  after(() => cluster?.stop());

  it('cover every script and every listed difference', () => {
    assert.deepEqual(Object.keys(recording), Object.keys(SCRIPTS));
    assert.deepEqual(
      Object.keys(DIFFERENCES).filter((title) => !(title in SCRIPTS)),
      [],
    );
  });

  it('are counted correctly in the README', () => {
    const [all, different] = [Object.keys(SCRIPTS).length, Object.keys(DIFFERENCES).length];
    const claim = `${all} scripted conversations.*, ${all - different} give the same.*The other ${different} have`;
    assert.match(read('README.md'), new RegExp(claim, 's'));
  });

  for (const [place, mediaType] of [
    ['the leader', JSON_TYPE],
    ['a follower', PROTOBUF_TYPE],
  ] as const) {
    describe(`in ${mediaType} at ${place}`, () => {
      for (const [title, script] of Object.entries(SCRIPTS)) {
        it(title, async () => {
          const { masters, leader } = cluster.announcement;
          const master = masters.find(({ id }) => (id === leader) === (place === 'the leader'))!;
          assert.deepEqual(await Conversation.run(script, master.http!, mediaType), expected(title));
        });
      }
    });
  }
});
