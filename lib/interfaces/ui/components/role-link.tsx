import { links } from '../shell/links.js';
import { Link } from './link.js';

export function RoleLink({ role }: { role: string }) {
  return <Link to={links.role(role)}>{role === '*' ? '* (default)' : role}</Link>;
}

export function RoleLinks({ roles }: { roles: readonly string[] }) {
  return <>{roles.flatMap((role, i) => [i > 0 && ', ', <RoleLink role={role} />])}</>;
}
