/** Reads of a store's real files fail with EIO, and the store is intact afterwards. failedReads.ts has the checks. */
import { expect, test } from "bun:test"
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ciOrHunt } from "../../../scripts/sample.ts"

import { seedOr } from "../../../scripts/testSeed.ts"
import { scaled } from "../../node/src/testing/deadlines.ts"

const rounds = 8
const timeoutMs = scaled(60_000)
const hasStrace = spawnSync("strace", ["-o", "/dev/null", "true"]).status === 0

const filesOf = (name: string) => ["db", "db-wal", "journal0", "journal1"].map((suffix) => `${name}.${suffix}`)
const numbered = Array.from({ length: 25 * rounds }, (_, i) => String(i).padStart(6, "0"))
const files = {
  sqlite: [...filesOf("data"), ...filesOf("raft")],
  rocksdb: [
    ...filesOf("raft/raft"),
    ...["data.journal0", "data.journal1", "data.durable", "data/CURRENT", "data/IDENTITY"],
    ...numbered.flatMap((number) => [`data/${number}.sst`, `data/${number}.blob`, `data/MANIFEST-${number}`])
  ]
}

test
  .skipIf(!hasStrace)
  .each([
    ["sqlite", "pread64,read", 29],
    ...ciOrHunt([], [["sqlite", "pread64,read", 113]]),
    ["sqlite", "%%stat,?access", 61],
    ["rocksdb", "pread64,read", 43]
  ])(
  "a store on %s is intact after one in a few calls of %s has failed (one in %d)",
  (kind, calls, period) => {
    const root = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-reads-")))
    using _ = { [Symbol.dispose]: () => rmSync(root, { recursive: true, force: true }) }
    const trace = join(root, "trace")
    const { stderr, stdout } = spawnSync(
      "strace",
      [
        ...["-f", "--seccomp-bpf", "-qq", "--interruptible=waiting", "-o", trace],
        ...files[kind].flatMap((name) => ["-P", join(root, "failing", name)]),
        ...["-e", `trace=${calls}`, "-e", `inject=${calls}:error=EIO:when=${1 + (seedOr(6) % period)}+${period}`],
        ...[process.execPath, join(import.meta.dir, "failedReads.ts"), kind, root, String(rounds)]
      ],
      // The test's own timeout cannot end a synchronous call.
      { encoding: "utf8", timeout: timeoutMs }
    )
    // Not the exit code: RocksDB's binding sets it if a failed read has kept it from closing.
    expect(Number(stdout), stderr).toBeGreaterThan(0)
    expect(readFileSync(trace, "utf8")).toContain("INJECTED")
  },
  timeoutMs
)
