/**
 * Reports each key of the project that Tepui does not honour. A key without a rule is an error, so none is dropped
 * silently.
 */
import { editDistance } from '../../../../base/primitives/index.js';
import { isRecord, type KeyPath } from '../../../../base/documents/index.js';
import type { ComposeFrame } from './frame.js';
import { KEY_RULES, type KeyRule } from './keys.js';
import { OVERRIDES } from './overrides.js';

interface Node {
  rule?: KeyRule;
  readonly below: Map<string, Node>;
}

/** Matches the places where `x-tepui` is read: the top of the file, a service and a volume. */
const HAS_OVERRIDES = /^(?:|services\.\*|volumes\.\*)$/;

const ROOT: Node = { below: new Map() };
for (const rule of Object.values(KEY_RULES).flat()) {
  for (const key of rule.keys) {
    let node = ROOT;
    for (const step of key.split('.')) {
      if (!node.below.has(step)) node.below.set(step, { below: new Map() });
      node = node.below.get(step)!;
    }
    node.rule = rule;
  }
}

/** Returns the rule that covers a key, which is written with dots and `*` as in `KeyRule.keys`. */
export function ruleFor(key: string): KeyRule | undefined {
  let [node, rule]: [Node | undefined, KeyRule | undefined] = [ROOT, undefined];
  for (const step of key.split('.')) {
    node = node?.below.get(step);
    rule = node?.rule ?? rule;
  }
  return rule;
}

function asksForNothing(value: unknown, { except }: KeyRule): boolean {
  if (typeof value === 'object') return value === null || Object.keys(value).length === 0;
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  // If the rule has `except`, the pattern decides for booleans, because `enable_ipv4: false` does ask for something.
  if (typeof value === 'boolean' && except !== undefined) return except.test(text);
  return !value || except?.test(text) === true;
}

function isMisspeltOverrides(key: string): boolean {
  if (key === OVERRIDES || !key.startsWith('x-') || Math.abs(key.length - OVERRIDES.length) > 1) return false;
  return editDistance(key.toLowerCase(), OVERRIDES) <= 2;
}

export function checkKeys(frame: ComposeFrame): void {
  const visit = (value: unknown, node: Node, at: KeyPath, pattern: string, isCovered: boolean): void => {
    const { rule, below } = node;
    if (rule !== undefined && rule.verdict !== 'honoured') {
      if (rule.inPass !== true && !asksForNothing(value, rule))
        frame[rule.verdict === 'error' ? 'error' : 'warn'](at, rule.text);
      return;
    }
    if (!isRecord(value) && !Array.isArray(value)) return;
    const covered = isCovered || rule !== undefined;
    for (const [key, child] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      const step = below.has('*') ? '*' : String(key);
      const next = below.get(step);
      if (child === undefined) continue;
      if (next !== undefined)
        visit(child, next, [...at, key], pattern === '' ? step : `${pattern}.${step}`, covered);
      else if (key === OVERRIDES && !HAS_OVERRIDES.test(pattern))
        frame.error([...at, key], 'belongs at the top of the file, of a service or of a volume');
      else if (isMisspeltOverrides(step)) frame.warn([...at, key], `is ignored; did you mean ${OVERRIDES}?`);
      else if (!covered && !step.startsWith('x-')) frame.error([...at, key], 'is not supported. Remove it');
    }
  };
  visit(frame.project, ROOT, [], '', false);
}
