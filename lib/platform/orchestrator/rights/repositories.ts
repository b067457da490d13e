// Who may look up and push the builds in a repository of the cluster's registry.
import { mayLaunch, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { ownRepositoryOf, recordedRole } from '../../../cluster/master/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { containersOf, type Spec } from '../../../workloads/spec/index.js';
import { mayWrite } from '../api/rights.js';
import type { Desired } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { grantedRights } from '../launch/index.js';
import { withPackageTargets } from './packages.js';

export interface ContentContext {
  readonly stateMachine: StateMachine;
  readonly world: World;
  readonly access: Access;
}

/** Returns the name of a repository's service or job. A build's repository ends with that name, `PROJECT/SERVICE`. */
function workloadOf(repository: string): string {
  return repository.split('/').slice(-2).join('/');
}

function isOfProject({ name }: Spec, repository: string): boolean {
  return name.split('/')[0] === workloadOf(repository).split('/')[0];
}

/** Returns the services and jobs that use an image from the repository: by a tag, or by a digest if they are in its own project. */
function followers({ stateMachine, world }: ContentContext, repository: string): Desired<Spec>[] {
  const follows = (spec: Spec, image: string): boolean =>
    image.includes(repository) &&
    ownRepositoryOf(stateMachine, image) === repository &&
    (!image.includes('@') || isOfProject(spec, repository));
  return world
    .owners()
    .flatMap((owner) => world.record<Desired<Spec>>(owner)?.value ?? [])
    .filter(({ spec }) => containersOf(spec).some(({ image = '' }) => follows(spec, image)));
}

/**
 * Returns the roles that own a repository. One that nobody has claimed belongs to the roles
 * that deploy from it, preferring those of its own project.
 */
export function repositoryRoles(context: ContentContext, repository: string): string[] {
  const recorded = recordedRole(context.stateMachine, repository);
  if (recorded !== undefined) return [recorded];
  const specs = followers(context, repository).map(({ spec }) => spec);
  const own = specs.filter((spec) => isOfProject(spec, repository));
  return [...new Set((own.length > 0 ? own : specs).map(({ role }) => role))];
}

/**
 * Whether the caller may push to a repository that these roles own. With no roles, the caller needs that right in every role. The
 * caller must also be allowed to write the repository's service or job, since `registry.push` may be allowed everywhere.
 */
export function mayPushIn(access: Access, roles: readonly string[], repository: string): boolean {
  const target = { role: roles, name: workloadOf(repository) };
  return (
    access.allows('registry.push', target) &&
    (access.allows('service.write', target) || access.allows('job.write', target))
  );
}

/** Whether the service or job that the repository is named after uses an image from it. */
export function isDeployedByOwner(context: ContentContext, repository: string): boolean {
  return followers(context, repository).some(({ spec }) => spec.name === workloadOf(repository));
}

/** Throws unless the caller could deploy every service and job that uses the repository, since a push puts code into them. */
export function checkMayReplaceImages(context: ContentContext, repository: string): void {
  const access = withPackageTargets(context.world, context.access);
  const barred = followers(context, repository).find(
    (one) => !mayWrite(access, one.spec) || !mayLaunch(access, grantedRights(one)),
  );
  if (barred === undefined) return;
  const { kind, role, name } = barred.spec;
  const which = access.allows(`${kind}.read`, { role, name }) ? `the ${kind} ${name}` : 'a service or job';
  throw new TepuiError(
    'PERMISSION_DENIED',
    `${which} gets its image from ${repository}, and ${access.principal.name} may not deploy it; ask someone who may to build the image`,
  );
}
