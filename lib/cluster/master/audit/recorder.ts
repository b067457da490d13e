import { ACTIONS, describeTarget, type Action } from '../../../protocol/auth/index.js';
import type { TepuiError } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import {
  hostOf,
  type AccessHooks,
  type AuthenticatedCall,
  type CallOutcome,
  type AccessDecision,
} from '../access/index.js';
import type { AuditFacts, AuditLog } from './log.js';

type Result = Pick<AuditFacts, 'result' | 'code'>;

/**
 * The maximum number of targets that get their own entry, per call and action. One further entry ("and more")
 * represents the rest.
 */
const MOST_TARGETS = 100;
const LONGEST_TEXT = 500;
const DONE: Result = { result: 'done', code: '' };
const ALLOWED: Result = { result: 'allowed', code: '' };

/** Turns the authority's decisions into audit entries: every refusal, and the outcome of every audited action. */
export class AuditRecorder implements AccessHooks {
  private readonly log: Pick<AuditLog, 'change' | 'intervention' | 'refusal'>;
  private readonly replica: Pick<Replica, 'stateMachine'>;
  /** For each call in progress, the audited actions that have been allowed so far, with their targets. */
  private readonly allowed: WeakMap<AuthenticatedCall, Map<Action, Set<string>>> = new WeakMap();

  constructor(log: AuditRecorder['log'], replica: AuditRecorder['replica']) {
    this.log = log;
    this.replica = replica;
  }

  decided({ call, action, target, refusal, enforced }: AccessDecision): void {
    const isIntervention = target?.ofOtherTeam === true;
    if (refusal === null && ACTIONS[action].audited !== true && !isIntervention) return;
    const described = target === null ? '' : describeTarget(target);
    if (refusal !== null) {
      const result = enforced ? 'refused' : 'would-refuse';
      this.log.refusal(this.factsOf(call, action, described, { result, code: refusal.code }));
      if (enforced) return void this.allowed.delete(call);
    }
    if (isIntervention) return this.log.intervention(this.factsOf(call, action, described, ALLOWED));
    if (ACTIONS[action].audited !== true) return;
    // Record only "allowed", because the outcome is not known when this call ends: it arrives later on a stream, or at
    // an agent.
    if (call.action === 'framework.call' || (call.stream && action !== call.action))
      return void this.log.change(this.factsOf(call, action, described, ALLOWED));
    const actions = this.allowed.get(call) ?? new Map<Action, Set<string>>();
    const targets = actions.get(action) ?? new Set();
    if (described !== '') targets.add(targets.size < MOST_TARGETS ? described : 'and more');
    this.allowed.set(call, actions.set(action, targets));
  }

  admitted(call: AuthenticatedCall): ((outcome: CallOutcome) => Promise<void> | undefined) | undefined {
    return call.action === 'framework.call' ? undefined : (outcome) => this.ended(call, outcome);
  }

  /** Records a call that was refused for exceeding a limit, and not by an authorization decision. */
  refused(call: AuthenticatedCall, { code }: TepuiError): void {
    this.allowed.delete(call);
    this.log.refusal(this.factsOf(call, call.action, '', { result: 'refused', code }));
  }

  private ended(call: AuthenticatedCall, outcome: CallOutcome): Promise<void> | undefined {
    const actions = this.allowed.get(call);
    if (actions === undefined || outcome.dryRun === true) return undefined;
    const result = resultOf(outcome);
    const entries = [...actions].flatMap(([action, targets]) =>
      (targets.size === 0 ? [''] : [...targets]).map((target) => this.factsOf(call, action, target, result)),
    );
    // Anyone can make a public call fail or time out, so record those outcomes as refusals, where they cannot push out
    // real changes.
    const isPublic = ACTIONS[call.action].grant === 'public';
    if (result === DONE || (result.result === 'unknown' && !isPublic))
      return Promise.all(entries.map((entry) => this.log.change(entry))).then(() => {});
    for (const entry of entries) this.log.refusal(entry);
    return undefined;
  }

  private factsOf(
    { principal, peer, route, shareName = '' }: AuthenticatedCall,
    action: Action,
    target: string,
    result: Result,
  ): AuditFacts {
    return {
      shareName,
      principal: shortened(principal.name),
      credential: principal.kind,
      token_id: principal.tokenId ?? '',
      address: shortened(hostOf(peer)),
      action,
      route: shortened(route),
      target: shortened(target),
      ...result,
      index: this.replica.stateMachine.revision,
    };
  }
}

function resultOf({ error, status }: CallOutcome): Result {
  if (error !== null)
    return { result: error.certainty === 'unknown' ? 'unknown' : 'failed', code: error.code };
  if (status === undefined || (status >= 200 && status < 300)) return DONE;
  // Status 0 means that the client disconnected before the response.
  return {
    result: status === 0 || status >= 500 ? 'unknown' : 'failed',
    code: status === 0 ? '' : `HTTP ${status}`,
  };
}

function shortened(text: string): string {
  return text.length > LONGEST_TEXT ? `${text.slice(0, LONGEST_TEXT)}…` : text;
}
