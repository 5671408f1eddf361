/**
 * Finds free addresses for programs that bind them later, or again after a restart. While a port is unbound, the
 * operating system could assign it to another socket. These ports are therefore below the ephemeral range (from 32768
 * on Linux, from 49152 elsewhere). Each test process claims a block of ports by listening on the block's first port,
 * and hands out the rest in order.
 */
const host = "127.0.0.1"
const firstPort = 22_000
const blockPorts = 250
const blocks = 40

/** Tries `count` ports and listens on the first that is free. */
const listenOnFirst = (count: number, portAt: (i: number) => number) => {
  for (let i = 0; i < count; i++) {
    try {
      return Bun.listen({ hostname: host, port: portAt(i), exclusive: true, socket: { data() {} } })
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) throw error
    }
  }
  throw new Error(`${count} ports from ${firstPort} on were tried, and all are in use`)
}

let claim: ReturnType<typeof listenOnFirst> | undefined
let tried = 0

export const freePort = (): number => {
  // Each process starts its search at a different block, so that it rarely reuses the ports of a process that has just
  // ended.
  claim ??= listenOnFirst(blocks, (i) => firstPort + ((process.pid + i) % blocks) * blockPorts)
  claim.unref()
  const first = claim.port + 1
  using probe = listenOnFirst(blockPorts - 1, () => first + (tried++ % (blockPorts - 1)))
  return probe.port
}

export const freeAddresses = (count: number): Array<string> =>
  Array.from({ length: count }, () => `${host}:${freePort()}`)
