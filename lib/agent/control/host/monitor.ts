import { repeat, type Logger, type Timers } from '../../../base/primitives/index.js';
import {
  Histogram,
  LONG_BUCKETS_MS,
  hostFacts,
  hostFamilies,
  sampleLoopDelay,
  type MetricFamily,
  type HostMetrics,
  type HostSource,
} from '../../../cluster/metrics/index.js';
import { hostReport, type api } from '../../../protocol/wire/index.js';
import { HealthChecks, runCommand, type HostCheckSettings } from './health-checks.js';
import { VolumeMeasurements } from './volume-use.js';

export interface HostMonitorOptions extends HostSource {
  readonly checks: Readonly<Record<string, HostCheckSettings>>;
  /** True if the agent joined as root, and its configuration does not say whether to enforce limits. */
  readonly limitsUnset?: boolean;
  /** Answers a master's diagnostic question about this process. The question and the answer are JSON. */
  readonly diagnose: (question: string, metrics: (withTasks: boolean) => Promise<string>) => Promise<string>;
  readonly timers: Timers;
  readonly logger: Logger;
}

const MEASURE_MS = 15_000;

/** Measures the host, runs its health checks, and collects the report that the agent sends with its heartbeats. */
export class HostMonitor {
  /** The encoded HostReport. Each change replaces the object, so callers can compare by identity. */
  report: Uint8Array | undefined;
  readonly checks: HealthChecks;
  readonly diagnose: HostMonitorOptions['diagnose'];
  /** The time from the order to start a process until it runs. */
  readonly starts = new Histogram(LONG_BUCKETS_MS);
  /** The numbers of log lines that were sent to the history stores, and that were dropped. Undefined without stores. */
  shipped: { readonly sent: number; readonly dropped: number } | undefined;
  readonly volumes: VolumeMeasurements = new VolumeMeasurements();
  private readonly options: HostMonitorOptions;
  private loopDelay = new Histogram();
  private facts: HostMetrics | null = null;
  /** Why the agent cannot start tasks; empty if it can. Null until that is known, which holds back the first report. */
  private fault: string | null = null;
  private shortages: Pick<api.HostReport, 'shortages'> = {};
  private images: Pick<api.HostReport, 'images'> = {};
  private copies: Pick<api.HostReport, 'copies'> = {};
  private network: Pick<api.HostReport, 'network'> = {};
  private encryption: Pick<api.HostReport, 'encryption'> = {};
  private firewall: Pick<api.HostReport, 'firewall'> = {};
  private history: Pick<api.HostReport, 'history_problem'> = {};
  private sharedView: Pick<api.HostReport, 'shared_view'> = {};
  private oldSupervisor: Pick<api.HostReport, 'old_supervisor_pid'> = {};
  private hostRules: Pick<api.HostReport, 'host_rules'> = {};

  constructor(options: HostMonitorOptions) {
    this.options = options;
    this.diagnose = options.diagnose;
    this.checks = new HealthChecks({ ...options, run: runCommand, changed: () => this.encode() });
  }

  start(): void {
    this.loopDelay = sampleLoopDelay();
    this.checks.start();
    void this.measure();
    repeat(this.options.timers, MEASURE_MS, () => void this.measure());
  }

  setFault(fault: string | null): void {
    this.fault = fault ?? '';
    this.encode();
  }

  setNetwork(network: api.NetworkReport | undefined): void {
    this.network = network === undefined ? {} : { network };
    this.encode();
  }

  setEncryption(encryption: api.EncryptionReport | undefined): void {
    this.encryption = encryption === undefined ? {} : { encryption };
    this.encode();
  }

  setFirewall(firewall: api.FirewallReport | undefined): void {
    this.firewall = firewall === undefined ? {} : { firewall };
    this.encode();
  }

  setHostRules(report: api.HostRulesReport | undefined): void {
    this.hostRules = report === undefined ? {} : { host_rules: report };
    this.encode();
  }

  setHistory(shipped: HostMonitor['shipped'], problem: string | undefined): void {
    this.shipped = shipped;
    if (problem === this.history.history_problem) return;
    this.history = problem === undefined ? {} : { history_problem: problem };
    this.encode();
  }

  setSharedView(shared: api.SharedView | undefined): void {
    this.sharedView = shared === undefined ? {} : { shared_view: shared };
    this.encode();
  }

  setOldSupervisor(pid: number | null): void {
    this.oldSupervisor = pid === null ? {} : { old_supervisor_pid: pid };
    this.encode();
  }

  setShortages(shortages: api.Shortages | undefined): void {
    this.shortages = shortages === undefined ? {} : { shortages };
    this.encode();
  }

  setCopies(copies: api.CopyHost): void {
    this.copies = { copies };
    this.encode();
  }

  noteVolumes(measured: readonly api.MeasuredVolume[]): void {
    if (this.volumes.note(measured)) this.encode();
  }

  setImages(keys: string[]): void {
    this.images = { images: { keys } };
    this.encode();
  }

  async families(): Promise<MetricFamily[]> {
    return hostFamilies('agent', await hostFacts(this.options), this.loopDelay);
  }

  private async measure(): Promise<void> {
    const facts = await hostFacts(this.options);
    // Round the free space, so that the report does not change with every measurement of a busy disk.
    this.facts = { ...facts, disk_free_bytes: Number(facts.disk_free_bytes.toPrecision(2)) };
    this.encode();
  }

  private encode(): void {
    if (this.facts === null || this.fault === null) return;
    const report = hostReport.encode({
      ...this.facts,
      ...this.checks.report(),
      ...this.network,
      ...this.encryption,
      ...this.firewall,
      ...this.hostRules,
      ...this.history,
      ...this.shortages,
      ...this.sharedView,
      ...this.oldSupervisor,
      ...this.images,
      ...this.copies,
      ...(this.options.limitsUnset === true && { limits_unset: true }),
      volumes: this.volumes.report(),
      fault: this.fault,
    });
    if (this.report === undefined || Buffer.compare(report, this.report) !== 0) this.report = report;
  }
}
