import assert from 'node:assert/strict';
import { PrincipalMapper } from '../../../../../lib/cluster/zookeeper/kerberos/names.js';

function mapper(...authToLocal: string[]): PrincipalMapper {
  return new PrincipalMapper(
    { removeHostFromPrincipal: true, removeRealmFromPrincipal: true, authToLocal },
    'HOME',
  );
}

describe('the sasl id of a Kerberos principal', () => {
  it('is the whole principal if no rule applies, so that another realm cannot take a local name', () => {
    assert.equal(mapper('DEFAULT').saslId('nn/host@HOME'), 'nn');
    assert.equal(mapper('DEFAULT').saslId('nn/host@AWAY'), 'nn/host@AWAY');
    assert.equal(mapper().saslId('nn@HOME'), 'nn@HOME');
  });

  it('comes from the first rule that matches the whole name, also among several rules in one text', () => {
    const rules = mapper('RULE:[1:$1](n)s/n/x/ RULE:[1:$1.$0](n.*)s/n/m/\nDEFAULT');
    assert.deepEqual(
      ['n@HOME', 'nn@HOME', 'on@HOME'].map((one) => rules.saslId(one)),
      ['x', 'mn.HOME', 'on'],
    );
  });

  it("has its replacement in Java's syntax", () => {
    assert.equal(mapper(String.raw`RULE:[1:$1]s/(a)(b)/$2\$$0$11/`).saslId('abc@HOME'), 'b$aba1c');
  });

  it('does not exist for three components, an escaped separator, or an empty result', () => {
    for (const principal of ['a/b/c@HOME', String.raw`a\/b@HOME`, String.raw`a\@b@HOME`, '@HOME'])
      assert.equal(mapper('DEFAULT').saslId(principal), null);
    assert.equal(mapper('RULE:[1:$1]s/.*//').saslId('a@HOME'), null);
  });

  it('never looks like the principal of another kind of login', () => {
    for (const principal of ['zookeeper:super@HOME', 'cert:web@AWAY'])
      assert.equal(mapper('DEFAULT').saslId(principal), null);
    assert.equal(mapper('DEFAULT').saslId('sql/host:1433@AWAY'), 'sql/host:1433@AWAY');
  });

  it('is never computed from a rule that is not valid or would mean something else than in Java', () => {
    const wrong = {
      'RULE:[1:$1]s/a/b//L': /\/L is not valid: write DEFAULT or RULE/,
      'RULE:[1:$2]': /replace \$2 with one of \$0 to \$1/,
      'RULE:[1:$1]s/a/$1/': /\$1 is not the number of a group/,
      'RULE:[1:$1]s/a(?=b)/c/': /syntax of RE2/,
      'RULE:[1:$1]([a-z&&b]+)': /inside a character class/,
    };
    for (const [rule, message] of Object.entries(wrong))
      assert.throws(() => mapper(rule), { code: 'CONFIG', message });
    assert.equal(mapper(String.raw`RULE:[1:$1](\Q[[\E\[[a][b])s/.*/x/`).saslId('[[[ab@HOME'), 'x');
  });
});
