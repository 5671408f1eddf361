/** Archives keep these addresses, and tests listen on them or dial them. So they are below the ports that systems give out. */
export const firstPort = 24_980

const hostOf = (number: number) => `127.0.0.1:${firstPort + 10 + number}`

/** The three nodes of an archive. */
export const nodes = [1, 2, 3].map((number) => ({
  folder: `node-${number}`,
  host: hostOf(number),
  peers: [1, 2, 3].map(hostOf),
  storePort: firstPort + 13 + number,
  statusPort: firstPort + 16 + number
}))
