/** A task's use of a shared volume, as it was at the task's launch. */
export interface Share {
  /** The volume's name. */
  readonly from: string;
  readonly reservation: string;
  readonly writes: boolean;
  readonly limitMb?: number | undefined;
}
