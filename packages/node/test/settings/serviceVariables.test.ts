/** The variables that Kubernetes sets for a Service are no settings, whatever the name of the Service. */
import { describe, expect, test } from "bun:test"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { decodeConfig, envName, nodeKeys, schedulerKeys, storeKeys } from "@reefkv/server"
import { isServiceVariable } from "@reefkv/wire"
import { ConfigProvider, Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { textFlag } from "../../src/settings/textFlag.ts"
import { refuseVariables, settingVariables } from "../../src/settings/variables.ts"

const variablesOf = (service: string) => {
  const values = {
    SERVICE_HOST: "10.0.0.1",
    SERVICE_PORT: "2379",
    SERVICE_PORT_PD_CLIENT: "2379",
    PORT: "tcp://10.0.0.1:2379",
    PORT_2379_TCP: "tcp://10.0.0.1:2379",
    PORT_2379_TCP_PROTO: "tcp",
    PORT_2379_TCP_PORT: "2379",
    PORT_53_UDP_ADDR: "10.0.0.1"
  }
  const prefix = service.toUpperCase().replaceAll("-", "_")
  return Object.entries(values).map(([name, value]) => [`${prefix}_${name}`, value] as const)
}
const services = ["reefkv", "reefkv-pd", "reefkv-node", "reefkv-node-store", "reefkv-security", "reefkv-0"]
const env = Object.fromEntries(services.flatMap(variablesOf))

describe.each(Object.entries({ nodeKeys, schedulerKeys, storeKeys }))("%s", (_, table) => {
  test("keep their defaults", () => {
    expect(Effect.runSync(decodeConfig(table, { env }))).toEqual(Effect.runSync(decodeConfig(table, {})))
  })

  test("are not taken for the variables of a Service", () => {
    const names = Object.entries(table).flatMap(([section, keys]) =>
      Object.keys(keys).map((key) => envName(section, key))
    )
    expect(names.filter((name) => isServiceVariable(name, "2379"))).toEqual([])
  })

  test.each(["REEFKV_PORT", "REEFKV_NODE_STOR_PORT", "REEFKV_SERVICE_ADDR"])("still refuse %s=2379", (name) => {
    const { problems } = Effect.runSync(Effect.flip(decodeConfig(table, { env: { ...env, [name]: "2379" } })))
    expect(problems).toEqual([expect.stringContaining(`unknown variable ${name}`)])
  })
})

test("a server without a table of keys refuses only the variables of settings", () => {
  const added = { ...env, REEFKV_NODE_HOST: "a" }
  Object.assign(process.env, added)
  try {
    const { problems } = Effect.runSync(Effect.flip(refuseVariables(settingVariables, "")))
    expect(problems).toEqual([expect.stringContaining("REEFKV_NODE_HOST")])
  } finally {
    for (const name of Object.keys(added)) delete process.env[name]
  }
})

test.each([undefined, "a:1"])("a flag with REEFKV_PD=%s is not disturbed by the Service reefkv-pd", async (value) => {
  let found: unknown = "not run"
  const command = Command.make("ctl", { pd: Flag.optional(textFlag("pd", "REEFKV_PD")) }, ({ pd }) =>
    Effect.sync(() => {
      found = Option.getOrUndefined(pd)
    })
  )
  const provider = ConfigProvider.fromEnv({
    env: { ...env, ...(value && { REEFKV_PD: value }) },
    preserveEmptyStrings: true
  })
  await Command.runWith(command, { version: "0" })([]).pipe(
    Effect.provide([ConfigProvider.layer(provider), NodeServices.layer]),
    Effect.runPromise
  )
  expect(found).toBe(value)
})
