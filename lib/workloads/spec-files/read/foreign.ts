/** Recognizes the files of other tools, and says what to write in their place. */
import { isRecord } from '../../../base/documents/index.js';

const GUIDE = 'See docs/guides/run-services.md';
const NOMAD = `this is a Nomad job, which Tepui does not read. Write each group as a service with \`name\`, \`instances\` (count), \`image\` or \`command\`, \`ports\`, \`cpus\` and \`mem\`, and further tasks as \`sidecars\`; a batch job has \`kind: job\`. ${GUIDE}`;
const CRON_LINE = /^(@[a-z]+|[\d*][\d*/,-]*(?:[ \t]+[\d*][\d*/,-]*){2}(?:[ \t]+[\w*/,-]+){2})[ \t]+\S/;

/** Recognizes a Nomad job, crontab, Dockerfile or systemd unit, and returns advice and its first statement's offset. */
export function foreignText(text: string): { readonly offset: number; readonly why: string } | undefined {
  const first = /^[ \t]*(?!#|\/\/|\w+[ \t]*=)(\S.*)/m.exec(text);
  if (first === null) return undefined;
  const why = foreignStatement(first[1]!, text);
  return why === undefined ? undefined : { offset: first.index, why };
}

function foreignStatement(line: string, text: string): string | undefined {
  if (/^(?:(?:job|variable)[ \t]+"?[\w.-]+"?|locals|variables)[ \t]*\{|^\/\*|^job "/.test(line))
    return /^[ \t]*job[ \t]+(?:"[^"\n]*"|[\w.-]+)[ \t]*\{/m.test(text) ? NOMAD : undefined;
  const schedule = CRON_LINE.exec(line)?.[1]?.replaceAll(/\s+/g, ' ');
  if (schedule === '@reboot')
    return 'this is a crontab. Write an @reboot line as a service, and each other line as a job with `kind: job`, `name`, `schedule` and `command`. See docs/guides/run-jobs.md';
  if (schedule !== undefined)
    return `this is a crontab. Write each line as a job, with \`---\` between them: \`{kind: job, name: NAME, schedule: "${schedule}", command: COMMAND}\`. Its times are in UTC unless you add \`timeZone\`. See docs/guides/run-jobs.md`;
  if (/^(?:FROM|ARG) \S/.test(line))
    return 'this is a Dockerfile. Build the image and push it to a registry, then write a service with `name` and `image`';
  if (/^\[(?:Unit|Service|Timer)\]\s*$/.test(line))
    return `this is a systemd unit. Write a service with \`name\`, \`command\` (ExecStart), \`user\` and \`env\`; a timer is a job with \`kind: job\` and \`schedule\`. ${GUIDE}`;
  return undefined;
}

/** Returns advice if a YAML or JSON document is not a spec but another known format, and otherwise undefined. */
export function foreignDocument(content: Record<string, unknown>): string | undefined {
  const has = (key: string): boolean => key in content;
  if (has('apiVersion')) return "this is Kubernetes's format; docs/guides/run-services.md shows Tepui's";
  if (has('TaskGroups') || isRecord(content['Job'])) return NOMAD;
  if (has('containerDefinitions'))
    return `this is an ECS task definition. Write a service with \`name\`, \`image\`, \`ports\`, \`cpus\` and \`mem\`, and further containers as \`sidecars\`. ${GUIDE}`;
  if (has('id') && isRecord(content['run']))
    return 'this is a Metronome job. Write a job with `kind: job`, `name`, `command` and `schedule`. See docs/guides/run-jobs.md';
  // A spec with a stray key gets better errors from the schema than from a guess at its format.
  if (has('command') || has('image') || has('cmd')) return undefined;
  if (has('dataDir') || has('masters'))
    return 'this is the configuration of a master or an agent: give it to `tepui master` or `tepui agent` with --config';
  if (!has('services')) return undefined;
  if (!Array.isArray(content['services']))
    return "this is Compose's format, which does not mix with specs: apply the file by itself. See docs/guides/compose.md";
  return has('name')
    ? 'this is a package: install it with `tepui install`'
    : 'specs have no `services` key: write the list at the top of the file';
}
