import { FULL_ACCESS } from '../../protocol/auth/index.js';
import { TepuiError, utf8Decode, type MemberId } from '../../base/primitives/index.js';
import { ShippingSwitch } from '../../workloads/history/index.js';
import { PUSH_TOPICS, type MasterProbes } from '../../cluster/master/index.js';
import type { SecretStore } from '../../cluster/master/secrets/index.js';
import { ShortageLog, renderMetrics, type MetricFamily } from '../../cluster/metrics/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import type { RebootSurvey } from '../reboots/index.js';
import { Notifier } from '../notify/index.js';
import {
  agentReply,
  type DiagnosticsMethods,
  type RoutesMethods,
  type SeriesMethods,
  type api,
} from '../../protocol/wire/index.js';
import { containerSupport } from './container-support.js';
import { runDoctor, observeForNotifications } from './doctor/doctor.js';
import { ownReport } from './doctor/report.js';
import { surveyMasters } from './doctor/survey.js';
import { replaceLostStores } from './history/replacement.js';
import { MasterMetrics } from './metrics/master-metrics.js';
import { PeerQueries } from './peers.js';
import type { AnswerProcess, PeerQuestion, ProcessQuestion } from './questions.js';
import { readClusterCondition } from './reboot-condition.js';
import { routesHandlers } from './routes/handlers.js';
import { TrafficSurvey } from './routes/traffic-survey.js';
import { SearchTurns } from './search/turns.js';
import { seriesHandlers } from './series/handlers.js';
import { RouteRecorder } from './series/route-recorder.js';
import { watchOwnHost } from './shortages.js';
import type { ObservedMaster } from './source.js';
import { Recorder } from './timeline/recorder.js';
import { Timeline } from './timeline/timeline.js';
import { startProvider, type TraceSettings } from './traces/provider.js';
import { Traces } from './traces/traces.js';
import { answerWhatIf } from './what-if/answer.js';

export interface ObserverOptions extends ObservedMaster {
  readonly probes: MasterProbes;
  readonly traces: TraceSettings | undefined;
  readonly answerProcess: AnswerProcess;
  /** The metrics of the process and of Raft, for a support bundle. */
  readonly basicMetrics: () => readonly MetricFamily[];
}

const LEVELS = ['debug', 'info', 'warn', 'error', 'default'];
const LONGEST_LEVEL_MS = 7 * 86_400_000;
const PROCESS_MS = 4000;
const [TIMELINE_MS, SEARCH_MS] = [3000, 6000];

/** Holds one master's metrics, timeline and traces, and serves its gRPC services Diagnostics, Routes and Series. */
export class MasterObserver {
  readonly metrics: MasterMetrics;
  readonly traffic: TrafficSurvey;
  readonly shipping: ShippingSwitch;
  private readonly options: ObserverOptions;
  private readonly shortages: ShortageLog;
  private readonly recorder: Recorder;
  private readonly peers: PeerQueries<PeerQuestion>;
  private readonly timeline: Timeline;
  private readonly searches: SearchTurns = new SearchTurns();

  constructor(options: ObserverOptions) {
    this.options = options;
    this.shortages = new ShortageLog(options.host.dataDir);
    this.recorder = new Recorder(options, options.timing.agentTimeoutMs);
    const loadShipping = async () => {
      const { masterShipping } = await import('./history/shipping.js');
      return () => masterShipping(options, this.recorder);
    };
    this.shipping = new ShippingSwitch(options.history, loadShipping, options.logger);
    this.traffic = new TrafficSurvey(options);
    this.metrics = new MasterMetrics(options, this.recorder, this.traffic);
    this.peers = new PeerQueries(options, (question) => this.answer(question));
    this.timeline = new Timeline(options, this.recorder, this.peers);
  }

  /**
   * Starts to observe, and returns a function that stops it. Call it before the replica starts, so that the timeline
   * includes the replayed log entries.
   */
  start(): () => Promise<void> {
    const stops = [
      this.recorder.start(),
      this.recorder.masters.start(),
      this.peers.start(),
      new RouteRecorder(this.options, this.traffic).start(),
      watchOwnHost(this.options, this.shortages),
      this.traffic.start(),
      replaceLostStores(this.options),
    ];
    this.shipping.start();
    const stopTraces = this.startTraces();
    return async () => {
      for (const stop of stops) stop();
      this.shipping.stop();
      await stopTraces?.();
    };
  }

  /** Announces this master's stop, so that the others record no failure. Call it before the replica stops. */
  announceStop(): void {
    this.recorder.masters.announceStop();
  }

  rebootSurvey(): RebootSurvey {
    const { options, peers } = this;
    return {
      condition: async () => readClusterCondition(options, await surveyMasters(options, peers), FULL_ACCESS),
      forecastShutdown: (host, caller) =>
        answerWhatIf(options, { host, offset: 0, isShutdown: true }, caller),
    };
  }

  handlers(): Handlers<DiagnosticsMethods> {
    return {
      doctor: (_request, { access }) =>
        runDoctor(this.options, this.peers, this.timeline, this.traffic, access),
      whatIf: (request, caller) => answerWhatIf(this.options, request, caller),
      timeline: (request, caller) =>
        this.options.history.stores('logs').length === 0
          ? this.timeline.answer(request, caller.access)
          : this.searches.run(caller, { usualMs: TIMELINE_MS, timeoutMs: request.timeout_ms }, (signal) =>
              this.timeline.answer(request, caller.access, {
                stores: this.options.history.stores('logs'),
                signal,
              }),
            ),
      searchLogs: async (request, caller) => {
        const { searchLogs } = await import('./search/search.js');
        return this.searches.run(caller, { usualMs: SEARCH_MS, timeoutMs: request.timeout_ms }, (signal) =>
          searchLogs(this.options, this.traffic, request, caller.access, signal),
        );
      },
      containerSupport: (request) => containerSupport(this.options, request),
      logLevel: async (request) => this.askProcess(request, levelQuestion(request)),
      supportFiles: (request) => this.askProcess(request, { kind: 'support-files' }),
    };
  }

  routesHandlers(): Handlers<RoutesMethods> {
    return routesHandlers(this.options, this.traffic);
  }

  seriesHandlers(): Handlers<SeriesMethods> {
    return seriesHandlers(this.options);
  }

  agentMetrics(agent: string, withTasks: boolean): Promise<string> {
    return this.askProcess({ master: '', agent }, { kind: 'metrics', withTasks });
  }

  /** Returns a relay that answers other masters with `ownStatus`, and asks a named master for its status. */
  statusRelay(ownStatus: () => api.StatusReply): {
    start(): () => void;
    ask(master: string): Promise<api.StatusReply>;
  } {
    const topics = { question: PUSH_TOPICS.statusQuestion, answer: PUSH_TOPICS.statusAnswer };
    const peers = new PeerQueries<null>(this.options, async () => ownStatus(), topics);
    return {
      start: () => peers.start(),
      ask: async (master) => peers.ask(this.connectedMaster(master), null, PROCESS_MS),
    };
  }

  notifier(secrets: SecretStore): Notifier {
    const { options, peers, timeline } = this;
    const { agentTimeoutMs } = options.timing;
    return new Notifier({
      ...options,
      secrets,
      agentTimeoutMs,
      observe: () => observeForNotifications(options, peers, timeline, this.traffic),
    });
  }

  private startTraces(): (() => Promise<void>) | null {
    const { traces: settings, replica, host, logger, master, probes } = this.options;
    if (settings === undefined) return null;
    const provider = startProvider(settings, replica.memberId, host.release, logger);
    const traces = new Traces(provider);
    master.authority.addHooks(traces);
    probes.accepting = (...accept) => traces.accepting(...accept);
    this.recorder.taskListeners.push((_change, task) => traces.taskChanged(task));
    return provider.stop;
  }

  private async answer(question: PeerQuestion): Promise<unknown> {
    const { clock, answerProcess, basicMetrics } = this.options;
    if (question.kind === 'time') return clock.wallMs();
    if (question.kind === 'report') return ownReport(this.options, this.shortages.report());
    if (question.kind === 'history') return this.timeline.recall(question);
    return answerProcess(question, async () =>
      renderMetrics([...basicMetrics(), ...(await this.metrics.families())]),
    );
  }

  private async askProcess<Answer>(
    { master, agent }: api.SupportFilesRequest,
    question: ProcessQuestion,
  ): Promise<Answer> {
    const { agents } = this.options;
    if ((master === '') === (agent === ''))
      throw new TepuiError('INVALID_ARGUMENT', 'name either a master or an agent');
    if (agent !== '') {
      const request = { agent_id: agent, diagnose: JSON.stringify(question) };
      const answer = await new Promise<Uint8Array | TepuiError>((resolve) =>
        agents.relay.call(request, resolve),
      );
      if (answer instanceof TepuiError) throw answer;
      return JSON.parse(utf8Decode(agentReply.decode(answer).output!.data)) as Answer;
    }
    return this.peers.ask<Answer>(this.connectedMaster(master), question, PROCESS_MS);
  }

  /** Returns the id of the named master. Throws UNKNOWN_MEMBER, or UNREACHABLE if that master is not connected. */
  private connectedMaster(master: string): MemberId {
    const { replica } = this.options;
    const member = replica.status().members.find(({ id }) => id === master);
    if (member === undefined)
      throw new TepuiError('UNKNOWN_MEMBER', `no master has the id ${JSON.stringify(master.slice(0, 100))}`);
    if (master !== replica.memberId && !member.connected)
      throw new TepuiError('UNREACHABLE', `master ${master} is not connected to ${replica.memberId}`);
    return member.id;
  }
}

function levelQuestion({ level, duration_ms: durationMs }: api.LogLevelRequest): ProcessQuestion {
  if (level !== '' && !LEVELS.includes(level))
    throw new TepuiError('INVALID_ARGUMENT', `level must be one of ${LEVELS.join(', ')}`);
  if (durationMs > LONGEST_LEVEL_MS)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      'a log level can be set for a week at most, or until the next restart',
    );
  return { kind: 'log-level', level, durationMs };
}
