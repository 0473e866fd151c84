/** Node programs that fail in place of a broker. Each logs "The broker is broken.", and takes `port` as given. */
const complain = `console.error('The broker is broken.')`
const exit = `${complain}; process.exit(1)`

const atRequest = (action: string) => `net.createServer(socket => socket.once('data', () => { ${action} }))
  .listen(port, () => console.log('Kafka Server started'))`

export const brokenBrokers = {
  exitsAtOnce: exit,
  exitsAtRequest: atRequest(exit),
  staysSilent: atRequest(complain),
  exitsAfterAnswer: `let requests = 0; ${atRequest(`if (++requests > 1) { ${exit} } socket.end('an answer')`)}`,
}
