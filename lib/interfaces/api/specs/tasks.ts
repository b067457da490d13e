// What the service Specs has the parser thread do.
import type { OffloadTask } from '../../../base/offload/index.js';
import { decodeSpec, encodeSpec, shapeOfKind, type Spec } from '../../../workloads/spec/index.js';
import {
  formatSpec,
  parseText,
  splitAtHiddenValues,
  type ImageAnswers,
} from '../../../workloads/spec-files/text/index.js';
import type { api } from '../../../protocol/wire/index.js';

export const PARSE_SPECS: OffloadTask<
  api.ParseSpecsRequest & { readonly answers: ImageAnswers },
  api.ParseSpecsReply & { readonly unread: readonly Spec[] }
> = {
  name: 'specs.parse',
  run({ text, answers, ...verdict }) {
    const { specs, problems, unread } = parseText(text, verdict, answers);
    return {
      specs: specs.map((spec) => ({ kind: spec.kind, name: spec.name, json: encodeSpec(spec) })),
      problems,
      unread,
    };
  },
};

export const FORMAT_SPEC: OffloadTask<string, string[]> = {
  name: 'specs.format',
  run: (json) => splitAtHiddenValues(formatSpec(decodeSpec(json))),
};

export const SPEC_SCHEMAS: OffloadTask<null, api.SpecSchemas> = {
  name: 'specs.schemas',
  run: () => ({ service: JSON.stringify(shapeOfKind('service')), job: JSON.stringify(shapeOfKind('job')) }),
};
