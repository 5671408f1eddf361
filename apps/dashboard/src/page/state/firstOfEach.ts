/** Keeps the first `max` items of each group, in their order. */
export const firstOfEach = <A>(
  items: ReadonlyArray<A>,
  max: number,
  groupOf: (item: A) => string | undefined
): ReadonlyArray<A> => {
  const counts = new Map<string | undefined, number>()
  return items.filter((item) => {
    const group = groupOf(item)
    const count = counts.get(group) ?? 0
    counts.set(group, count + 1)
    return count < max
  })
}
