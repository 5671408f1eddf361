/** The library's side of the rule for listeners and tokens. For the host `127.1`, see cli/listeners.system.test.ts. */
import { expect, test } from "bun:test"
import { nodeFlags } from "../../packages/reefkv/src/cluster/nodeFlags.ts"
import { flagsText } from "../../packages/reefkv/src/cluster/SharedNode.ts"
import { connect, open } from "../../packages/reefkv/src/index.ts"
import { serveKvConnect } from "../../packages/reefkv/src/kvConnect.ts"

test("serveKvConnect beyond loopback needs a token or insecure", async () => {
  await using db = await open()
  const serve = async (options) => {
    await using server = await serveKvConnect(db, { host: "127.1", port: 0, ...options })
    return server.url
  }
  await expect(serve({})).rejects.toThrow("127.1 is not a loopback address")
  await expect(serve({ insecure: "false" })).rejects.toThrow("insecure must be true or false")
  for (const options of [{ token: "secret" }, { insecure: true }]) expect(await serve(options)).toStartWith("http://")
})

test("connect refuses a token without tls, and does not ask for the token", async () => {
  for (const token of ["secret", () => Promise.reject(new Error("asked"))]) {
    expect(await connect("127.0.0.1:1", { token }).catch((error) => error)).toMatchObject({
      reason: "invalid-argument",
      message: expect.stringContaining("token needs the option tls")
    })
  }
})

test("insecure reaches the node, but is not among the flags that its users compare", () => {
  const cluster = { host: "127.0.0.1", peers: "127.0.0.1" }
  const flags = nodeFlags("app.db", { ...cluster, insecure: true })
  expect(flags["security.insecure"]).toBe("true")
  expect(flagsText({ flags })).toBe(flagsText({ flags: nodeFlags("app.db", cluster) }))
  expect(() => nodeFlags("app.db", { ...cluster, settings: { "security.insecure": true } })).toThrow(
    "comes from insecure"
  )
})

test("a program's node refuses a security variable that it would ignore", () => {
  const cluster = { host: "127.0.0.1", peers: "127.0.0.1" }
  const variables = {
    REEFKV_SECURITY_RIGHTS_PATH: "rights.toml",
    REEFKV_SECURITY_INSECURE: "true",
    REEFKV_SECURITY_PORT: "tcp://10.0.0.1:80"
  }
  Object.assign(process.env, variables)
  try {
    expect(() => nodeFlags("app.db", cluster)).toThrow("REEFKV_SECURITY_RIGHTS_PATH would be ignored")
    const settings = { "security.rights-path": variables.REEFKV_SECURITY_RIGHTS_PATH }
    expect(nodeFlags("app.db", { ...cluster, settings })).toMatchObject(settings)
  } finally {
    for (const name of Object.keys(variables)) delete process.env[name]
  }
})
