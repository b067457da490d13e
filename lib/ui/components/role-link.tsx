import { links } from '../shell/links.js';

export function RoleLink({ role }: { role: string }) {
  return <a href={links.role(role)}>{role === '*' ? '* (default)' : role}</a>;
}

export function RoleLinks({ roles }: { roles: readonly string[] }) {
  return <>{roles.flatMap((role, i) => [i > 0 && ', ', <RoleLink role={role} />])}</>;
}
