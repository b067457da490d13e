/** A shared volume as a task was given it. */
export interface Share {
  /** The service that keeps it. */
  readonly from: string;
  readonly reservation: string;
  readonly writes: boolean;
  readonly limitMb?: number | undefined;
}
