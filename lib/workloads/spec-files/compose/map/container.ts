/** Maps the keys that control a container's isolation, such as capabilities, devices and security options. */
import { parseCapability } from '../../../../base/primitives/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';

/** Matches the `security_opt` values that only ask for the default, and so need no warning. */
const USUAL_SECURITY = /^(?:no-new-privileges[:=]false|label[:=]disable|apparmor[:=]unconfined)$/;
const NO_NEW_PRIVILEGES = /^no-new-privileges(?:[:=]true)?$/;

export function mapContainer(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, at, draft } = workload;
  draft.set('init', service.init, [...at, 'init']);
  draft.set('readOnlyRoot', service.read_only, [...at, 'read_only']);
  draft.set('privileged', service.privileged, [...at, 'privileged']);
  if (service.privileged !== true) {
    draft.set('capAdd', capabilities(service.cap_add), [...at, 'cap_add']);
    draft.set('capDrop', capabilities(service.cap_drop), [...at, 'cap_drop']);
  }
  for (const [i, one] of (service.tmpfs ?? []).entries()) draft.add('tmpfs', one, [...at, 'tmpfs', i]);
  for (const [name, limit] of Object.entries(service.ulimits ?? {})) {
    const value = typeof limit === 'number' ? limit : { soft: limit.soft, hard: limit.hard };
    draft.put('ulimits', name, value, [...at, 'ulimits', name]);
  }
  draft.put('sysctls', 'kernel.domainname', service.domainname || undefined, [...at, 'domainname']);
  for (const [name, value] of Object.entries(service.sysctls ?? {}))
    draft.put('sysctls', name, value, [...at, 'sysctls', name]);
  for (const [i, one] of (service.extra_hosts ?? []).entries())
    draft.add('extraHosts', one, [...at, 'extra_hosts', i]);
  for (const [i, { source, target, permissions }] of (service.devices ?? []).entries())
    if (/^[^/].*=/.test(source))
      frame.error(
        [...at, 'devices', i],
        "is a CDI name. For a GPU write `gpus`; otherwise write the device's path",
      );
    else
      draft.add('devices', { source, path: target || source, permissions: permissions || 'rwm' }, [
        ...at,
        'devices',
        i,
      ]);
  mapHostname(frame, workload);
  if (service.tty === true) draft.set('tty', true, [...at, 'tty']);
  if (service.stdin_open === true) draft.set('stdinOpen', true, [...at, 'stdin_open']);
  for (const [i, option] of (service.security_opt ?? []).entries())
    if (NO_NEW_PRIVILEGES.test(option)) draft.set('noNewPrivileges', true, [...at, 'security_opt', i]);
    else if (!USUAL_SECURITY.test(option))
      frame.warn(
        [...at, 'security_opt', i],
        "is ignored: every container has the agent's seccomp filter, and no AppArmor or SELinux profile. If it needs more, write cap_add or privileged",
      );
}

/** Normalizes and sorts capabilities, so that a change of spelling or order does not replace instances. */
function capabilities(written: readonly string[] | undefined): string[] | undefined {
  const names = written?.map((one) => {
    const name = parseCapability(one);
    return typeof name === 'string' ? name : one;
  });
  return names && [...new Set(names)].sort();
}

function mapHostname(frame: ComposeFrame, { service: { hostname = '' }, at, draft }: ComposeWorkload): void {
  const valid = hostname.replaceAll('_', '-');
  draft.set('hostname', valid || undefined, [...at, 'hostname']);
  if (valid !== hostname)
    frame.warn([...at, 'hostname'], `becomes ${valid}, since a host name has no underscores. Write it so`);
}
