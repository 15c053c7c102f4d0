// This is the thread in which a worker hashes, writes and sends files, so that the renewal of its lease never waits for
// that work.
import { workerData } from 'node:worker_threads';
import { returnMemoryWhenIdle } from '../../../platform/threads/idle-memory.ts';
import { connectToParent } from '../../../platform/threads/thread-calls.ts';
import { type FileTransfersOptions, openFileTransfers, type TransferEvents } from './file-transfers.ts';

returnMemoryWhenIdle();
const parent = connectToParent<TransferEvents>();
const events: TransferEvents = { bucketPaused: (reason) => parent.notify('bucketPaused', reason) };
parent.serveLazily(() => openFileTransfers(events, workerData as FileTransfersOptions));
