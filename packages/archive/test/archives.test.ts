import { afterAll, describe } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { makeMemoryArchive, openArchive } from "../src/internal/index.ts"
import { archiveContract, run } from "./contract.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-archives-"))
afterAll(() => rmSync(root, { recursive: true }))
const newFolder = () => join(mkdtempSync(join(root, "test-")), "not", "yet")

describe("in memory", () => archiveContract(() => makeMemoryArchive({ pageObjects: 2 }), 1_000_000))
describe("a folder", () => archiveContract(() => run(openArchive({ location: newFolder() }, {})), 9_000_000))
describe("a folder with a key", () =>
  archiveContract(() => run(openArchive({ location: newFolder(), key: "ab".repeat(32) }, {})), 1_500_000))
