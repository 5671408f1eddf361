import { expect, test } from "bun:test"
import { GroupView } from "../../src/group/GroupView.ts"

test("a silent member's advice names the command that removes it", () => {
  const members = [1, 2, 3].map((id) => ({ id, name: `m${id}`, address: `m${id}:2379` }))
  const view = new GroupView(members[0], () => 0)
  view.onRoster({ ...view.roster, members })
  expect(view.problems((address) => address === "m2:2379").map(({ advice }) => advice)).toEqual([
    expect.stringContaining("`ctl remove-node m2:2379`"),
    expect.stringContaining("`ctl member remove m3`")
  ])
})
