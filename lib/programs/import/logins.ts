// Translates a ZooKeeper server's JAAS section and its superusers.
import { existsSync } from 'node:fs';
import { readText } from '../../base/documents/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { literalPath } from '../node/config/index.js';
import { parseJaas, type LoginModule } from './jaas.js';
import { locate, type ZooKeys, type ZooSurroundings } from './zoo-keys.js';

const JAAS_PROPERTY = 'java.security.auth.login.config';
const KRB5_PROPERTY = 'java.security.krb5.conf';
const USER_PREFIX = 'user_';

/** Returns keys of the section `zookeeper`. `hasClientCa` says whether certificates can be verified. Throws CONFIG. */
export function translateLogins(keys: ZooKeys, hasClientCa: boolean, surroundings: ZooSurroundings): object {
  const modules = serverSection(keys, surroundings);
  const krb5 = modules.find(({ className }) => className.endsWith('.Krb5LoginModule'));
  // A server with a Kerberos principal offers only GSSAPI, so the passwords of its section admit nobody.
  const sasl = {
    saslUsers: krb5 === undefined ? saslUsers(keys, modules) : undefined,
    kerberos: krb5 && kerberos(keys, krb5, surroundings),
  };
  // A Kerberos client can have the id `super` only without its realm.
  const canBeSuper = sasl.saslUsers?.['super'] !== undefined || sasl.kerberos?.removeRealmFromPrincipal;
  const names = (pattern: RegExp, scheme: string): string[] =>
    [...keys.left.keys()]
      .filter((key) => pattern.test(key))
      .flatMap((key) => keys.text(key) || [])
      .map((id) => `${scheme}:${id}`);
  const superUsers = [
    ...names(/^superUser(\.|$)/, 'sasl'),
    ...(hasClientCa ? names(/^X509AuthenticationProvider\.superUser$/, 'x509') : []),
  ];
  return {
    ...sasl,
    saslSuper: canBeSuper || undefined,
    superUsers: superUsers.length > 0 ? [...new Set(superUsers)] : undefined,
  };
}

function serverSection(keys: ZooKeys, { jaas, properties, configDir }: ZooSurroundings): LoginModule[] {
  const section = keys.text('sasl.serverconfig') ?? 'Server';
  // With two equal signs, Java reads no other JAAS file.
  const named = properties.get(JAAS_PROPERTY)?.replace(/^=/, '');
  const file = jaas ?? (named === undefined ? undefined : locate(withoutScheme(named), configDir));
  if (file === undefined) {
    const usesSasl = [...keys.left.values()].some((value) => value.endsWith('.SASLAuthenticationProvider'));
    if (usesSasl)
      keys.notes.push({
        key: JAAS_PROPERTY,
        why: 'no JAAS file was found, so no client can log in with SASL; give --jaas',
      });
    return [];
  }
  if (jaas === undefined && !existsSync(file)) {
    keys.unresolved[JAAS_PROPERTY] =
      `${file} was not found, so no client can log in with SASL. Import again with --jaas.`;
    return [];
  }
  const modules = parseJaas(file, readText(file, { code: 'CONFIG', noun: 'JAAS' })).get(section);
  if (modules === undefined)
    keys.notes.push({
      key: JAAS_PROPERTY,
      why: `${file} has no section ${JSON.stringify(section)}, so no client can log in with SASL`,
    });
  const expand = (key: string, value: string): string =>
    value.replaceAll(/\$\{(?!\{)([^}]+)\}/g, (_, name: string) => {
      const found = name === '/' ? '/' : properties.get(name);
      if (found !== undefined) return found;
      throw new TepuiError(
        'CONFIG',
        `${file}: the option ${key} uses a system property that the JVM flags do not set: add it to --jvm-flags`,
      );
    });
  return (modules ?? []).map(({ className, options }) => ({
    className,
    options: new Map([...options].map(([key, value]) => [key, expand(key, value)])),
  }));
}

function saslUsers(keys: ZooKeys, modules: readonly LoginModule[]): Record<string, string> | undefined {
  const options = modules.flatMap((one) => [...one.options]).filter(([key]) => key.startsWith(USER_PREFIX));
  const users = new Map(options.map(([key, password]) => [key.slice(USER_PREFIX.length), password]));
  if (users.has('super'))
    users.set('super', keys.text('SASLAuthenticationProvider.superPassword') ?? users.get('super')!);
  for (const [user, password] of users) {
    if (user !== '' && password !== '') continue;
    users.delete(user);
    keys.notes.push({
      key: USER_PREFIX + user,
      why: 'left out, since Tepui takes no empty name or password',
    });
  }
  return users.size > 0 ? Object.fromEntries(users) : undefined;
}

function kerberos(keys: ZooKeys, { options }: LoginModule, { configDir, properties }: ZooSurroundings) {
  const keytab = options.get('keyTab');
  if (!keytab) {
    keys.unresolved['keyTab'] =
      'The Krb5LoginModule of the JAAS file names no keytab. Set `zookeeper.kerberos`.';
    return undefined;
  }
  const krb5 = properties.get(KRB5_PROPERTY);
  if (krb5 !== undefined)
    keys.notes.push({ key: KRB5_PROPERTY, why: `run the master with KRB5_CONFIG=${JSON.stringify(krb5)}` });
  const [principal, rules] = [options.get('principal'), keys.text('security.auth_to_local')];
  return {
    keytab: literalPath(locate(withoutScheme(keytab), configDir)),
    principal: principal === '*' ? undefined : principal,
    // ZooKeeper takes only this spelling for true.
    removeHostFromPrincipal: keys.text('kerberos.removeHostFromPrincipal') === 'true',
    removeRealmFromPrincipal: keys.text('kerberos.removeRealmFromPrincipal') === 'true',
    authToLocal: rules === undefined ? undefined : rules.trim() === '' ? [] : [rules],
  };
}

function withoutScheme(file: string): string {
  return file.replace(/^file:(\/\/)?/i, '');
}
