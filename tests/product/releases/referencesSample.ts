/** Stored references of each form. The rules of sample.ts hold here too. The first release that can write them is fcf6233d. */

/** Without references or indexes, so that a test sees only what is stored. */
export const bareDefinition = ({ collection, unchecked }, name: string) =>
  collection(name, { key: name === "lines" ? [Number, Number] : [Number], value: unchecked() })

export const writeReferences = async (reefkv, directory: string): Promise<void> => {
  const { collection, open, unchecked } = reefkv
  const products = bareDefinition(reefkv, "products")
  const orders = collection("orders", {
    key: [Number],
    value: unchecked(),
    index: ["replaces", "gifts[].product"],
    references: [
      { on: "replaces", to: "self" },
      { on: "gifts[].product", to: products }
    ]
  })
  const lines = collection("lines", {
    key: [Number, Number],
    keyFields: ["order", "line"],
    value: unchecked(),
    references: [{ on: "order", to: orders }]
  })
  await using db = await open(directory)
  await db.in(products).putMany([1, 2].map((id) => [id, {}]))
  await db.in(orders).put(1, { gifts: [{ product: 1 }] })
  await db.in(orders).put(2, { gifts: [], replaces: 1 })
  await db.in(lines).put([2, 1], { order: 2, line: 1 })
}
