// Describes, as data, what an operator can do about a volume or a service. The text that people read is made from that data.

/** A list of alternatives, of which one suffices. Those that keep newer data come first. */
export type Remedy = readonly RemedyOption[];

export interface RemedyOption {
  /** What the operator must make true first, since Tepui can neither check nor do it. */
  readonly given: readonly Precondition[];
  /** The steps to take. Each begins when the one before it has finished. */
  readonly steps: readonly RemedyStep[];
}

export interface NamedAgent {
  readonly id: string;
  readonly name: string;
}

export type Precondition =
  /** A host that is off may return later. One that is gone never does. */
  | { readonly kind: 'host-off' | 'host-gone'; readonly agent: NamedAgent }
  | { readonly kind: 'data-given-up'; readonly volume: string }
  | { readonly kind: 'newer-copy-given-up'; readonly on: NamedAgent }
  /** The operator has made sure that another active agent has the resources for the volume and its users. */
  | { readonly kind: 'spare-agent' }
  /** The operator has removed the cause of the problem. `advice` says how. */
  | { readonly kind: 'cause-removed'; readonly advice: string };

/**
 * One step of a remedy. A `volume` is a name that commands take: that of a shared volume,
 * `SERVICE:ORDINAL` or `SERVICE:ORDINAL/PATH`.
 */
export type RemedyStep =
  | {
      readonly kind: 'start-agent' | 'repair-agent' | 'reactivate-agent' | 'remove-agent';
      readonly agent: NamedAgent & { readonly state?: string };
    }
  | { readonly kind: 'add-agent' }
  | {
      readonly kind: 'fail-over' | 'move-volume' | 'cancel-restore' | 'replace-volume' | 'run-backup';
      readonly volume: string;
    }
  | { readonly kind: 'adopt-volume'; readonly volume: string; readonly agent: NamedAgent }
  | {
      readonly kind: 'restore-backup';
      readonly volume: string;
      readonly allowEmpty: boolean;
      readonly ageMs?: number;
    }
  | { readonly kind: 'export-leftover' | 'remove-leftover'; readonly id: string; readonly agent: NamedAgent }
  | { readonly kind: 'resize-volume'; readonly volume: string; readonly sizeMb: number }
  | { readonly kind: 'export-trash' | 'purge-trash'; readonly entryId: string; readonly agent: NamedAgent }
  | { readonly kind: 'restart-service'; readonly service: string }
  /** The operator only waits, and Tepui goes on by itself. */
  | { readonly kind: 'wait'; readonly until: string }
  /** The step takes a person's judgement, as the correction of a program does. `advice` has whole sentences. */
  | { readonly kind: 'manual'; readonly advice: string };

export function option(...steps: RemedyStep[]): RemedyOption {
  return { given: [], steps };
}

export function optionGiven(precondition: Precondition, ...steps: RemedyStep[]): RemedyOption {
  return { given: [precondition], steps };
}

export function manualOption(advice: string): RemedyOption {
  return option({ kind: 'manual', advice });
}
