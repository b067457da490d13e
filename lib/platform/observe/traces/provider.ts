import { createRequire } from 'node:module';
import type * as Api from '@opentelemetry/api';
import type * as Exporter from '@opentelemetry/exporter-trace-otlp-http';
import type * as Resources from '@opentelemetry/resources';
import type * as Sdk from '@opentelemetry/sdk-trace-base';
import type { Logger } from '../../../base/primitives/index.js';

export interface TraceSettings {
  readonly endpoint: string;
  readonly sampleRatio: number;
}

export interface TraceProvider {
  readonly api: typeof Api;
  readonly tracer: Api.Tracer;
  /** Sends the remaining spans, and waits for that at most `STOP_MS`. */
  readonly stop: () => Promise<void>;
}

const EXPORT = { scheduledDelayMillis: 1000, maxQueueSize: 8192, maxExportBatchSize: 256 } as const;
const STOP_MS = 500;

/** Starts the export of traces. OpenTelemetry is loaded only here, so it is in no bundle and costs no memory otherwise. */
export function startProvider(
  { endpoint, sampleRatio }: TraceSettings,
  master: string,
  release: string,
  logger: Logger,
): TraceProvider {
  const require = createRequire(import.meta.url);
  const sdk = require('@opentelemetry/sdk-trace-base') as typeof Sdk;
  const { resourceFromAttributes } = require('@opentelemetry/resources') as typeof Resources;
  const { OTLPTraceExporter } = require('@opentelemetry/exporter-trace-otlp-http') as typeof Exporter;
  const otlp = new OTLPTraceExporter({ url: endpoint });
  let failing = false;
  const exporter: Sdk.SpanExporter = {
    shutdown: () => otlp.shutdown(),
    export: (spans, done) =>
      otlp.export(spans, (result) => {
        if (result.error !== undefined && !failing)
          logger.warn({ why: result.error.message }, 'traces are dropped: the collector does not take them');
        failing = result.error !== undefined;
        done(result);
      }),
  };
  const provider = new sdk.BasicTracerProvider({
    resource: resourceFromAttributes({
      'service.name': 'tepui-master',
      'service.instance.id': master,
      'service.version': release,
    }),
    sampler: new sdk.ParentBasedSampler({ root: new sdk.TraceIdRatioBasedSampler(sampleRatio) }),
    spanProcessors: [new sdk.BatchSpanProcessor(exporter, EXPORT)],
  });
  return {
    api: require('@opentelemetry/api') as typeof Api,
    tracer: provider.getTracer('tepui'),
    stop: () =>
      Promise.race([
        provider.shutdown().catch(() => undefined),
        new Promise<void>((resolve) => setTimeout(resolve, STOP_MS).unref()),
      ]),
  };
}
