import type { KeyPath } from '../../../base/documents/index.js';
import type { Spec } from '../../spec/index.js';

export interface LoadedSpec {
  /** Set for a Compose text whose image has not been read yet, so the spec lacks the volumes that the image declares. */
  readonly hasUnreadImage?: boolean;
  readonly spec: Spec;
  /** For a Compose project, returns the Compose key that a key of the spec comes from. */
  readonly originOf?: (key: KeyPath) => KeyPath;
  /** Returns where a key of the spec was written, such as `web.yaml: line 7`. */
  readonly locate: (key: KeyPath) => string;
  /** The warnings that only the file shows, each as `web.yaml: line 7: key: text`. `specWarnings` finds the rest. */
  readonly warnings: readonly string[];
  /** Returns whether to suppress the warnings about a key, because they do not apply to the file's format. */
  readonly isExempt?: (key: KeyPath) => boolean;
}
