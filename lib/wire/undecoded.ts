/** A request that is decoded only once its caller is admitted: a stranger's large message must cost no time. */
export class Undecoded {
  readonly sizeBytes: number;
  readonly decode: () => unknown;

  constructor(sizeBytes: number, decode: () => unknown) {
    this.sizeBytes = sizeBytes;
    this.decode = decode;
  }
}

const handlers = new WeakSet<object>();

export function takingUndecoded<Handler extends object>(handler: Handler): Handler {
  handlers.add(handler);
  return handler;
}

/** The request in the form that this handler takes. */
export function requestFor(handler: object, sizeBytes: number, decode: () => unknown): unknown {
  return handlers.has(handler) ? new Undecoded(sizeBytes, decode) : decode();
}
