// Adds up the amounts of the orders in each partition. A total is saved together with the offset that it has reached,
// so the next owner can go on from any saved total. The store and seek() are passed in, so a test needs no broker.
const SAVE_EVERY = 100

exports.createTotals = ({ store, seek }) => {
  const states = new Map() // { total, offset } by partition

  async function eachMessage({ partition, message }) {
    const state = states.get(partition)
    const next = { total: state.total + JSON.parse(message.value).amount, offset: Number(message.offset) + 1 }
    // The state changes last, because the record comes again if the save throws.
    if (next.offset % SAVE_EVERY === 0) await store.save(partition, next)
    Object.assign(state, next)
  }

  // An event names only the topics whose partitions come or go. If the service reads others too, it can lack `orders`.
  async function onPartitionsAssigned({ partitions: { orders = [] } }) {
    const loaded = await Promise.all(orders.map(partition => store.load(partition)))
    for (const [i, partition] of orders.entries()) {
      const state = loaded[i] ?? { total: 0, offset: 0 }
      states.set(partition, state)
      seek({ topic: 'orders', partition, offset: String(state.offset) })
    }
  }

  async function onPartitionsRevoked({ partitions: { orders = [] } }) {
    // A partition has no state if its load has failed, or is still running.
    const loaded = orders.filter(partition => states.has(partition))
    const saves = loaded.map(partition => store.save(partition, states.get(partition)))
    // The states go before the await, because a partition can be back before a slow save has ended.
    for (const partition of loaded) states.delete(partition)
    await Promise.all(saves)
  }

  function onPartitionsLost({ partitions: { orders = [] } }) {
    for (const partition of orders) states.delete(partition)
  }

  return { eachMessage, onPartitionsAssigned, onPartitionsRevoked, onPartitionsLost }
}
