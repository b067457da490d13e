// The orchestrator's thread. The leader starts it for its term, and ends it with that term.
import { parentPort, workerData } from 'node:worker_threads';
import { SYSTEM } from '../../../client/internal/index.js';
import { runOrchestrator } from './run.js';

// Leave a rejection unhandled, so that it ends the thread and the master starts another.
void runOrchestrator(parentPort!, SYSTEM, (workerData as { frameworkId: string }).frameworkId);
