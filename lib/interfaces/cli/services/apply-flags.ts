import type { ComposeOptions, VariableSources } from '../../../workloads/spec-files/read/index.js';
import type { ClientFlags } from '../context.js';
import type { UploadFlags } from '../upload/flag.js';

export interface ApplyFlags extends ClientFlags, VariableSources, ComposeOptions, UploadFlags {
  readonly file?: readonly string[];
  readonly validate?: boolean;
  readonly dryRun?: boolean;
  readonly showValues?: boolean;
  readonly strict?: boolean;
  readonly prune?: boolean;
  readonly yes?: boolean;
  readonly manager?: string;
  readonly abandonVolumes?: boolean;
  readonly detach?: boolean;
  readonly fromDocker?: boolean;
  readonly build?: boolean;
  readonly builder?: 'docker' | 'podman' | 'buildah';
  readonly registry?: string;
  /** False with `--no-lb`. */
  readonly lb?: boolean;
}
