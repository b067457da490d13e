import type { KeyPath } from '../../../base/documents/index.js';
import type { Spec } from '../../spec/index.js';

export interface LoadedSpec {
  /** Of a Compose file in an editor: the spec lacks the volumes that its image declares. */
  readonly hasUnreadImage?: boolean;
  readonly spec: Spec;
  /** In a Compose project, the key that a key of the spec comes from. */
  readonly originOf?: (key: KeyPath) => KeyPath;
  /** `web.yaml: line 7`, for a key of the spec. */
  readonly locate: (key: KeyPath) => string;
  /** What only the file shows, each as `web.yaml: line 7: key: text`. `specWarnings` finds the rest. */
  readonly warnings: readonly string[];
  /** Whether the warnings of `specWarnings` and of masters about this key do not apply to the file's format. */
  readonly isExempt?: (key: KeyPath) => boolean;
}
