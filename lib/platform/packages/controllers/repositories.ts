import { type RecordWrite, type StateMachine } from '../../../consensus/state/index.js';
import { TepuiError, imageReferenceOf } from '../../../base/primitives/index.js';
import { recordedRole, repositoryRoleWrite } from '../../../cluster/master/index.js';
import type { RegistryStore } from '../../../cluster/master/secrets/index.js';
import { updateRecords, type Replica } from '../../../consensus/replica/index.js';
import { accountOf, type Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  checkMayReplaceImages,
  isDeployedByOwner,
  mayPushIn,
  repositoryRoles,
  type ContentContext,
  type OrchestratorView,
} from '../../orchestrator/index.js';
import { checkCall, sendCall } from './repository-calls.js';

type Named = api.AssignRepositoryRequest;

const LONGEST_ROLE = 256;

/** Gives callers access to the repositories of their own roles in the cluster's registries. */
export class ImageRepositories {
  private readonly registries: RegistryStore;
  private readonly replica: Replica;
  private readonly view: OrchestratorView;

  constructor(registries: RegistryStore, replica: Replica, view: OrchestratorView) {
    this.registries = registries;
    this.replica = replica;
    this.view = view;
  }

  async open(request: api.OpenRepositoryRequest, access: Access): Promise<api.OpenRepositoryReply> {
    const login = await this.enter(request, access, request.claim);
    if (!access.allows('registry.login')) return {};
    access.check('registry.login', { id: request.address });
    return { login };
  }

  async call(request: api.CallRepositoryRequest, access: Access): Promise<api.CallRepositoryReply> {
    checkCall(request);
    const { repository, role, method, path } = request;
    const isWrite = method !== 'GET' && method !== 'HEAD';
    const login = await this.enter(request, access, isWrite);
    if (isWrite && path.startsWith('manifests/')) {
      checkMayReplaceImages(this.contextOf(access), repository);
      access.check('registry.push', { role, id: `${repository}/${path}` });
    }
    return sendCall(login, request);
  }

  async assign(request: Named, access: Access): Promise<void> {
    const { address, repository, role } = request;
    checkRole(request, access);
    await this.registries.login(address);
    const change = (stateMachine: StateMachine): RecordWrite[] => {
      if (!mayPushIn(access, repositoryRoles(this.contextOf(access), repository), repository))
        throw notOfRole(request);
      return [repositoryRoleWrite(stateMachine, repository, role)];
    };
    await updateRecords(this.replica, change, { account: accountOf(access) });
  }

  /**
   * Resolves with the registry's login, or throws unless the caller may push the role's images to the repository. With
   * `claim`, it also records the role as the repository's owner.
   */
  private async enter(request: Named, access: Access, claim: boolean): Promise<api.RegistryLogin> {
    const { address, repository, role } = request;
    checkRole(request, access);
    const login = await this.registries.login(address);
    const change = async (stateMachine: StateMachine): Promise<RecordWrite[]> => {
      if (recordedRole(stateMachine, repository) === role) return [];
      const write = repositoryRoleWrite(stateMachine, repository, role);
      if (!(await this.mayTake(login, request, access))) throw notOfRole(request);
      return claim ? [write] : [];
    };
    await updateRecords(this.replica, change, { account: accountOf(access) });
    return login;
  }

  private async mayTake(login: api.RegistryLogin, request: Named, access: Access): Promise<boolean> {
    const { repository, role } = request;
    const context = this.contextOf(access);
    const roles = repositoryRoles(context, repository);
    // Images without a role may be another team's, so a restricted caller may take only a repository that does not
    // exist yet.
    if (!mayPushIn(access, roles, repository))
      return (
        roles.length === 0 &&
        (await sendCall(login, { repository, method: 'GET', path: 'tags/list' })).status === 404
      );
    // Even an admin must not unknowingly deploy what another role has pushed under the project's name.
    const isEnforced = access.uidOwnerIn(role) !== undefined;
    return !isEnforced || roles.every((one) => one === role) || isDeployedByOwner(context, repository);
  }

  private contextOf(access: Access): ContentContext {
    return { stateMachine: this.replica.stateMachine, world: this.view.world(), access };
  }
}

function checkRole({ repository, role }: Named, access: Access): void {
  if (imageReferenceOf(`localhost/${repository}`)?.path !== repository)
    throw new TepuiError('INVALID_ARGUMENT', 'repository must be a name in lower case, such as shop/web');
  if (role === '' || role.length > LONGEST_ROLE)
    throw new TepuiError('INVALID_ARGUMENT', `role must have 1 to ${LONGEST_ROLE} characters`);
  if (!access.allows('registry.push', { role })) access.check('registry.push', { role });
  if (!mayPushIn(access, [role], repository))
    throw new TepuiError(
      'PERMISSION_DENIED',
      `builds in ${repository} need service.write or job.write for that name in the role ${role}, and ${access.principal.name} has neither`,
    );
}

function notOfRole({ address, repository, role }: Named): TepuiError {
  return new TepuiError(
    'PERMISSION_DENIED',
    `the repository ${repository} does not belong to the role ${role}. Give the project another name, or have an admin who trusts its images run \`tepui registries assign ${address}/${repository} --role '${role}'\``,
  );
}
