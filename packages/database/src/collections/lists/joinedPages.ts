/** Joins the short pages of a list, such as those of an index search, for a delete in large transactions. */
import type { Listed, Pages } from "../queries/Query.ts"

/** The most pages that are joined, because each row can keep its whole page in memory. */
const pagesMax = 4
/** No page is added to rows of this total size. */
const bytesMax = 2 ** 18

/** Joins pages until they have `wanted()` rows. The rows that were read before an error are still yielded. */
export const joinedPages = async function* (pages: Pages<Listed>, wanted: () => number): Pages<Listed> {
  let rows: ReadonlyArray<Listed> = []
  let [count, bytes] = [0, 0]
  try {
    for await (const page of pages) {
      rows = rows.concat(page)
      count += 1
      for (const [key, row] of page) bytes += key.length + row.encoded.length
      if (rows.length < wanted() && count < pagesMax && bytes < bytesMax) continue
      const joined = rows
      rows = []
      count = 0
      bytes = 0
      yield joined
    }
  } catch (error) {
    yield rows
    throw error
  }
  yield rows
}
