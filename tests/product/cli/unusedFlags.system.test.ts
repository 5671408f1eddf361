import { expect, test } from "bun:test"
import { join } from "node:path"
import { commandOf, makeWorkplace } from "@reefkv/node/testing"

const program = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")

test.each([
  ["start --backup.to a --backup.key-file '' -- true", "--backup.key-file is empty"],
  ["start --data '' -- true", "--data is empty"],
  ["start --port '' -- true", "--port"],
  ["node --data d --peers ''", "node.peers (flag --node.peers) is empty"],
  ["kv-connect --port 0 --host ''", "--host is empty"],
  ["kv-connect --port 0 --token t", "need --pd"],
  ["ctl --data '' restore a", "--data is empty"],
  ["ctl --data d export --prefix ''", "--prefix is empty"],
  ["REEFKV_PD= ctl --data d scan", "REEFKV_PD is empty"],
  ["ctl --data d --keyspace k scan", "--keyspace is for a cluster"],
  ["ctl --data d --pd 127.0.0.1:24200 scan", "--pd is for a cluster"],
  ["ctl --pd , --keyspace k config gc-life-time 1m", "--keyspace cannot be used with config"],
  ["ctl --pd , --keyspace k stores", "--keyspace cannot be used with stores"],
  ["ctl --data d certs c --hosts 127.0.0.1", "--data cannot be used with certs"],
  ["ctl --data d backup verify a --since b", "--since cannot be used with backup verify"],
  ["ctl --data d backup a --s3-region r", "--s3-region is for s3://"]
])(
  "reefkv %s",
  async (line, cause) => {
    await using workplace = makeWorkplace()
    const args = line
      .replace("REEFKV_PD= ", "")
      .split(" ")
      .map((word) => word.replace("''", ""))
    await using child = Bun.spawn([...commandOf(program), ...args], {
      cwd: workplace.directory,
      env: { ...process.env, ...(line.startsWith("REEFKV_PD=") && { REEFKV_PD: "" }) },
      stdout: "ignore",
      stderr: "pipe"
    })
    const said = await child.stderr.text()
    expect(said).toContain(cause)
    expect(await child.exited).not.toBe(0)
  },
  120_000
)
