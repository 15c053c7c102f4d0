// This folder defines the messages between a worker and a member.
export { Connection, MESSAGE_BYTES_MAX, SESSION_PATH, SESSION_PROTOCOL } from './connection.ts';
export { type AssignedJob, type AssignmentChange, type AssignmentUpdate, probe } from './core.ts';
export {
  FILE_CALLS,
  type FileAnswer,
  type FileCall,
  type FileCallRequest,
  FILES_PATH,
  type TicketedBlob,
  locateRequest,
  readRequest,
  REQUESTS_MAX,
  type SealedTree,
  type TicketKind,
  uploadOwner,
  type UploadOwner,
  type WriteAnswer,
  writeQuery,
} from './files.ts';
export { SessionHandlers } from './handlers.ts';
export { parsePlaces, PLACES_HEADER } from './places.ts';
export { appendLogs, attemptWait, exec, type LogReceipt, type SentLog } from './streams.ts';
