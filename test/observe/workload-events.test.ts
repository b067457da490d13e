import assert from 'node:assert/strict';
import { UNRESTRICTED } from '../../lib/auth/index.js';
import { WorkloadEvents } from '../../lib/observe/timeline/workload-events.js';
import { encodeRecord } from '../../lib/orchestrator/engine/records.js';
import { readNative } from '../../lib/spec/read/index.js';

describe('the events of a service, after a start from a snapshot', () => {
  it('are its changes, and not what its records said before', () => {
    const { spec } = readNative({ name: 'web', command: 'serve' }, () => '');
    const main = { spec, grant: UNRESTRICTED, version: 1, updatedMs: 1 };
    const status = {
      deployment: { state: 'complete', version: 1, finishedMs: 2 },
      backoff: null,
      autoscale: null,
      stable: { hash: 'h', version: 1 },
      verdicts: { h: 'proven' },
    };
    const records: Record<string, object> = { 'service/web': main, 'service/web#status': status };
    const store = {
      get: (_: string, key: string) => ({ value: encodeRecord(records[key]!) }),
      list: () => Object.keys(records).map((key) => ({ key })),
    };
    const [machine, events] = [{ store } as never, new WorkloadEvents()];
    events.prime(machine);
    records['service/web'] = { ...main, maintenance: true };
    assert.deepEqual(
      Object.keys(records).flatMap((key) => events.changed(machine, key).map(({ event }) => event)),
      ['maintenance-on'],
    );
  });
});
