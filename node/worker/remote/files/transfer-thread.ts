import { workerData } from 'node:worker_threads';
import { returnMemoryWhenIdle } from '../../../platform/threads/idle-memory.ts';
import { connectToParent } from '../../../platform/threads/thread-calls.ts';
import { type FileTransfersOptions, openFileTransfers } from './file-transfers.ts';

/** The thread in which a worker hashes, writes and sends files, so that the renewal of its lease never waits for that. */

returnMemoryWhenIdle();
connectToParent().serveLazily(() => openFileTransfers(workerData as FileTransfersOptions));
