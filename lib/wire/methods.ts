import type { MessageCodec } from './codec.js';

export type Shape = 'unary' | 'server-stream' | 'client-stream' | 'bidi';

/** One method of a service: its path, the shape of its call and how its messages are coded. */
export interface Method<Request, Response, S extends Shape> {
  readonly path: string;
  readonly shape: S;
  readonly request: MessageCodec<Request>;
  readonly response: MessageCodec<Response>;
  /** The schema gives the method an `idempotency_level`, so a client may repeat it when no answer came. */
  readonly repeatable?: boolean;
  /** That level is `NO_SIDE_EFFECTS`. */
  readonly readOnly?: boolean;
  /** Its codecs come from the schema alone, and take a message that has only some of its fields. */
  readonly generated?: boolean;
}

export type Unary<Request, Response> = Method<Request, Response, 'unary'>;
export type ServerStreaming<Request, Response> = Method<Request, Response, 'server-stream'>;
export type Bidi<Request, Response> = Method<Request, Response, 'bidi'>;

/** Methods by their names in camelCase. */
export interface Service<M> {
  /** Full name, as health checks and reflection know it. */
  readonly name: string;
  readonly methods: M;
}

interface Outline {
  readonly shape: Shape;
  readonly request: MessageCodec<unknown>;
  readonly response: MessageCodec<unknown>;
}

/**
 * The service of that full name. Its schema is not read before a message needs it, so that no start waits for that; a test holds
 * the two together.
 */
export function serviceOf<M extends { readonly [K in keyof M]: Outline }>(
  name: string,
  outline: { readonly [K in keyof M]: Omit<M[K], 'path'> },
): Service<M> {
  const methods = Object.entries<Outline>(outline as unknown as Record<string, Outline>).map(
    ([key, method]) => {
      const path = `/${name}/${key.charAt(0).toUpperCase()}${key.slice(1)}`;
      return [key, { ...method, path }];
    },
  );
  return { name, methods: Object.fromEntries(methods) as M };
}
