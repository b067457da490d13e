import type { KeyPath } from '../../../../../base/documents/index.js';

export interface LocalFile {
  readonly at: KeyPath;
  /** The absolute path of a local file or directory, or the file's content. */
  readonly source: string | Buffer;
  readonly target: string;
  readonly readOnly: boolean;
  /** If set, a missing source is mounted as an empty directory, as under Docker. */
  readonly mayBeMissing?: true;
  readonly mode?: number | undefined;
}
