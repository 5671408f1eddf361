/** Nodes must know each other's addresses before they start. */
export const freeAddresses = (count: number): Array<string> => {
  const listen = () => Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } })
  const servers = Array.from({ length: count }, listen)
  const addresses = servers.map(({ port }) => `127.0.0.1:${port}`)
  for (const server of servers) server.stop()
  return addresses
}
