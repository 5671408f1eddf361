import { expect, test } from "bun:test"
import { eventsOf, startServer } from "./program.ts"

test("shop: 10 packets of tea are sold to 15 customers, and the page shows each change", async () => {
  const { stop, url } = await startServer("shop.ts")
  const html = await fetch(url)
  expect(html.headers.get("content-type")).toBe("text/html; charset=utf-8")
  expect(await html.text()).toContain("<h1>Shop</h1>")
  const page = await eventsOf(`${url}/products`)
  const tea = { id: "tea", name: "Green tea", cents: 450 }
  expect([await page.next(), await page.next()]).toEqual([
    { id: "cup", name: "Blue cup", cents: 900, stock: 3 },
    { ...tea, stock: 10 }
  ])

  const buy = async (customer: string, count: number) => {
    const body = JSON.stringify({ product: "tea", customer, count })
    return (await fetch(`${url}/orders`, { method: "POST", body })).status
  }
  const statuses = await Promise.all(Array.from({ length: 15 }, (_, i) => buy(`customer ${i % 2}`, 1)))
  expect(statuses.toSorted()).toEqual([...Array(10).fill(201), ...Array(5).fill(409)])
  for (let stock = 9; stock >= 0; stock--) expect(await page.next()).toEqual({ ...tea, stock })

  const ordersOf = async (customer: string) =>
    (await (await fetch(`${url}/orders?customer=${customer}`)).json()) as Array<object>
  const [first, second] = [await ordersOf("customer 0"), await ordersOf("customer 1")]
  expect(first.length + second.length).toBe(10)
  expect(first[0]).toMatchObject({ product: "tea", customer: "customer 0", count: 1 })
  expect(await buy("Eve", -5)).toBe(400)
  await page.close()
  expect(await stop()).toBe(0)
})
