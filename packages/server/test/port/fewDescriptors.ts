/** A process with two ports. When as many connections have arrived as its argument says, it opens files. */
import { closeSync, openSync } from "node:fs"
import { Effect } from "effect"
import { listen } from "../../src/port/OnePort.ts"

const keep = { host: "127.0.0.1", port: 0, onGrpc: () => {}, onHttp: () => {}, firstBytesDeadlineMs: 600_000 }
const main = Effect.gen(function* () {
  const ports = [yield* listen(keep), yield* listen(keep)]
  console.log(JSON.stringify(ports.map(({ port }) => port)))
  const seen = () => ports.reduce((sum, port) => sum + port.counters.overflow + port.openConnections(), 0)
  while (seen() < Number(process.argv[2])) yield* Effect.sleep(5)
  const files = Array.from({ length: 50 }, () => openSync(import.meta.path, "r"))
  for (const file of files) closeSync(file)
  console.log(JSON.stringify({ files: files.length, refused: ports.every(({ counters }) => counters.overflow > 0) }))
})
await Effect.runPromise(Effect.scoped(main))
process.exit(0)
