/** `merge` and `label`, against one scheduler and one store in this process. */
import { afterAll, expect, test } from "bun:test"
import { Effect, Exit, Scope } from "effect"
import { startClusterIn } from "../support/cluster.ts"
import { runAt } from "../support/runCtl.ts"

const scope = Scope.makeUnsafe()
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

test("merge waits for the larger region, and names why it is refused; labels are set and removed", async () => {
  const { address, storeId } = await startClusterIn(scope)
  const at = (...args: ReadonlyArray<string>) => runAt(address, ...args)
  const [first, second, third] = JSON.parse(String(await at("--json", "split", "m", "t"))).map(({ id }) => `${id}`)
  while (JSON.parse(String(await at("--json", "regions"))).length < 3) await Bun.sleep(20)
  while (!String(await at("--json", "stores")).includes("last_heartbeat_ts")) await Bun.sleep(20)
  expect(await at("merge", first, third)).toContain("are no neighbours")
  expect(String(await at("merge", first, second))).toMatch(new RegExp(`${second} +-∞ +t `))
  expect(await at("merge", first, second)).toBe(`CtlError: region ${first} is not known`)

  expect(String(await at("label", `${storeId}`, "zone=a", "host=h1"))).toMatch(/LABELS\n.* zone=a,host=h1$/)
  expect(String(await at("label", `${storeId}`, "zone="))).toEndWith(" host=h1")
  expect(await at("label", `${storeId}`, "zone")).toBe('CtlError: expected key=value, got "zone"')
  expect(await at("label", `${storeId}`, "zone=a b")).toContain('got "a b"')
})
