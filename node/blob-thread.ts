import { flushCompileCache } from 'node:module';
import { runBlobThread } from './blobs/blob-thread.ts';
import { returnMemoryWhenIdle } from './platform/threads/idle-memory.ts';
import { LAYERS } from '../layers/index.ts';
import { layerServices } from './server/layer.ts';

// This is the entry file of the blob thread. The gRPC services run in that thread too, because they serve its blobs.
runBlobThread(async (dependencies, port, options) => {
  // gRPC is imported on demand, so that the blob store can open without waiting for it.
  const { startGrpcEdge } = await import('./server/grpc/start-edge.ts');
  const edge = await startGrpcEdge(
    { ...dependencies, layerServices: (context, callsOf) => layerServices(LAYERS, context, callsOf) },
    port,
    options,
  );
  flushCompileCache();
  return edge;
});
returnMemoryWhenIdle();
