/** What the passes of the mapper share. A pass is a function that takes a `ComposeFrame`, and fills in the drafts. */
import type { KeyPath } from '../../../../base/documents/index.js';
import type { JobSpec, ServiceSpec } from '../../../spec/index.js';
import type { Build, LoadedProject, ComposeProject, ComposeService } from '../load/index.js';
import type { SpecDraft } from './draft.js';

/**
 * What `apply` has learnt from the cluster and from its own steps. It maps the project again after each new answer.
 * `--validate` has no answers.
 */
export interface ComposeAnswers {
  /** The project's stored services and jobs, by their names in the cluster. */
  readonly deployed?: ReadonlyMap<string, ServiceSpec | JobSpec>;
  /** The image to run for each service that builds one or borrows a built one, by the service's name in the file. */
  readonly images?: Readonly<Record<string, string>>;
  /** The deployed workloads that use absolute host paths, but lack the empty "anchor" volume that pins them to a host. */
  readonly unanchored?: readonly string[];
  /** Whether binds of `${PWD}` count as paths on the agent, as they did up to release 0.3.0. */
  readonly pwdIsOnAgent?: boolean;
  /** The host ports that no agent offers and that the caller is not allowed to publish. */
  readonly unofferedPorts?: readonly number[];
  /** The role for services without `x-tepui.role`. */
  readonly role?: string;
  /** When each secret was last set, by its name in the cluster. */
  readonly secretVersions?: Readonly<Record<string, number>>;
  /** The upload id of each bundle that is too large for its spec, by the bundle's digest. */
  readonly uploadIds?: Readonly<Record<string, string>>;
  /** The paths that the image of each service declares with VOLUME, by the service's name in the cluster. */
  readonly imageVolumes?: Readonly<Record<string, readonly string[]>>;
  /** The paths in `imageVolumes` at which a new volume would lose a running container's files, or run a job again. */
  readonly pathsInContainers?: Readonly<Record<string, readonly string[]>>;
  /** The start period of the health check in each service's image, by the service's name in the cluster. */
  readonly imageStartSeconds?: Readonly<Record<string, number>>;
  /** The names of the volumes in the cluster. */
  readonly existingVolumes?: ReadonlySet<string>;
  /** The digest of the local files of each volume that receives local edits, by the volume's name in the cluster. */
  readonly bindDigests?: Readonly<Record<string, string>>;
  /** The spec keys that control the import of each volume's initial data, by the volume's name in the cluster. */
  readonly importKeys?: Readonly<
    Record<string, { readonly awaitImport?: true; readonly importDigest?: string }>
  >;
}

/** What `apply` must build, store, import or look up before it sends the specs. See `lib/interfaces/cli/compose/steps.ts`. */
export interface ComposeNeeds {
  readonly builds: BuildNeed[];
  readonly secrets: SecretNeed[];
  readonly volumes: VolumeNeed[];
  readonly uploads: UploadNeed[];
  /** The names in the cluster of the services and jobs that get a volume for each VOLUME of their image. */
  readonly imageVolumes: string[];
}

export function noNeeds(): ComposeNeeds {
  return { builds: [], secrets: [], volumes: [], uploads: [], imageVolumes: [] };
}

export interface BuildNeed {
  /** The service's name in the cluster. */
  readonly name: string;
  /** The service's name in the file. */
  readonly key: string;
  readonly at: KeyPath;
  /** The image's repository within the registry. */
  readonly repository: string;
  readonly build: Build;
  readonly platform: string | undefined;
  readonly image: string | undefined;
  /**
   * The tags that Docker would give the build, normalized by `localImageName`: `image` or PROJECT-SERVICE, and then
   * `build.tags`.
   */
  readonly names: readonly string[];
  /** The services without `build` whose image is one of `build.tags`, or another tag of one of `names`. */
  readonly borrowers: readonly { readonly key: string; readonly name: string }[];
  /** The services that this service depends on, by their names in the file. */
  readonly dependsOn: readonly string[];
}

export interface SecretNeed {
  /** The secret's name in the cluster. */
  readonly name: string;
  readonly at: KeyPath;
  /** The value to store, or null for an external secret. */
  readonly value: Buffer | null;
}

export interface UploadNeed extends Pick<ComposeWorkload, 'kind' | 'name'> {
  readonly at: KeyPath;
  readonly sha256: string;
  readonly gzip: Buffer;
}

export interface VolumeNeed {
  /** The volume's name in the cluster. */
  readonly name: string;
  readonly at: KeyPath;
  /** Where Docker keeps this volume's data, so that `apply` can import it. */
  readonly origin:
    | { readonly kind: 'named'; readonly dockerName: string; readonly isExternal: boolean }
    | { readonly kind: 'anonymous'; readonly service: string; readonly target: string }
    | {
        readonly kind: 'bind';
        readonly source: string;
        readonly written: string;
        readonly hasFiles: boolean;
        readonly isFile: boolean;
        readonly followsEdits: boolean;
      };
}

/** One service of the project, which becomes a service or a job. */
export interface ComposeWorkload {
  /** The service's name in the file. */
  readonly key: string;
  /** The path of the service's key in the project: `['services', key]`. */
  readonly at: KeyPath;
  readonly service: ComposeService;
  readonly kind: 'service' | 'job';
  /** The workload's name in the cluster, such as `shop/web`. */
  readonly name: string;
  /** The number of a service's instances, or of the tasks in one run of a job. */
  readonly instances: number | 'per-agent';
  /** The service's `x-tepui` merged over the project's. These keys override the draft after the last pass. */
  readonly overrides: Readonly<Record<string, unknown>>;
  readonly draft: SpecDraft;
}

export interface ComposeFrame {
  readonly loaded: LoadedProject;
  readonly project: ComposeProject;
  /** The project's name in the cluster. */
  readonly group: string;
  /** The project's workloads by their names in the file, in sorted order. */
  readonly workloads: ReadonlyMap<string, ComposeWorkload>;
  /** The specs of the project's volumes, each with the Compose key that it comes from. */
  readonly extras: { readonly at: KeyPath; readonly content: Record<string, unknown> }[];
  readonly answers: ComposeAnswers;
  readonly needs: ComposeNeeds;
  /** One line for each choice of the mapper that `apply` shows. Unlike warnings, notes do not fail `--strict`. */
  readonly notes: string[];
  /**
   * Reports an error, which refuses the file. `at` is a key of the project, and `text` is one line that says what to
   * do.
   */
  error(at: KeyPath, text: string): void;
  warn(at: KeyPath, text: string): void;
  /** Runs an action that reads `loaded.files`. If it throws a TepuiError, reports the error at `at` and returns undefined. */
  attempt<T>(at: KeyPath, action: () => T): T | undefined;
}
