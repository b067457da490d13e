import assert from 'node:assert/strict';
import { OutageWarnings } from '../../../../lib/agent/control/session/outage.js';
import { quiet } from '../../../support/quiet.js';
import { VirtualTime } from '../../../support/virtual-time.js';

describe('an agent without a master', () => {
  let time: VirtualTime;
  let warnings: string[];
  let outage: OutageWarnings;

  beforeEach(() => {
    time = new VirtualTime();
    warnings = [];
    outage = new OutageWarnings(time, { ...quiet, warn: (_, message) => warnings.push(message) });
  });

  function failFor(seconds: number): void {
    for (let i = 0; i < seconds; i++) {
      outage.failed(`m${i % 2}:5060`, 'refused');
      time.advance(1000);
    }
  }

  it('says nothing about failovers, however many', () => {
    for (let i = 0; i < 5; i++) {
      failFor(2);
      outage.registered('m0:5060');
    }
    assert.deepEqual(warnings, []);
  });

  it('names each address after three seconds, then once a minute, and says when it is over', () => {
    failFor(70);
    outage.registered('m1:5060');
    assert.deepEqual(
      warnings.map((text) => text.replace(/\. Check .*/, '')),
      [
        'cannot register with any master for 3 s, still trying (m0:5060: refused; m1:5060: refused)',
        'cannot register with any master for 63 s, still trying (m0:5060: refused; m1:5060: refused)',
        'registered with m1:5060 after 70 s without a master',
      ],
    );
  });
});
