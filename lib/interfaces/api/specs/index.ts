// The service Specs: see protos/tepui/v1/specs.proto.
import { shareNameOf } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import { parserThread, type OffloadTask } from '../../../base/offload/index.js';
import type { JobsMethods, SpecsMethods, api } from '../../../protocol/wire/index.js';
import type { ImageAnswers } from '../../../workloads/spec-files/text/index.js';
import { readImages, type ImageSources } from './images.js';

const MAX_WARNINGS = 1000;

/** They check that the caller may read what is named. */
type Stored = ImageSources & Pick<Handlers<JobsMethods>, 'getJob'>;

/** A master that nobody edits on never loads the YAML reader. */
const tasks = () => import('./tasks.js');

async function offload<Input, Output>(
  { access, isGone }: Caller,
  task: OffloadTask<Input, Output>,
  input: Input,
  sizeBytes: number,
): Promise<Output> {
  const [output] = await parserThread.map({ principal: shareNameOf(access), sizeBytes, isGone }, task, [
    input,
  ]);
  return output!;
}

async function storedJson(stored: Stored, { kind, name }: api.FormatSpecRequest, caller: Caller) {
  if (kind === 'job') return ((await stored.getJob({ name }, caller)) as api.JobStatus).spec_json;
  if (kind !== 'service') throw new TepuiError('INVALID_ARGUMENT', 'kind must be "service" or "job"');
  const reply = await stored.getService({ name, after_index: 0, wait_ms: 0 }, caller);
  return (reply as api.GetServiceReply).service!.spec_json;
}

export function specsHandlers(stored: Stored): Handlers<SpecsMethods> {
  return {
    async parse({ text, refusal, warnings: all, skip_images: skipsImages }, caller) {
      const warnings = all.slice(0, MAX_WARNINGS);
      const sizeBytes = warnings.reduce(
        (sum, { kind, name, key, message }) => sum + kind.length + name.length + key.length + message.length,
        text.length + refusal.length,
      );
      const parse = async (answers: ImageAnswers) =>
        offload(caller, (await tasks()).PARSE_SPECS, { text, refusal, warnings, answers }, sizeBytes);
      const first = await parse({});
      const images =
        first.unread.length === 0 || skipsImages === true
          ? null
          : await readImages(stored, first.unread, caller);
      if (images !== null && 'message' in images) return { specs: [], problems: [images, ...first.problems] };
      const { specs, problems } = images === null ? first : await parse(images);
      return { specs, problems };
    },
    async format(request, caller) {
      const json = await storedJson(stored, request, caller);
      const parts = await offload(caller, (await tasks()).FORMAT_SPEC, json, json.length);
      return { json, yaml: parts.join(''), yaml_parts: parts };
    },
    getSchemas: async (_, caller) => offload(caller, (await tasks()).SPEC_SCHEMAS, null, 0),
  };
}
