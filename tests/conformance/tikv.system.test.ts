/** What `conformance tikv` does without servers, and when one crashes. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { awaitCondition, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { adapterPrograms } from "./tikv/features/adapters.ts"
import { Server } from "./tikv/TikvCluster.ts"

test.each([
  [[], /^The PATH has no pd-server and no tikv-server. TiUP installs them/],
  [["v3"], /^unknown part "v3"; known: v1, v2/]
])("the command fails with the cause: %j", async (parts, message) => {
  await using workplace = makeWorkplace()
  const [main, env] = [join(import.meta.dir, "run.ts"), { PATH: workplace.directory }]
  const { code, stderr } = await spawnProcess({ name: "run", main, args: ["tikv", ...parts], env }).awaitEnd()
  expect(stderr).toMatch(message)
  expect(code).toBe(2)
})

test("a logged panic and an unrequested end are crashes, and a kill is none", async () => {
  await using workplace = makeWorkplace()
  const at = (name: string) => join(workplace.directory, name)
  await Bun.write(at("server.js"), 'while (!(await Bun.file(import.meta.dir + "/end").exists())) await Bun.sleep(10)')
  await Bun.write(at("log/server.log"), '[2027/01/01 00:00:00.000 +00:00] [INFO] [config="abort-on-panic: false"]')
  const place = { name: "store", address: "", logFolder: at("log") }
  const server = new Server({ ...place, main: at("server.js"), flags: {}, probe: async () => {} })
  await server.start()
  await server.kill()
  await server.start()
  expect(server.crashes()).toEqual([])
  await Bun.write(at("end"), "")
  expect(await awaitCondition("a crash", () => server.crashes()[0])).toBe("store: ended by itself")
  const panic = '[2027/01/01 00:00:01.000 +00:00] [FATAL] [lib.rs:480] ["index out of bounds"]'
  await Bun.write(at("log/server-rotated.log"), panic)
  expect(server.crashes()).toContain(`store: ${panic}`)
})

test("each program of the adapters' guide can be made to connect to a cluster", async () => {
  for (const program of await adapterPrograms("127.0.0.1:2379", { apiVersion: "V2" })) {
    expect(program).toContain('{"apiVersion":"V2"}')
  }
})
