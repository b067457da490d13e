import { code, prose, table } from './markdown.js';
import { readSdkExports, type SdkExport } from './sdk-exports.js';

/** An export belongs to the first section that matches its file. The last section takes the rest. */
const SECTIONS: readonly (readonly [title: string, files: RegExp])[] = [
  ['Schedulers', /^lib\/client\/scheduler\//],
  ['Frameworks and tasks', /^lib\/client\/framework\//],
  ['Znodes', /^lib\/client\/tree\//],
  ['Connections and errors', /^lib\/client\/connection\/(?:connection|environment)|\/base\/primitives\//],
  ['Placement', /^lib\/client\/placement\/|\/constraints\//],
  ['Modules', /\/protocol\/auth\/|\/wire\/module-types/],
  ['Operators', /./],
];

const KINDS: readonly SdkExport['kind'][] = ['class', 'function', 'const', 'type', 'namespace'];

export function sdkReference(): string {
  const all = readSdkExports().sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en'));
  const sections = SECTIONS.flatMap((section) => {
    const own = all.filter(({ file }) => SECTIONS.find(([, files]) => files.test(file)) === section);
    return [`## ${section[0]}`, own.map(link).join(', '), ...own.flatMap((one) => entry(one, all))];
  });
  return sections.filter((part) => part !== '').join('\n\n');
}

/** `Operator` comes before the classes that are reached through it. */
function rank({ name, kind }: SdkExport): number {
  return name === 'Operator' ? -1 : KINDS.indexOf(kind);
}

function link({ kind, name }: SdkExport): string {
  return `[${code(name)}](#${kind}-${name.toLowerCase()})`;
}

function entry(
  { kind, name, doc, code: declaration, members }: SdkExport,
  all: readonly SdkExport[],
): string[] {
  const text = (comment: string): string => markdownOf(comment, all);
  const head = [`### ${kind} ${code(name)}`, text(doc), codeBlock(declaration)];
  if (kind === 'class')
    return [
      ...head,
      ...members.flatMap((one) => [
        `#### ${code(`${name}.${one.name}`)}`,
        codeBlock(one.code),
        text(one.doc),
      ]),
    ];
  if (members.length === 0) return head;
  const header = ['Field', 'Type', ...(members.some((one) => one.doc !== '') ? ['Meaning'] : [])];
  const rows = members.map((one) => [
    code(one.name),
    code(one.code),
    text(one.doc)
      .replaceAll(/\n(?=- )/g, '<br>')
      .replaceAll(/\s+/g, ' '),
  ]);
  return [
    ...head,
    table(
      header,
      rows.map((row) => row.slice(0, header.length)),
    ),
  ];
}

function codeBlock(source: string): string {
  return source === '' ? '' : `\`\`\`ts\n${source}\n\`\`\``;
}

/** Turns a doc comment's `{@link Name}` into a link within the page, and keeps its code blocks as they are. */
function markdownOf(comment: string, all: readonly SdkExport[]): string {
  const linkTo = (_: string, name: string): string => {
    const target = all.find((one) => one.name === name);
    return target === undefined ? code(name) : link(target);
  };
  return comment
    .split(/(^```.*?^```)/ms)
    .map((part, i) => (i % 2 === 1 ? part : prose(part).replaceAll(/\{@link\s+([\w.]+)\}/g, linkTo)))
    .join('');
}
