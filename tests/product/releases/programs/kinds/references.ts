/** Programs with references: to another collection, and to the same one. */
import type { Program } from "../side/Program.ts"

export const references = async (p: Program): Promise<void> => {
  await p.open()
  const { collection, unchecked } = p.reefkv
  const plain = { key: [Number], value: unchecked() }
  const indexed = { ...plain, index: ["post", "parent"] }
  const Posts = collection("posts", plain)
  const toSelf = { on: "parent", to: "self" }
  const Comments = collection("comments", { ...indexed, references: [{ on: "post", to: Posts }, toSelf] })
  const [posts, comments] = [p.db.in(Posts), p.db.in(Comments)]
  const ids = [1, 2, 3, 4]
  const id = () => (p.mistake(0.1) ? p.rng.pick([99, "1", null]) : p.rng.pick(ids))
  const comment = () => ({ post: id(), parent: p.rng.chance(0.5) ? id() : null })
  await p.step("parents", () => posts.putMany(ids.map((key) => [key, {}])))
  await p.step("first child", () => comments.put(1, { post: 1, parent: null }))
  for (let round = 0; round < 3; round++) {
    await p.shuffled({
      "put a parent": () => posts.put(id(), { round }),
      "put a child": () => comments.put(id(), comment()),
      "put children": () => comments.putMany(ids.slice(2).map((key) => [key, comment()])),
      "move a child": () => comments.patch(id(), comment()),
      "delete a parent": () => posts.delete(id()),
      "delete children": () => comments.deleteMany([id(), id()]),
      "transaction: delete a child and a parent": () =>
        p.db.transaction(async (tx) => [await tx.in(Comments).delete(id()), await tx.in(Posts).delete(id())]),
      checkReferences: () => p.db.checkReferences(Comments)
    })
  }
  const Unbound = collection("comments", { ...indexed, references: [toSelf] })
  await p.step("dropReference", () => p.db.dropReference(Unbound, "post"))
  await p.step("delete all parents", () => posts.deleteMany(ids))
}
