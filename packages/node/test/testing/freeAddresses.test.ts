import { expect, test } from "bun:test"
import { freeAddresses } from "../../src/testing/freeAddresses.ts"

const portsOf = (count: number) => freeAddresses(count).map((address) => Number(address.split(":")[1]))

test("free addresses differ, and are below the ports that the system chooses", () => {
  const ports = [...portsOf(20), ...portsOf(20)]
  expect(new Set(ports).size).toBe(40)
  expect(Math.max(...ports)).toBeLessThan(32_768)
})

test("a port in use is left out when its turn comes again", () => {
  const [port] = portsOf(1)
  using _ = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } })
  const later = portsOf(500)
  expect(new Set(later).size).toBeLessThan(500)
  expect(later).not.toContain(port)
})
