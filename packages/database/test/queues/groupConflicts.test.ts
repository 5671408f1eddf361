import { expect, test } from "bun:test"
import { groupNamesMax, rememberGroup } from "../../src/errors/groupNames.ts"
import { laneOf } from "../../src/format/lanes.ts"
import { jobWorld, work } from "./jobWorld.ts"

const { start } = jobWorld()

/** Returns the error of a transaction whose send another send to the same group has overtaken. */
const lostSend = (options, beforeCommit = () => {}) => {
  const [first, second] = [start(), start()]
  const body = async (tx) => {
    await tx.in(work).send("first", options)
    await second.jobs.send("second", options)
    beforeCommit()
  }
  return first.db.transaction(body, { attempts: 1 }).catch((error) => error)
}

test.each([{}, { priority: 7 }, { priority: -100 }, { delay: "1h" }])(
  "a conflict between two sends names their group: %j",
  async (options) => {
    const group = `tenant ${Object.values(options)}`
    const { message, reason } = await lostSend({ group, ...options })
    expect(reason).toBe("conflict")
    expect(message).toContain(`the group "${group}" of the queue work`)
    expect(message).not.toContain("id:")
  }
)

test("the names of groups are bounded, and an error without the name still names the queue", async () => {
  const { message } = await lostSend({ group: "old" }, () => {
    for (let i = 0; i < groupNamesMax; i++) rememberGroup(laneOf({ group: `${i}` }), `${i}`)
  })
  expect(message).toContain("a group of the queue work")
})
