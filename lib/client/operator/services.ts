import { NAMES_PER_LIST, TepuiError } from '../../base/primitives/index.js';
import type { Spec, JobInput, ServiceInput, ServiceSpec } from '../../workloads/spec/index.js';
import { decodeSpec } from '../../workloads/spec/compat/index.js';
import { orchestratorService, type api, type Given, type Unary } from '../../protocol/wire/index.js';
import { explainLaterKeys, specsToApply, type ReadVersion } from './apply-request.js';
import { camel, type Camel } from './camel.js';
import { applyWithUploads } from './uploads/index.js';

function specOf(json: string): Spec | null {
  return json === '' ? null : decodeSpec(json);
}

/**
 * The status of a service. `ServiceStatus` in protos/tepui/v1/orchestrator.proto describes the fields. `spec` is null
 * in a listing without `details`.
 */
export type Service = Camel<Omit<api.ServiceStatus, 'spec_json'>> & { readonly spec: ServiceSpec | null };
/** One stored version of a service's spec. protos/tepui/v1/orchestrator.proto describes the fields. */
export type ServiceVersion = Camel<Omit<api.ServiceVersion, 'spec_json'>> & { readonly spec: ServiceSpec };
/** The result of a change to a service: its `version` afterwards, and the revision `index` of the commit. */
export type ServiceChange = Camel<api.ServiceChange>;
/** The result of `Services.stop` or `Services.start`. */
export type SwitchedServices = Camel<api.SwitchServicesReply>;
/** Something in a valid spec that is probably a mistake, or that its tasks would have to wait for. */
export type SpecWarning = Camel<api.SpecWarning>;
/** A number of tasks that are not launched, and the reason. */
export type WaitingTasks = Camel<api.Waiting>;

/**
 * The change that `apply` made, or in a dry run would make, to one service or job. `before` is null for a creation, and
 * `after` is null for a deletion.
 */
export interface SpecChange extends Camel<Omit<api.SpecChange, 'before_json' | 'after_json'>> {
  readonly before: Spec | null;
  readonly after: Spec | null;
}

/** The options of `Services.apply`. */
export interface ApplyOptions {
  /** Set to true to report the changes without making them. */
  readonly dryRun?: boolean | undefined;
  /**
   * Set to true to also delete the services and jobs that have the same `manager` and are not among the specs. It needs
   * `manager`. The manager `''` covers all that anybody has applied without one.
   */
  readonly prune?: boolean | undefined;
  /**
   * The name of the tool that maintains these specs. It limits what `prune` deletes. Default: no manager, as with
   * `tepui apply`.
   */
  readonly manager?: string | undefined;
  /**
   * The services and jobs from which the specs were derived, as `get` or `list` returned them. If any of them has
   * changed since, `apply` rejects with BAD_VERSION: read it again and retry.
   */
  readonly basedOn?: readonly ReadVersion[] | undefined;
  /** The services and jobs to delete in the same commit. `kind` is `service` or `job`. */
  readonly remove?: readonly { readonly kind: string; readonly name: string }[] | undefined;
  /** Set to true to reject with INVALID_ARGUMENT if there is any warning. */
  readonly strict?: boolean | undefined;
  /** Set to true to allow changes after which a stateful instance no longer finds the data of its volumes. */
  readonly abandonVolumes?: boolean | undefined;
  /**
   * The name of a service that has a `restrictedAuthor`. The tasks of these specs get the same restrictions as that
   * author's tasks.
   */
  readonly restrictedLike?: string | undefined;
  /**
   * The directory to which the specs' `upload` is relative, such as `'.'`. `apply` then sends the directories whose content
   * has changed, unless it is a dry run. Without this option it reads no local file, and a path in `upload` is refused.
   */
  readonly uploadFrom?: string | undefined;
  /** Whether those directories' files that Git ignores are sent or skipped, as for `Scheduler.upload`. */
  readonly gitIgnored?: 'send' | 'skip' | undefined;
  /** Called before each directory is sent. */
  readonly onUpload?: ((upload: SpecUpload) => void) | undefined;
}

/** A directory that `Services.apply` is about to send. */
export interface SpecUpload {
  readonly directory: string;
  readonly files: number;
  /** After compression. */
  readonly bytes: number;
  /** The paths that are left out, by the reason. A directory ends with a slash. */
  readonly skipped: ReadonlyMap<string, readonly string[]>;
  /** Whether an ignore rule has left something out. */
  readonly hasIgnored: boolean;
}

/** The result of `Services.apply`. */
export interface ApplyResult {
  readonly index: number;
  readonly changes: SpecChange[];
  readonly warnings: readonly SpecWarning[];
  /** Further warnings, about placement rules that have no effect in this cluster. They do not fail a `strict` apply. */
  readonly advice?: readonly SpecWarning[];
}

/** The options of `Services.list`. */
export interface ListServicesOptions {
  /** Lists only the services whose names start with this text. */
  readonly prefix?: string;
  /** Set to true to also return each service's spec and instances. */
  readonly details?: boolean;
  /** Set to true to leave out shared volumes, which are otherwise listed as services. */
  readonly withoutVolumes?: boolean;
  /** The `index` of an earlier reply. The call then waits up to two seconds for a later change. */
  readonly afterIndex?: number;
}

/**
 * The result of `Services.changes`. A requested service that is in neither `items` nor `unchanged` does not exist, or
 * the caller may not read it.
 */
export interface ServiceChanges {
  readonly index: number;
  readonly changeToken: string | undefined;
  /** The services that changed. The list may also contain services that did not change or were not requested. */
  readonly items: readonly Service[];
  readonly unchanged: readonly string[];
}

export type Invoke = <Request, Reply>(
  method: Unary<Request, Reply>,
  request: Given<Request>,
  waitMs?: number,
) => Promise<Reply>;

const WAIT_MS = 2000;
/**
 * The extra time that `apply` allows a busy master for checking each spec. `MS_PER_KIB` adds to it for each KiB of the
 * specs.
 */
const MS_PER_SPEC = 50;
const MS_PER_KIB = 15;
/** A master waits this long for agents to read new images. */
const IMAGES_MS = 5000;
/** The extra time that a call allows a busy master for reading or deleting each service. */
const MS_PER_NAME = 10;
/** The extra time for a prune. It allows for 2,000 deletions, because only the master knows the real number. */
const PRUNE_MS = 2000 * MS_PER_NAME;
const { methods } = orchestratorService;

function serviceOf({ spec_json, ...status }: api.ServiceStatus): Service {
  return { ...camel(status), spec: specOf(spec_json) as ServiceSpec | null };
}

/**
 * The built-in orchestrator's services, as `operator.services`. A change resolves once it is committed, before its
 * deployment has finished: follow the deployment with `get` or `changes`. A call that names an unknown service rejects
 * with UNKNOWN_SERVICE.
 */
export class Services {
  private readonly invoke: Invoke;
  private readonly newId: (() => string) | undefined;

  constructor(invoke: Invoke, newId?: () => string) {
    this.newId = newId;
    this.invoke = invoke;
  }

  /**
   * Creates or updates services and jobs in one commit, all or none. In the specs, durations are in seconds and sizes
   * are in megabytes. After an unknown outcome, apply the same specs again, which is safe.
   */
  async apply(specs: readonly (ServiceInput | JobInput)[], options: ApplyOptions = {}): Promise<ApplyResult> {
    if (options.uploadFrom === undefined || specs.every(({ upload }) => upload === undefined))
      return this.submit(specs, options);
    return applyWithUploads(this.invoke, specs, options, (sent, dryRun) =>
      this.submit(sent, { ...options, dryRun }),
    );
  }

  private async submit(
    specs: readonly (ServiceInput | JobInput)[],
    { dryRun, prune, manager, remove, strict, abandonVolumes, restrictedLike, basedOn = [] }: ApplyOptions,
  ): Promise<ApplyResult> {
    if (prune === true && manager === undefined && dryRun !== true)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        "`prune` needs `manager`, a name for this set of specs; pass '' to prune all that anybody has applied without one",
      );
    const request = {
      specs: specsToApply(specs, basedOn),
      prune,
      manager,
      ...(prune === true && manager === '' && { prune_without_manager: true }),
      remove: remove?.map(({ kind, name }) => ({ kind, name })),
      strict,
      abandon_volumes: abandonVolumes,
      restricted_like: restrictedLike,
      request_id: this.newId?.(),
    };
    const checkMs =
      specs.length * MS_PER_SPEC +
      (specs.some(({ image }) => image !== undefined) ? IMAGES_MS : 0) +
      (prune === true ? PRUNE_MS : (remove?.length ?? 0) * MS_PER_NAME) +
      Math.ceil(JSON.stringify(request.specs).length / 1024) * MS_PER_KIB;
    const reply = await this.invoke(methods.apply, { ...request, dry_run: dryRun }, checkMs).catch(
      (error: unknown) => {
        throw explainLaterKeys(error, specs);
      },
    );
    const { index, changes, warnings, advice } = reply;
    return {
      index,
      warnings,
      ...(advice.length > 0 && { advice }),
      changes: changes.map(({ before_json, after_json, ...rest }) => ({
        ...camel(rest),
        before: specOf(before_json),
        after: specOf(after_json),
      })),
    };
  }

  /** Lists the services that the caller may read. */
  async list({ prefix, details, withoutVolumes, afterIndex }: ListServicesOptions = {}): Promise<{
    readonly index: number;
    readonly items: Service[];
  }> {
    const request = {
      prefix,
      details,
      without_volumes: withoutVolumes,
      after_index: afterIndex,
      wait_ms: WAIT_MS,
    };
    const { index, services } = await this.invoke(methods.listServices, request, afterIndex ? WAIT_MS : 0);
    return { index, items: services.map(serviceOf) };
  }

  /**
   * Reads the named services. To follow them, pass the previous result as `after`. The call then waits up to two
   * seconds for a change, and returns only the names of the unchanged services.
   */
  async changes(
    names: readonly string[],
    { details, after }: { readonly details?: boolean; readonly after?: ServiceChanges | undefined } = {},
  ): Promise<ServiceChanges> {
    const request = {
      names: names.length > NAMES_PER_LIST ? [] : names,
      details,
      after_index: after?.index,
      change_token: after?.changeToken,
      wait_ms: WAIT_MS,
    };
    const waitMs = (after ? WAIT_MS : 0) + names.length * MS_PER_NAME;
    const reply = await this.invoke(methods.listServices, request, waitMs);
    const { index, services, unchanged, change_token: changeToken } = reply;
    return { index, changeToken, items: services.map(serviceOf), unchanged };
  }

  /** Returns the status of a service, with its spec and instances. */
  async get(name: string): Promise<Service> {
    const { service } = await this.invoke(methods.getService, { name });
    return serviceOf(service!);
  }

  /** Returns the stored versions of a service's spec, newest first. */
  async versions(name: string): Promise<ServiceVersion[]> {
    const { versions } = await this.invoke(methods.listVersions, { name });
    return versions.map(({ spec_json, ...rest }) => ({
      ...camel(rest),
      spec: specOf(spec_json) as ServiceSpec,
    }));
  }

  /** Sets the number of instances. Scaling does not create a new version. */
  scale(name: string, instances: number): Promise<ServiceChange> {
    return this.invoke(methods.scaleService, { name, instances });
  }

  /**
   * Stops the instances of these services, dependents first. The request is committed for all services or none. The
   * services keep their specs and volumes.
   */
  async stop(names: readonly string[]): Promise<SwitchedServices> {
    return camel(await this.invoke(methods.stopServices, { names }));
  }

  /** Starts stopped services with the number of instances that they had, dependencies first. */
  async start(names: readonly string[]): Promise<SwitchedServices> {
    return camel(await this.invoke(methods.startServices, { names }));
  }

  /** Replaces every instance, by the service's deployment strategy. */
  restart(name: string): Promise<ServiceChange> {
    return this.invoke(methods.restartService, { name });
  }

  /**
   * Moves stateless instances that share an agent to agents that have fewer instances. `Service.rebalancing` shows the
   * progress.
   */
  rebalance(name: string): Promise<ServiceChange> {
    return this.invoke(methods.rebalanceService, { name });
  }

  /**
   * Deploys an earlier spec as a new version. By default that is the stable version during a deployment, and otherwise
   * the previous version.
   */
  undo(
    name: string,
    version?: number,
    { abandonVolumes }: Pick<ApplyOptions, 'abandonVolumes'> = {},
  ): Promise<ServiceChange> {
    return this.invoke(methods.undoService, { name, version, abandon_volumes: abandonVolumes }).then(camel);
  }

  /** Lets a canary deployment continue, or switches a blue/green deployment to the new version. */
  promote(name: string): Promise<ServiceChange> {
    return this.invoke(methods.promoteService, { name });
  }

  /**
   * Stops one instance, given by its id or ordinal. The orchestrator starts a replacement, which for a stateful
   * instance has the same volumes.
   */
  kill(name: string, instance: string): Promise<ServiceChange> {
    return this.invoke(methods.killInstance, { name, instance });
  }

  /** Deletes the volumes of a stateful instance, and starts the instance again with empty volumes on any agent. */
  replace(name: string, instance: string): Promise<ServiceChange> {
    return this.invoke(methods.killInstance, { name, instance, replace: true });
  }

  /**
   * Stops a service's instances and then deletes the service. The volumes of a stateful service are kept unless
   * `deleteVolumes` is true.
   */
  remove(
    name: string,
    { deleteVolumes = false }: { readonly deleteVolumes?: boolean | undefined } = {},
  ): Promise<ServiceChange> {
    return this.invoke(methods.deleteService, { name, delete_volumes: deleteVolumes });
  }

  /** Returns a warning for each of the service's routes, ports and names that already has another owner. */
  async conflicts(name: string): Promise<readonly SpecWarning[]> {
    return (await this.invoke(methods.explainWaiting, { kind: 'service', name, with_conflicts: true }))
      .conflicts;
  }

  /** Returns the reasons why tasks of a service or job are not launched. */
  async explain(kind: Spec['kind'], name: string): Promise<WaitingTasks[]> {
    return camel((await this.invoke(methods.explainWaiting, { kind, name })).waiting);
  }
}
