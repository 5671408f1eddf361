/** The sections "Rights for keys" and "What is promised" of docs/guide/security.md, with other addresses and folders. */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { collection, connect, unchecked } from "../../../packages/reefkv/src/index.ts"

const testTimeoutMs = 300_000
const guide = readFileSync(join(import.meta.dir, "../../../docs/guide/security.md"), "utf8")
const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")

/** The blocks of code in a section, without those of its subsections. */
const blocksOf = (heading: string, language: string): ReadonlyArray<string> => {
  const text = guide.split(`\n${heading}\n`)[1]?.split(/\n##+ /)[0] ?? ""
  return [...text.matchAll(/```(\w*)\n(.*?)```/gs)].flatMap(([, kind, block = ""]) =>
    kind === language ? [block] : []
  )
}

test(
  "a client with the token of the guide gets the answers that the guide shows",
  async () => {
    await using workplace = makeWorkplace()
    const { directory } = workplace
    const heading = "## Rights for keys"
    const here = (text: string) => text.replaceAll("/etc/reefkv", directory)
    const ctl = async (args: string, env: Record<string, string> = {}) => {
      const { code, lines } = await spawnProcess({ name: "ctl", main, args: args.split(" "), env }).awaitEnd()
      return { code, text: lines.join("\n") }
    }
    expect(await ctl(`ctl certs ${directory} --clients shop`)).toMatchObject({ code: 0 })
    const byName = (blocksOf("## Rights for collections and queues", "toml")[0] ?? "").replace("[shop]", "[named]")
    writeFileSync(join(directory, "rights.toml"), `${blocksOf(heading, "toml")[0]}${byName}`)
    const [tokenCommand = "", exports = ""] = blocksOf(heading, "sh")
    const server = join(directory, "server")
    const security = {
      REEFKV_SECURITY_CA_PATH: join(directory, "ca.pem"),
      REEFKV_SECURITY_CERT_PATH: `${server}.pem`,
      REEFKV_SECURITY_KEY_PATH: `${server}-key.pem`,
      ...Object.fromEntries(
        here(exports)
          .trim()
          .split("\n")
          .map((line) => line.replace("export ", "").split("=") as [string, string])
      )
    }
    const servers: Array<ReturnType<typeof spawnProcess>> = []
    const start = async (args: string) => {
      const child = spawnProcess({ name: args, main, args: args.split(" "), cwd: directory, env: security })
      servers.push(child)
      return (await child.waitForLine(/listening on ([^\s,]+)/))[1] ?? ""
    }
    const pd = await start("scheduler --server.addr 127.0.0.1:0 --storage.engine memory")
    await start(
      `store --server.addr 127.0.0.1:0 --server.status-addr 127.0.0.1:0 --pd.endpoints ${pd} --storage.engine memory --storage.api-version v2`
    )
    const { text: token } = await ctl(here(tokenCommand).trim().replace("reefkv ", ""))
    const env = { REEFKV_TOKEN: token, REEFKV_CA: join(directory, "ca.pem"), REEFKV_PD: pd }
    expect(await ctl("ctl put shop/1 x", env)).toEqual({ code: 0, text: "stored" })
    expect(await ctl("ctl get shop/1", env)).toEqual({ code: 0, text: "x" })
    expect(await ctl("ctl put bill/1 x", env)).toEqual({
      code: 1,
      text: `error: ${(blocksOf(heading, "")[0] ?? "").trim()}`
    })
    for (const right of ["--write \\x02users\\x00", "--write-collection users"]) {
      const usersToken = await ctl(`ctl token users --sign-with ${join(directory, "token-key.pem")} ${right}`)
      const tls = { ca: env.REEFKV_CA }
      await using db = await connect(pd, { apiVersion: "V2", tls, token: usersToken.text })
      const named = (name: string) => collection(name, { key: [Number], value: unchecked<string>() })
      await db.in(named("users")).put([1], "Ada")
      expect(await db.in(named("users")).get(1)).toBe("Ada")
      const denied = await db
        .in(named("others"))
        .put([1], "Ada")
        .catch((error) => error)
      expect(denied).toMatchObject({
        reason: "denied",
        code: "missing-right"
      })
    }
    const refused = await ctl("ctl config halt-scheduling true", env)
    expect(refused).toMatchObject({ code: 1, text: expect.stringContaining("that is for an administrator") })
    for (const server of servers.reverse()) await server.stop()
  },
  testTimeoutMs
)

test("the limits that the guide names are those of the code", async () => {
  const table = guide.split("\n## What is promised\n")[1]?.split("\n## ")[0] ?? ""
  const names = [...table.matchAll(/\(((?:`\w+`(?:, )?)+)\)/g)].flatMap(([, list = ""]) => list.match(/\w+/g) ?? [])
  const packages = join(import.meta.dir, "../../../packages")
  const sources: Array<string> = []
  for await (const path of new Bun.Glob("{rpc,server,storage,wire}/src/**/*.ts").scan(packages)) {
    sources.push(readFileSync(join(packages, path), "utf8"))
  }
  const code = sources.join("\n")
  expect(names.length).toBeGreaterThan(8)
  expect(names.filter((name) => !new RegExp(`(const|interface) ${name}\\b`).test(code))).toEqual([])
})
