import assert from 'node:assert/strict';
import { parseJaas } from '../../../../lib/programs/import/jaas.js';
import { serverFlags, systemProperties } from '../../../../lib/programs/import/java-flags.js';

describe('a JAAS file', () => {
  it('may have comments, both kinds of quotes, escapes and several modules', () => {
    const text = String.raw`
      /* Server { Old required user_old="x"; }; */
      "Server"{ // user_commented="x"
        a.b.Digest$Module REQUIRED user_a = "//;}/*" 'user_b@x'='it"s'
          user_c="q\"\\\101\t" user_jürgen=bare-word_1.2;
        Second optional;
      };
      Client { };`;
    const options = { user_a: '//;}/*', 'user_b@x': 'it"s', user_c: 'q"\\A\t', user_jürgen: 'bare-word_1.2' };
    assert.deepEqual(Object.fromEntries(parseJaas('jaas.conf', text)), {
      Server: [
        { className: 'a.b.Digest$Module', options: new Map(Object.entries(options)) },
        { className: 'Second', options: new Map() },
      ],
      Client: [],
    });
  });

  it('is refused with the line of its mistake, and without its passwords', () => {
    for (const [text, message] of [
      [
        'Server {\n M required user_a="secret"\n};',
        'line 3: expected an option, or a semicolon after the last option',
      ],
      ['Server {\n M required user_a="secret;\n};', 'line 2: expected a value, in double quotes on one line'],
      ['Server { M required; }\n', 'line 1: expected a semicolon after }'],
      ['Server { M user_a="secret"; };', 'line 1: expected required, requisite, sufficient or optional'],
      ['Server { };\nServer { };', 'line 2: an earlier section has this name: remove one'],
      ['Server { /* open', 'line 1: expected the class of a login module, or }'],
    ] as const)
      assert.throws(() => parseJaas('f', text), { code: 'CONFIG', message: `f, ${message}` });
  });
});

describe("the JVM flags of ZooKeeper's start scripts", () => {
  it("are those of the server's variables, as the shell would expand them", () => {
    const first = `# Don't set JVMFLAGS=-Dcommented=1\nDIR=\${DIR:-/etc/zk}; export SERVER_JVMFLAGS='-Da=$DIR -Dlater=1'`;
    const second = [
      'export SERVER_JVMFLAGS="$SERVER_JVMFLAGS \\',
      '  -Db=${DIR}/b -Dc=\\"x y\\"',
      '  -Dd=$ZOOCFGDIR/d#e -De=$UNKNOWN" # -Df=1',
      'CLIENT_JVMFLAGS="-Dclient=1"',
      'JVMFLAGS+=" -Xmx1g -Dlater=2"',
    ].join('\n');
    assert.deepEqual(Object.fromEntries(systemProperties(serverFlags([first, second], '/conf'))), {
      a: '$DIR',
      b: '/etc/zk/b',
      c: 'x y',
      d: '/conf/d#e',
      e: '$UNKNOWN',
      later: '2',
    });
  });
});
