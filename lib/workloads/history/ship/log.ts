/** The position of the first unsent byte of a log. `timeMs` is the time of the line before that byte. */
export type ShippingPosition = readonly [file: number, offset: number, timeMs: number];

export interface ShipmentBatch {
  /** The request's body, with one JSON object for each line. */
  readonly text: string;
  readonly lines: number;
  readonly dropped: number;
  /** The bytes that count against rate limits: the lines' text, and a part of their other fields. */
  readonly costBytes: number;
  readonly next: ShippingPosition;
  readonly hasMore: boolean;
  /** The encoded line at `next`, if its line feed has not been written yet. */
  readonly unfinished?: string | undefined;
}

/** A log that is sent to the stores. The log itself is the buffer: each store has its own position in it. */
export interface ShippedLog {
  /** Identifies the log. The id is the same after a restart, provided that the saved positions are still valid. */
  readonly id: string;
  /** The log's owner, such as `service shop/web`. An owner's logs share one rate limit. */
  readonly owner: string;
  /** Rises when there is more to read. */
  readonly version: number;
  /** The position of the oldest line, or undefined while the log is empty. */
  readonly start: ShippingPosition | undefined;
  /** Checks the log for new output, and updates `version` and `start`. */
  poll(): void;
  /** Reads lines until their cost reaches `maxCostBytes`. It returns at least one line if there is one. */
  read(from: ShippingPosition, maxCostBytes: number): ShipmentBatch;
  /** Skips all lines after `from`, and returns a marker that counts them. A log without this method never skips. */
  skip?(from: ShippingPosition): ShipmentBatch;
}
