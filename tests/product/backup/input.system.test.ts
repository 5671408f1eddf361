/** All commands read a location by the same rule, and repeat no secret. */
import { expect, test } from "bun:test"
import { existsSync, readdirSync } from "node:fs"
import { freeAddresses } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { makePrograms } from "./programs.ts"

test("the commands refuse a mistyped URL, expand ~, and show no key or password", async () => {
  await using programs = makePrograms()
  await (await open(programs.at("db"))).close()
  const key = Buffer.alloc(32, 9).toString("base64")
  const [host] = freeAddresses(1)
  const node = ["node", "--data", "node", "--host", host, "--peers", host]
  const ctl = ["ctl", "--data", "db"]
  const cases = [
    [[...node, "--backup.to", "s3:bucket/shop"], "mistyped URL"],
    [[...node, "--backup.to", "node/archive"], "inside the database's directory"],
    [[...node, "--backup.to", "archive", "--backup.key-file", key], "the key file cannot be read"],
    [[...ctl, "backup", "s3:bucket/shop", "--follow"], "mistyped URL"],
    [[...ctl, "restore", "s3:id:hunter2@bucket"], "mistyped URL"],
    [[...ctl, "restore", "archive", key, "s3://id:hunter2@bucket"], "[hidden]"],
    [[...ctl, "backup", "~/monday"], programs.at("home", "monday")]
  ]
  for (const [args, text] of cases) {
    const { lines } = await programs.reefkv(args, { HOME: programs.at("home") }).awaitEnd()
    expect(lines.join("\n")).toContain(text)
  }
  expect(programs.output()).not.toMatch(/hunter2|CQkJ/)
  expect(existsSync(programs.at("home", "monday", "manifest.json"))).toBe(true)
  expect(readdirSync(programs.at()).filter((name) => /^(s3|~)/.test(name))).toEqual([])
}, 120_000)
