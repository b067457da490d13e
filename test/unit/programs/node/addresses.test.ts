import assert from 'node:assert/strict';
import fc from 'fast-check';
import {
  checkApart,
  checkExposure,
  checkReachable,
  isLoopback,
  parseAddress,
} from '../../../../lib/programs/node/addresses.js';

describe('an address', () => {
  it('is a host and a port, divided at the last colon', () => {
    assert.deepEqual(parseAddress('db-7.example:5070'), { host: 'db-7.example', port: 5070 });
  });

  it('has IPv6 hosts in brackets, and gives them without', () => {
    assert.deepEqual(parseAddress('[fe80::1]:5070'), { host: 'fe80::1', port: 5070 });
  });

  it('may have port 0, where the system chooses', () => {
    assert.equal(parseAddress('127.0.0.1:0').port, 0);
  });

  for (const text of [
    '',
    'host',
    ':5070',
    'host:',
    'host:port',
    'host:-1',
    'host:65536',
    'host:1.5',
    'host: 1',
  ]) {
    it(`is refused when it is none: "${text}"`, () => {
      assert.throws(() => parseAddress(text), {
        code: 'CONFIG',
        message: `not a host:port address: ${text}`,
      });
    });
  }

  it('is read back as it was written, whatever the host and port', () => {
    const host = fc.oneof(fc.domain(), fc.ipV4());
    fc.assert(
      fc.property(host, fc.integer({ min: 0, max: 65_535 }), (name, port) => {
        assert.deepEqual(parseAddress(`${name}:${port}`), { host: name, port });
      }),
    );
  });
});

describe('a loopback address', () => {
  for (const text of ['localhost:1', '127.0.0.1:1', '127.9.9.9:1', '[::1]:1']) {
    it(`is ${text}`, () => assert.equal(isLoopback(text), true));
  }
  for (const text of ['0.0.0.0:1', '[::]:1', '10.0.0.1:1', '127.example.org:1', 'localhost.example.org:1']) {
    it(`is not ${text}`, () => assert.equal(isLoopback(text), false));
  }
});

describe('a listener that other hosts can reach', () => {
  const LISTEN = ['127.0.0.1:5060', '0.0.0.0:5070'];

  it('is refused without TLS, and the refusal names only that listener', () => {
    assert.throws(() => checkExposure(LISTEN, false, false), {
      code: 'CONFIG',
      message: '0.0.0.0:5070 can be reached from outside without TLS: set tls, or insecure: true',
    });
  });

  it('is warned of, each one by its address, when the operator says that it is meant', () => {
    assert.deepEqual(checkExposure([...LISTEN, '10.0.0.1:5060'], false, true), [
      'insecure: the traffic to 0.0.0.0:5070 is not encrypted',
      'insecure: the traffic to 10.0.0.1:5060 is not encrypted',
    ]);
  });

  it('causes no warning with TLS, nor does a loopback listener without TLS', () => {
    assert.deepEqual(checkExposure(LISTEN, true, false), []);
    assert.deepEqual(checkExposure(['127.0.0.1:5060'], false, false), []);
  });
});

describe('the listeners of a master', () => {
  for (const listen of [
    ['127.0.0.1:5060', '127.0.0.1:5060'],
    ['127.0.0.1:5060', '127.0.0.1:5070', '0.0.0.0:5060'],
    ['[::]:5060', '127.0.0.1:5060'],
  ]) {
    it(`cannot share a port: ${listen.join(', ')}`, () =>
      assert.throws(() => checkApart(listen), {
        code: 'CONFIG',
        message: /two listeners cannot share a port/,
      }));
  }

  it('may have one port on several addresses, and any port each', () => {
    checkApart(['127.0.0.1:5060', '127.0.0.2:5060', '127.0.0.1:0', '127.0.0.1:0']);
  });
});

describe('the address that a new master tells', () => {
  for (const listen of ['127.0.0.1:5070', '0.0.0.0:5070', '[::]:5070']) {
    it(`cannot be ${listen} for masters of other hosts`, () => {
      const message = `other masters cannot connect to ${listen}: set advertise.peer or --advertise-peer to an address that they can reach`;
      assert.throws(() => checkReachable(listen, ['10.0.0.1:5070']), { code: 'CONFIG', message });
    });
  }

  it('may be a loopback address if a peer has one too, and may always be any other address', () => {
    checkReachable('127.0.0.1:5170', ['10.0.0.1:5070', '127.0.0.1:5070']);
    checkReachable('10.0.0.2:5070', ['10.0.0.1:5070']);
  });
});
