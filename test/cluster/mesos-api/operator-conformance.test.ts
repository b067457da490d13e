// Tags: slow
import assert from 'node:assert/strict';
import { JSON_TYPE, PROTOBUF_TYPE } from '../../compat/mesos/http.js';
import { unexplained } from '../../compat/mesos/operator/differences.js';
import { tour } from '../../compat/mesos/operator/script.js';
import { readRecording } from '../../compat/mesos/recording.js';
import { DevCluster } from '../../support/dev-cluster.js';

describe('the operator API and the legacy endpoints answer as Mesos 1.11 did', () => {
  let cluster: DevCluster | undefined;

  afterEach(() => cluster?.stop());

  for (const [place, mediaType, count] of [
    ['the leader', JSON_TYPE, 1],
    ['a follower', PROTOBUF_TYPE, 3],
  ] as const) {
    it(`in ${mediaType} at ${place}`, async () => {
      cluster = await DevCluster.start({ masters: count, agents: 1 });
      const { masters, leader } = cluster.announcement;
      const master = masters.find(({ id }) => (id === leader) === (place === 'the leader'))!;
      const answers = await tour(master.http!, mediaType);
      const lacking = unexplained(readRecording('operator/mesos-1.11.json'), answers);
      // Protobuf cannot tell an empty list from none.
      const invisible = (line: string): boolean =>
        mediaType === PROTOBUF_TYPE && /^(GET_|event ).*: \[\]$/.test(line);
      assert.deepEqual(
        lacking.filter((line) => !invisible(line)),
        [],
      );
    });
  }
});
