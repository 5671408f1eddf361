/** The rows of the files in the folder `exports-0.14`, which release 0.14 has exported. Never change those files. */
export const rows = {
  orders: [
    [
      1,
      { id: 1, name: "Ada", note: null, code: "007", price: 1.234, big: 2n ** 70n, isPaid: true, at: new Date(1e12) }
    ],
    [2, { id: 2, name: "", code: 7, isPaid: false, lines: [{ sku: "=1", at: null }] }],
    [4, { id: 4, name: 'a;"b"\nc', note: "", code: null, isPaid: false }]
  ],
  anyFields: [
    [1, { a: 1, A: "1", $export: "x", "$export {": true, bytes: Buffer.from([1, 2]) }],
    [2, { a: 2, bytes: new Uint8Array([3]), map: new Map([["k", -0]]) }]
  ],
  texts: [
    ["a", ""],
    ["b", "NULL"]
  ]
}

/** The last serial id of `orders`. Its row was deleted. */
export const lastId = 5
