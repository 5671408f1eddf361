export { loadBinding } from "../binding.ts"
export { rocksdbRemains } from "../remains.ts"
