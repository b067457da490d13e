import { constants } from 'node:os';

/** The signals that ask a process to end. */
export const ENDING_SIGNALS: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'];

/** Returns the exit code that a shell reports for a process that the signal has ended. */
export function signalExitCode(name: NodeJS.Signals): number {
  return 128 + constants.signals[name];
}

/** Catches the signals that `tepui lock` passes on. One listener gets them at a time, so none is lost in between. */
export class SignalRelay {
  listener: (name: NodeJS.Signals) => void = () => {};
  private readonly names: readonly NodeJS.Signals[] = [...ENDING_SIGNALS, 'SIGUSR1', 'SIGUSR2'];
  private readonly relay = (name: NodeJS.Signals): void => this.listener(name);

  /** `ignored` are the signals that this process was started to ignore. They are dropped until it exits. */
  start(ignored: readonly NodeJS.Signals[]): void {
    for (const name of ignored) process.on(name, () => {});
    for (const name of this.names) if (!ignored.includes(name)) process.on(name, this.relay);
  }

  stop(): void {
    for (const name of this.names) process.off(name, this.relay);
  }
}
