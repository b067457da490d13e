/** What a program outside the cluster is configured with. */
export interface Login {
  /** The masters' addresses, without ports. */
  readonly hosts: readonly string[];
  readonly ca: string;
  readonly token: string;
}
