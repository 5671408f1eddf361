/**
 * Addresses for programs that bind them later, or again after a restart. In that time the system could give one of its own choice
 * to another socket. So these ports are below those that systems choose (from 32768 on Linux, from 49152 elsewhere). A process
 * hands out the ports of one block in turn, and claims the block by listening on its first port.
 */
const host = "127.0.0.1"
const firstPort = 22_000
const blockPorts = 250
const blocks = 40

/** Listens on the first free one of `count` ports. */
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
  // Processes begin at different blocks, so that one rarely gets the ports of another that has just ended.
  claim ??= listenOnFirst(blocks, (i) => firstPort + ((process.pid + i) % blocks) * blockPorts)
  claim.unref()
  const first = claim.port + 1
  using probe = listenOnFirst(blockPorts - 1, () => first + (tried++ % (blockPorts - 1)))
  return probe.port
}

export const freeAddresses = (count: number): Array<string> =>
  Array.from({ length: count }, () => `${host}:${freePort()}`)
