/**
 * Lets the hunt run a long test file or search as several jobs (jobs.ts). With TEST_PART=2/5 this returns every fifth
 * item, from the second on. Without the variable it returns all items.
 */
export const inPart = <Item>(items: ReadonlyArray<Item>, part = process.env["TEST_PART"]): Array<Item> => {
  if (part === undefined) return [...items]
  const [number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(part)?.slice(1).map(Number) ?? []
  if (number < 1 || number > count) throw new Error(`TEST_PART must be like 2/5, got ${JSON.stringify(part)}`)
  return items.filter((_, at) => at % count === number - 1)
}
