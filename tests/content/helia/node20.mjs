// Helia is written for Node.js 22. These are the parts of it that Node.js 20 lacks.
import threads from 'node:worker_threads'
import zlib from 'node:zlib'

// Its HTTP client needs these two to be loaded, and is never used here.
threads.markAsUncloneable ??= () => {}
zlib.createZstdDecompress ??= () => { throw new Error('this Node.js has no zstd') }

Promise.withResolvers ??= () => {
  const parts = {}
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }))
  return parts
}
