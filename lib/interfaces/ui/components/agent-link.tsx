import { links } from '../shell/links.js';
import { Link } from './link.js';

export function AgentLink({ id, name }: { id: string; name: string }) {
  return <Link to={links.agent(id)}>{name || id}</Link>;
}
