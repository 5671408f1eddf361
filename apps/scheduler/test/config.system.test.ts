/**
 * Precedence of the configuration: a flag overrides the environment, the environment the file, and the file the
 * default.
 */
import { expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { fetchJson, flagArgs, makeWorkplace } from "@reefkv/node/testing"

const testTimeoutMs = 120_000

test(
  "precedence of flag, environment, file and default, as the running scheduler reports them",
  async () => {
    await using workplace = makeWorkplace()
    const config = join(workplace.directory, "scheduler.toml")
    writeFileSync(
      config,
      `[server]
addr = "127.0.0.1:1"
name = "from-the-file"
[storage]
engine = "memory"
[schedule]
max-replicas = 7
leader-schedule-limit = 7
region-schedule-limit = 7
`
    )
    const args = flagArgs({ config, "server.addr": "127.0.0.1:0", "schedule.leader-schedule-limit": "9" })
    const env = { REEFKV_SCHEDULE_LEADER_SCHEDULE_LIMIT: "8", REEFKV_SCHEDULE_REGION_SCHEDULE_LIMIT: "8" }
    const scheduler = workplace.start("scheduler", args, { env })
    const [, address = ""] = await scheduler.waitForLine(/listening on (\S+)$/)
    expect(await fetchJson(address, "/pd/api/v1/config")).toMatchObject({
      replication: { "max-replicas": 7 },
      schedule: { "leader-schedule-limit": 9, "region-schedule-limit": 8, "replica-schedule-limit": 64 }
    })
    expect(await fetchJson(address, "/pd/api/v1/members")).toMatchObject({ members: [{ name: "from-the-file" }] })
  },
  testTimeoutMs
)
