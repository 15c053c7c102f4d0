import { flushCompileCache } from 'node:module';
import { runBlobThread } from './blobs/blob-thread.ts';
import { returnMemoryWhenIdle } from './platform/threads/idle-memory.ts';
import { LAYERS } from '../layers/index.ts';
import { layerServices } from './server/layer.ts';
import { DiskJobTrees } from './worker/trees/job-trees.ts';

// This is the entry file of the blob thread.
runBlobThread({
  openTrees: (blobs, options) => DiskJobTrees.open(blobs, options),
  async startGrpc(dependencies, port, options) {
    // gRPC is imported on demand, so that the blob store can open without waiting for it.
    const { startGrpcEdge } = await import('./server/grpc/start-edge.ts');
    const edge = await startGrpcEdge(
      { ...dependencies, layerServices: (context, callsOf) => layerServices(LAYERS, context, callsOf) },
      port,
      options,
    );
    flushCompileCache();
    return edge;
  },
});
returnMemoryWhenIdle();
