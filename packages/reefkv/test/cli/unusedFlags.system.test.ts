import { expect, test } from "bun:test"
import { join } from "node:path"
import { commandOf, makeWorkplace } from "@reefkv/process/testing"

const program = join(import.meta.dir, "../../src/cli/reefkv.ts")

test.each([
  ["start --backup.to a --backup.key-file '' -- true", ["would not be encrypted", "REEFKV_BACKUP_TO is not used"]],
  ["start --data '' -- true", ["--data is empty"]],
  ["kv-connect --port 0 --token t --host ''", ["not used without --pd", "host is empty"]],
  ["ctl --data '' restore a", ["the value is empty"]],
  [
    "ctl --data d --keyspace k backup verify a --since b --s3-region ''",
    ["--keyspace is not used", "--since is not used", "for a folder", "because it is empty"]
  ]
])(
  "reefkv %s",
  async (line, causes) => {
    await using workplace = makeWorkplace()
    const args = line.split(" ").map((word) => word.replace("''", ""))
    await using child = Bun.spawn([...commandOf(program), ...args], {
      cwd: workplace.directory,
      env: { ...process.env, REEFKV_BACKUP_TO: "b" },
      stdout: "ignore",
      stderr: "pipe"
    })
    const said = await child.stderr.text()
    for (const cause of causes) expect(said).toContain(cause)
    expect(await child.exited).not.toBe(0)
  },
  120_000
)
